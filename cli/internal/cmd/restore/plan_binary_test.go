package restore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestLogThatNeedsAnotherBinaryIsNoDamage(t *testing.T) {
	for _, cause := range []error{core.ErrLacksCommand, scripting.ErrLibrary, scripting.ErrLanguage} {
		if err := classify(fmt.Errorf("apply entry 9: %w", cause)); errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%v counts as damage", err)
		}
	}
}
