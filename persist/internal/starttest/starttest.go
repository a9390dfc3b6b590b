// Package starttest tests that a store builds on nothing that an earlier process has left only in
// the page cache. Two processes in a row suffer one fault each. What a third one finds and writes
// must then survive a power cut. Package persisttest has the checks with a single fault.
package starttest

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Subject is a store to test.
type Subject struct {
	Open    func(vfs.FS) (core.Store, error)
	Batches int // that the first process writes; the later ones write one
	Stride  int // one of so many pairs is tried
}

// Pairs tries pairs of faults at the operations that change the disk, including those of Open and
// Close, in a new store and in a used one. It returns the number of pairs that it has tried.
func (s Subject) Pairs() (tried int, err error) {
	empty := host{disk: vfs.NewMemory(1)}
	used, err := s.run(empty, s.Batches, &fault{})
	if err != nil {
		return 0, err
	}
	pairs := 0
	for _, start := range []host{empty, used} {
		err := s.everyFault(start, s.Batches, func() bool { return true }, func(first host) error {
			selects := func() bool {
				pairs++
				return pairs%s.Stride == 0
			}
			return s.everyFault(first, 1, selects, func(second host) error {
				tried++
				return s.survives(second)
			})
		})
		if err != nil {
			return tried, err
		}
	}
	return tried, nil
}

// host is a disk between two processes.
type host struct {
	disk     *vfs.Memory
	promised int // batches that a process has acknowledged, or has found after Open
}

// everyFault runs a process once for each fault that selects accepts, and passes on the result.
func (s Subject) everyFault(h host, batches int, selects func() bool, then func(host) error) error {
	none := &fault{}
	if _, err := s.run(h, batches, none); err != nil {
		return err
	}
	for _, f := range none.alternatives() {
		if !selects() {
			continue
		}
		after, err := s.run(h, batches, f)
		if err == nil {
			err = then(after)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", f, err)
		}
	}
	return nil
}

// survives cuts the power after a start, and after a start and a write.
func (s Subject) survives(h host) error {
	for batches := range 2 {
		after, err := s.run(h, batches, &fault{})
		if err == nil {
			after.disk = after.disk.CrashWith(vfs.Cut{})
			_, err = s.run(after, 0, &fault{})
		}
		if err != nil {
			return fmt.Errorf("a start, %d batches and a power cut: %w", batches, err)
		}
	}
	return nil
}

// run runs a process on a copy of the disk. It returns no error that the fault explains.
func (s Subject) run(h host, batches int, f *fault) (host, error) {
	h.disk = h.disk.Fork(uint64(f.at))
	store, err := s.Open(f.on(h.disk))
	if err == nil {
		err = h.use(store, batches)
		err = errors.Join(err, store.Close())
	}
	if f.hasHit() && !errors.Is(err, errLost) {
		err = nil
	}
	h.disk = f.end(h.disk)
	return h, err
}

var errLost = errors.New("batches are lost")

// use checks the content of a store, and writes further batches.
func (h *host) use(store core.Store, batches int) error {
	found, err := count(store)
	if err != nil {
		return err
	}
	if found < h.promised {
		return fmt.Errorf("%w: got %d, want %d", errLost, found, h.promised)
	}
	for h.promised = found; h.promised < found+batches; h.promised++ {
		if err := store.Write([]core.Update{update(core.Index(h.promised))}); err != nil {
			return err
		}
	}
	return nil
}

// update returns the only update of batch i. The first creates the group, the others add entry i.
func update(i core.Index) core.Update {
	at := core.Position{Term: min(core.Term(i), 1), Index: i}
	meta := &core.SnapshotMeta{Position: at,
		Membership: core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}}}
	if i == 0 {
		return core.Update{Group: 1, Install: meta}
	}
	u := core.Update{Group: 1,
		Entries: []core.Entry{{Position: at, Kind: core.EntryCommand, Data: data(i)}}}
	if i%3 == 0 {
		u.Snapshot, u.Compact = meta, i-1
	}
	return u
}

// data returns the data of an entry, which spans several sectors.
func data(i core.Index) []byte { return bytes.Repeat([]byte{byte(i)}, 1400) }

// count returns the number of batches in a store, and checks its entries.
func count(store core.Store) (int, error) {
	state, err := store.State(1)
	if errors.Is(err, core.ErrNoGroup) {
		return 0, nil
	}
	for i := state.Start.Index + 1; err == nil && i <= state.Last.Index; i++ {
		var list []core.Entry
		list, err = store.Entries(nil, 1, i, i+1, 1)
		if err == nil && !bytes.Equal(list[0].Data, data(i)) {
			err = fmt.Errorf("%w: entry %d has other data", errLost, i)
		}
	}
	return int(state.Last.Index) + 1, err
}
