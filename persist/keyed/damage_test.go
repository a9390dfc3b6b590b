package keyed

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestDamagedEntriesCostOnlyTheirGroup(t *testing.T) {
	entry := func(g core.GroupID, i core.Index) string { return string(appendEntryKey(nil, g, i)) }
	type keys = map[string][]byte
	for what, c := range map[string]struct {
		spoil  func(keys)
		isTied bool
	}{
		"a flipped bit":      {func(k keys) { k[entry(2, 2)][entryFixed] ^= 1 }, true},
		"a missing entry":    {func(k keys) { delete(k, entry(2, 2)) }, true},
		"a missing end":      {func(k keys) { delete(k, entry(2, 3)) }, true},
		"the default group":  {func(k keys) { k[entry(1, 2)][entryFixed] ^= 1 }, false},
		"a state":            {func(k keys) { k[string(appendStateKey(nil, 2))][0] ^= 1 }, false},
		"a key beyond a log": {func(k keys) { k[entry(2, 9)] = k[entry(2, 3)] }, false},
		"a key of no group":  {func(k keys) { k[entry(6, 3)] = k[entry(2, 3)] }, false},
	} {
		tree := &limited{keys: keys{}}
		s := opened(t, tree)
		for g := core.GroupID(1); g <= 3; g++ {
			err := s.Write([]core.Update{{Group: g, Install: snapshotAt(0), Entries: run(1, 1, 4, 8)}})
			if err != nil {
				t.Fatal(err)
			}
		}
		c.spoil(tree.keys)
		s, err := Open(tree, "tree", 0)
		if !c.isTied || err != nil {
			if c.isTied || !errors.Is(err, core.ErrCorrupt) {
				t.Errorf("%s: Open returns %v", what, err)
			}
			continue
		}
		for g := core.GroupID(1); g <= 3; g++ {
			_, err := s.State(g)
			_, readErr := s.Entries(nil, g, 1, 2, 1<<20)
			if errors.Is(err, core.ErrCorrupt) != (g == 2) || (readErr != nil) != (g == 2) {
				t.Errorf("%s: group %d gives %v and %v", what, g, err, readErr)
			}
		}
		err = s.Write([]core.Update{{Group: 2, Remove: true}})
		for _, s := range []*Store{s, opened(t, tree)} {
			if _, gone := s.State(2); err != nil || !errors.Is(gone, core.ErrNoGroup) {
				t.Errorf("%s: the removal gives %v, and then the group %v", what, err, gone)
			}
		}
	}
}
