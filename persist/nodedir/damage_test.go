package nodedir

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// The name of a directory may be a word of the error, as data is of core.ErrCorrupt.
func TestDamageNamesItsDirectoryOnce(t *testing.T) {
	for _, dir := range []string{"/var/lib/n1", "data", "d"} {
		err := Damaged(fmt.Errorf("restore: %w", core.ErrCorrupt), dir)
		if at, ok := errors.AsType[*core.CorruptError](err); !ok || at.Path != dir {
			t.Errorf("%s: got %v, which has no path", dir, err)
		}
		named := fmt.Errorf("start: %w", Corrupt(fmt.Errorf("%s was set back", dir)))
		if err := Damaged(named, dir); err != named {
			t.Errorf("%s: got %v, want %v", dir, err, named)
		}
	}
}
