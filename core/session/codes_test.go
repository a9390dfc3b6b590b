package session

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// failing is a machine whose commands fail with their text as the code.
type failing struct{ tape }

func (*failing) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for _, e := range entries {
		dst = append(dst, failure(string(e.Data), ""))
	}
	return dst, nil
}

func TestCodeOfAMachineIsNotTakenForARejection(t *testing.T) {
	for _, code := range []string{
		CodeExpired, CodeDone, CodeWindow, CodeHeader, CodeReply, CodeKeyReused, CodeKeysFull,
		CodeNoKeys, CodeKeyForgotten, access.CodeOutdated, access.CodeNotUpgraded,
		core.CodeUnauthenticated,
	} {
		w, m := &writer{}, Wrap(&failing{})
		apply(t, m, w.open())
		got := apply(t, m, w.plain(code))
		got = append(got, apply(t, m, w.plain(code), w.call(1, 1, 0, code), w.call(1, 1, 0, code),
			w.keyed("k", code), w.keyed("k", code), as("ann", 0, "note", w.plain(code)))...)
		if got = slices.Compact(got); !slices.Equal(got, []string{"machine_" + code}) {
			t.Errorf("%s: got %v", code, got)
		}
		for _, recorded := range []string{
			show(m.table.byID[1].replies[0].result), show(m.keys.queue[0].result),
			m.Access().Trail[0].Failure,
		} {
			if recorded != code {
				t.Errorf("%s: the state has %s, unlike that of earlier versions", code, recorded)
			}
		}
	}
}
