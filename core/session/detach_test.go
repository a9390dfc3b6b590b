package session

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestDetachedStateIsRestored(t *testing.T) {
	for _, keepAccess := range []bool{true, false} {
		entries, _ := ownersLog(core.FeatureLevel3) // with keys that two users of a name have used
		m := Wrap(new(tape))
		apply(t, m, entries...)
		m.table = newTable() // the user of a session would keep the format with users
		m.directory.Store(new(directory.Directory).WithFloor(1, true))
		if !HasDirectory(body(t, m)) {
			t.Fatal("the snapshot has no directory")
		}
		m.Detach(keepAccess)
		got := restored(t, m, new(tape))
		if HasDirectory(body(t, got)) || got.Access().IsUsed() != keepAccess || got.Keys() == 0 ||
			got.Digest() != m.Digest() {
			t.Errorf("keepAccess %v: got %+v, %d keys, digests %v; want %v", keepAccess, got.Access(),
				got.Keys(), got.Digests(nil), m.Digests(nil))
		}
	}
}
