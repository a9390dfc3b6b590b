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
	allocs := testing.AllocsPerRun(5, func() {
		r.ops(fmt.Sprint("delete users u", next))
		next++
	})
	if allocs > owners/4 {
		t.Errorf("the deletion of one of %d owners makes %v allocations", owners, allocs)
	}
}
