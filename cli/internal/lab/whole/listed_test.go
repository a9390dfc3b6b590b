package whole

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestEmptyNodeJoinsOnlyOnceItsNamesHaveItsAddress(t *testing.T) {
	withEstate(t, func(e *estate, first []*Host) {
		drill := []*Host{e.newHost(), e.newHost(), e.newHost()}
		e.run(drill...)
		for _, h := range drill {
			d := h.Status().Discovery
			if d.Cause != core.WaitsForName || !strings.Contains(d.Reason, "a --discover of its own") {
				t.Errorf("%v: got %s: %s", h.IP, d.Cause, d.Reason)
			}
		}
		if got := first[0].Group().Members; len(got) != len(first) {
			t.Fatalf("got the members %+v", got)
		}

		e.publish(first, drill[:1])
		e.Pass(noticeTime)
		e.wantWriters(drill, 1)

		e.publish(first) // a member restarts without the check
		kill(drill[0])
		e.run(drill[0])
		e.wantWriters(drill, 1)
	})
}
