package bbolt

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/erasetest"
)

func TestEraseLeavesNoRemovedEntry(t *testing.T) {
	erasetest.Run(t, func(dir string) (core.Store, error) {
		return Open(dir, Config{})
	})
}
