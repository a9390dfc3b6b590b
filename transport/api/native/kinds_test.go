package native

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// A probe counts as a command, because it writes an entry.
func TestOnlyReadsCountAsQueries(t *testing.T) {
	reads := []core.RequestKind{core.RequestQuery, core.RequestBackup, core.RequestLog}
	for i := range 256 {
		k, want := core.RequestKind(i), core.RequestCommand
		if slices.Contains(reads, k) {
			want = core.RequestQuery
		}
		if got := new(conn).callerFor(&core.Request{Kind: k}).kind; got != want {
			t.Errorf("kind %d: counts as %d, want %d", k, got, want)
		}
	}
}
