package archive

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestWrongClockOfOneNodeDoesNotShortenTheReach(t *testing.T) {
	const year = 365 * 24 * time.Hour
	s := Scheduler{schedule: Schedule{Every: time.Hour, Keep: 2, Reach: 5 * time.Hour}}
	for wrong := range 4 {
		var all []Backup // the newest first
		for i := range 9 {
			at := time.Unix(2e9, 0).Add(-time.Duration(i) * time.Hour)
			all = append(all, Backup{Time: at, Index: core.Index(100 - i), LogTime: at.UnixNano()})
		}
		all[wrong].Time = all[wrong].Time.Add(-year)
		if wrong == 0 {
			all[0].Time = all[0].Time.Add(2 * year)
		}
		if kept, _ := s.divide(all[0], all[1:], nil); len(kept) != 6 {
			t.Errorf("backup %d has a wrong time: got %d kept, want 6", wrong, len(kept))
		}
	}
}
