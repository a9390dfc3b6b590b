package keyed

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/change"
)

// Tree is an ordered key-value map. View and Close may be called from several goroutines. Commit is
// called from one goroutine at a time, possibly during Views.
type Tree interface {
	// View calls do with the last committed state.
	View(do func(View) error) error
	// Commit makes the changes of do durable atomically. It is not called again after an error,
	// except after core.ErrFull, which means that there is no room and that nothing has changed.
	Commit(do func(Batch) error) error
	// Close releases all resources. No other call follows or is in progress.
	Close() error
}

// RangeTree is a Tree that takes a Commit of any size, and deletes a range at the cost of one key.
// It gets one Commit for each Write. Other trees get a large Write in pieces of at most 8192 keys
// and about 4 MiB.
type RangeTree interface {
	Tree
	// DeletesRanges marks the type. It is not called.
	DeletesRanges()
}

// View is a snapshot of the map. The slices that it returns are read-only and valid until Tree.View
// returns.
type View interface {
	// Get returns the value of a key, or nil.
	Get(key []byte) ([]byte, error)
	// Scan calls do for the keys lo ≤ key < hi in order, until do returns false or an error. A nil hi
	// means no limit.
	Scan(lo, hi []byte, do func(key, value []byte) (bool, error)) error
}

// Batch collects changes. Keys and values stay unchanged until Commit returns.
type Batch interface {
	Put(key, value []byte) error
	// DeleteRange removes the keys lo ≤ key < hi.
	DeleteRange(lo, hi []byte) error
}

// Limits.
const (
	// DefaultRecordBytes is the default limit of the Data of an entry.
	DefaultRecordBytes = 64 << 20
	// MaxRecordBytes is the largest limit that can be configured.
	MaxRecordBytes = 256 << 20
	// maxBatchBytes bounds a Write.
	maxBatchBytes = 1 << 30
)

// Store is a core.Store whose log is in a Tree.
type Store struct {
	tree           Tree
	path           string
	maxRecordBytes int
	whole          bool // tree is a RangeTree

	// writing is held by Write and Close, and guards the fields below it.
	writing sync.Mutex
	plan    change.Plan
	arena   arena
	pairs   []pair // memory for the entries of a Write
	strays  []span // as listed in the tree
	failed  error

	// mu is held for reading during uses of the tree, and for writing by Close.
	mu     sync.RWMutex
	closed bool

	// flaws has the damage that Open found in the entries of each group but core.DefaultGroup. Reads
	// of the group return it until the group is removed or installed anew.
	flaws sync.Map
}

var _ core.Store = (*Store)(nil)

// Open opens the Store in a Tree. It reads and checks all keys, and initializes an empty Tree. The
// Store closes the Tree; after an error the caller must. The path is used in errors. Errors:
// core.ErrCorrupt, ErrVersion, and those of the Tree. Damaged or missing entries of a group other
// than core.DefaultGroup are returned by the reads of that group instead.
func Open(tree Tree, path string, maxRecordBytes int) (*Store, error) {
	if maxRecordBytes == 0 {
		maxRecordBytes = DefaultRecordBytes
	}
	s := &Store{tree: tree, path: path, maxRecordBytes: min(maxRecordBytes, MaxRecordBytes)}
	_, s.whole = tree.(RangeTree)
	empty, err := s.verify()
	if err == nil && empty {
		err = tree.Commit(func(b Batch) error { return b.Put(formatKey, appendFormat(nil)) })
	}
	if err == nil {
		err = unlessFull(s.sweep())
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// verify reads the whole tree. It checks that every group has exactly the entries in the range of
// its state, and that there are no other keys but strays.
func (s *Store) verify() (empty bool, err error) {
	v := verification{
		states: map[core.GroupID]core.State{}, last: map[core.GroupID]core.Position{}, flaws: &s.flaws,
	}
	err = s.tree.View(func(view View) error {
		list, err := view.Get(straysKey)
		if err != nil {
			return err
		}
		var damage error // reported after that of the format
		if list != nil {
			v.strays, damage = decodeStrays(list)
		}
		v.listed = damaged("list of strays", damage)
		return view.Scan(nil, nil, v.visit)
	})
	s.strays = v.strays
	if err == nil && v.keys > 0 {
		err = v.complete()
	}
	return v.keys == 0, s.corrupt(err)
}

type verification struct {
	keys   int
	flaws  *sync.Map // see Store
	strays []span
	listed error // damage found in the list of strays
	states map[core.GroupID]core.State
	last   map[core.GroupID]core.Position // of the entries seen
}

func (v *verification) visit(key, value []byte) (bool, error) {
	v.keys++
	if v.keys == 1 {
		if string(key) != string(formatKey) {
			return false, damaged("format", ErrForeign)
		}
		return true, cmp.Or(damaged("", checkFormat(value)), v.listed)
	}
	if string(key) == string(straysKey) {
		return true, nil
	}
	g, i, err := parseKey(key)
	if err != nil {
		return false, damaged("", err)
	}
	if key[0] == keyState {
		st, err := decodeState(key, value)
		v.states[g], v.last[g] = st, st.Start
		return true, damaged(stateOf(g), err)
	}
	if slices.ContainsFunc(v.strays, func(s span) bool { return s.has(g, i) }) {
		return true, nil
	}
	e, err := decodeEntry(key, value)
	if _, known := v.states[g]; err == nil && !known {
		err = core.ErrNoGroup
	}
	if want := v.last[g].Index + 1; err == nil && i != want {
		err = fmt.Errorf("entry %d %w", want, errMissing)
	}
	v.last[g] = core.Position{Term: e.Term, Index: i}
	if st, known := v.states[g]; !known || !spanOf(g, &st).has(g, i) {
		return true, damaged(entryOf(g, i), cmp.Or(err, errOutside)) // the key may be of any group
	}
	return true, v.blame(g, damaged(entryOf(g, i), err))
}

// blame keeps the first damage in the entries of a group. It returns that of core.DefaultGroup.
func (v *verification) blame(g core.GroupID, damage error) error {
	if damage == nil || g == core.DefaultGroup {
		return damage
	}
	v.flaws.LoadOrStore(g, damage)
	return nil
}

func (v *verification) complete() error {
	for g, st := range v.states {
		if got := v.last[g]; got != st.Last {
			short := damaged(stateOf(g), fmt.Errorf("the log ends at %v, want %v", got, st.Last))
			if err := v.blame(g, short); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close implements core.Store.
func (s *Store) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return core.ErrClosed
	}
	s.closed = true
	return s.tree.Close()
}
