package script

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestWalkEndsWithThePageInWhichItIsOver(t *testing.T) {
	space, seen := state.New([]string{"rows"}), 0
	for i := range int64(3 * walkPage) {
		space.Set(0, state.IntegerKey(nil, i), value.AppendBool(nil, true))
	}
	space.Commit()
	WalkUntil(func() bool { return seen > 0 }, space.Live(), 0, func(state.Pair) { seen++ })
	if seen != walkPage {
		t.Errorf("got %d rows, want %d", seen, walkPage)
	}
}
