//go:build !race

package replay

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

func TestUndoGuardDoesNotReadAllOwners(t *testing.T) {
	const owners = 2000
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	for i := range owners {
		r.ops(fmt.Sprint("set users u", i, " 1"), fmt.Sprint("set items u", i, "/i 1"))
	}
	r.guard(stepOfX(0).Rows[0].Row)
	next := 0
	for _, ops := range [][]string{
		{"delete users u%d"}, {"set items u%d/i 2", "rename users u%d 1%[1]d"},
	} {
		allocs := testing.AllocsPerRun(5, func() {
			var call []string
			for _, op := range ops {
				call = append(call, fmt.Sprintf(op, next))
			}
			r.ops(call...)
			next++
		})
		if allocs > owners/4 {
			t.Errorf("%q on one of %d owners makes %v allocations", ops, owners, allocs)
		}
	}
}
