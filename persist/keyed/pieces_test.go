package keyed

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// limited is a Tree in memory that refuses large transactions. Commit number failAt fails.
type limited struct {
	keys            map[string][]byte
	commits, failAt int
	fault           error
}

type transaction struct {
	keys          map[string][]byte
	changed, size int
}

func (l *limited) View(do func(View) error) error { return do(&transaction{keys: l.keys}) }
func (*limited) Close() error                     { return nil }

func (l *limited) Commit(do func(Batch) error) error {
	x := &transaction{keys: maps.Clone(l.keys)}
	if l.commits++; l.commits == l.failAt {
		return l.fault
	}
	if err := do(x); err != nil {
		return err
	}
	if x.changed > 2*pieceKeys+100 || x.size > pieceBytes+1<<20 {
		return fmt.Errorf("a transaction of %d keys and %d bytes", x.changed, x.size)
	}
	l.keys = x.keys
	return nil
}

func (x *transaction) Get(key []byte) ([]byte, error) { return x.keys[string(key)], nil }

func (x *transaction) Scan(lo, hi []byte, do func(key, value []byte) (bool, error)) error {
	for _, key := range slices.Sorted(maps.Keys(x.keys)) {
		if key < string(lo) || hi != nil && key >= string(hi) {
			continue
		}
		if more, err := do([]byte(key), x.keys[key]); !more || err != nil {
			return err
		}
	}
	return nil
}

func (x *transaction) Put(key, value []byte) error {
	x.keys[string(key)] = bytes.Clone(value)
	x.changed, x.size = x.changed+1, x.size+len(value)
	return nil
}

func (x *transaction) DeleteRange(lo, hi []byte) error {
	before := len(x.keys)
	maps.DeleteFunc(x.keys, func(k string, _ []byte) bool { return k >= string(lo) && k < string(hi) })
	x.changed += before - len(x.keys)
	return nil
}

func run(term core.Term, lo, hi core.Index, size int) (list []core.Entry) {
	for i := lo; i < hi; i++ {
		at := core.Position{Term: term, Index: i}
		list = append(list, core.Entry{Position: at, Kind: core.EntryCommand, Data: make([]byte, size)})
	}
	return list
}

func snapshotAt(i core.Index) *core.SnapshotMeta {
	return &core.SnapshotMeta{
		Position: core.Position{Term: 1, Index: i}, Membership: sampleState().Snapshot.Membership,
	}
}

func opened(t *testing.T, tree Tree) *Store {
	t.Helper()
	s, err := Open(tree, "tree", 0)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestLargeWriteIsAtomic ends each kind of large Write at each of its commits: by a crash, after
// which the tree has exactly the keys from before or after it, and by a full disk, after which it
// can be repeated.
func TestLargeWriteIsAtomic(t *testing.T) {
	const n = 2*pieceKeys + 500
	write := func(s *Store, u core.Update) {
		t.Helper()
		if err := s.Write([]core.Update{u}); err != nil {
			t.Fatal(err)
		}
	}
	before := &limited{keys: map[string][]byte{}}
	write(opened(t, before), core.Update{Group: 1, Install: snapshotAt(0), Entries: run(1, 1, n, 0)})
	for name, u := range map[string]core.Update{
		"compact":  {Group: 1, Snapshot: snapshotAt(n - 5), Compact: n - 10},
		"truncate": {Group: 1, Entries: run(2, 5, 7, 0)},
		"install":  {Group: 1, Install: snapshotAt(n - 9), Entries: run(2, n-8, n+pieceKeys+9, 0)},
		"remove":   {Group: 1, Remove: true},
		"append":   {Group: 1, Entries: run(2, n-1, n+9, 1<<20-100)},
	} {
		after := &limited{keys: before.keys}
		write(opened(t, after), u)
		opened(t, after)
		if after.commits < 2 || after.keys[string(straysKey)] != nil {
			t.Errorf("%s: %d commits, strays %x", name, after.commits, after.keys[string(straysKey)])
		}
		for at := 1; at <= after.commits; at++ {
			tree := &limited{keys: before.keys, failAt: at, fault: errors.New("crash")}
			s := opened(t, tree)
			if s.Write([]core.Update{u}) == nil || !errors.Is(s.Write(nil), core.ErrPoisoned) {
				t.Errorf("%s: the store goes on after commit %d has failed", name, at)
			}
			opened(t, tree)
			if !maps.EqualFunc(tree.keys, before.keys, bytes.Equal) &&
				!maps.EqualFunc(tree.keys, after.keys, bytes.Equal) {
				t.Errorf("%s: a crash at commit %d leaves %d keys", name, at, len(tree.keys))
			}
			tree = &limited{keys: before.keys, failAt: at, fault: core.ErrFull}
			s = opened(t, tree)
			if err := s.Write([]core.Update{u}); errors.Is(err, core.ErrFull) {
				write(s, u)
			}
			write(s, core.Update{Group: 2, Install: snapshotAt(0)})
			write(s, core.Update{Group: 2, Remove: true})
			if !maps.EqualFunc(tree.keys, after.keys, bytes.Equal) {
				t.Errorf("%s: a full disk at commit %d leaves %d keys", name, at, len(tree.keys))
			}
		}
	}
}

func TestListOfStrays(t *testing.T) {
	want := []span{{0x31, 0x32, 0x33}}
	value := appendStrays(nil, want)
	const golden = "310000000000000032000000000000003300000000000000"
	if got, err := decodeStrays(value); !slices.Equal(got, want) || err != nil ||
		hex.EncodeToString(value[:spanBytes]) != golden {
		t.Errorf("got %x, %v, %v", value, got, err)
	}
	for _, bad := range [][]byte{value[1:], appendStrays(nil, []span{{1, 5, 5}}), {0}} {
		keys := map[string][]byte{string(formatKey): appendFormat(nil), string(straysKey): bad}
		if _, err := Open(&limited{keys: keys}, "tree", 0); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%x: got %v", bad, err)
		}
	}
}
