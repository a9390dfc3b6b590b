package requests

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestOnlyTheNewestBackupsHaveTransientMembers(t *testing.T) {
	m := core.Membership{Placed: true, Level: core.LevelTransient, Members: []core.Member{
		{ID: 1, Role: core.Voter, Disk: 1, Transient: true},
	}}
	for format := 1; format <= 10; format++ {
		got := readableIn(format, m)
		if err := got.Check(); err != nil || got.Members[0].Transient != (format == 10) {
			t.Errorf("format %d: got %+v, %v", format, got.Members, err)
		}
	}
}
