package persisttest_test

import (
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Each of the stores below violates one rule.

type unsorted struct{ core.Store }

func (s unsorted) Groups() ([]core.GroupID, error) {
	groups, err := s.Store.Groups()
	slices.Reverse(groups)
	return groups, err
}

type inventsGroups struct{ core.Store }

func (s inventsGroups) State(g core.GroupID) (core.State, error) {
	st, err := s.Store.State(g)
	if errors.Is(err, core.ErrNoGroup) {
		err = nil
	}
	return st, err
}

type forgetsStartTerm struct{ core.Store }

func (s forgetsStartTerm) Term(g core.GroupID, i core.Index) (core.Term, error) {
	if st, err := s.State(g); err == nil && i == st.Start.Index {
		return 0, core.ErrCompacted
	}
	return s.Store.Term(g, i)
}

// showsHalves writes the hard state of an update after its entries. In between it waits for more
// reads than there are readers, so that one of them has begun in between.
type showsHalves struct {
	core.Store
	seen chan struct{}
	gone bool // the readers have finished
}

func (s *showsHalves) State(g core.GroupID) (core.State, error) {
	st, err := s.Store.State(g)
	select {
	case s.seen <- struct{}{}:
	default:
	}
	return st, err
}

func (s *showsHalves) Write(batch []core.Update) error {
	if len(batch) != 1 || batch[0].Hard.Term == 0 {
		return s.Store.Write(batch)
	}
	rest := batch[0]
	rest.Hard = core.HardState{}
	if err := s.Store.Write([]core.Update{rest}); err != nil {
		return err
	}
	for n := 0; n < 4 && !s.gone; n++ {
		select {
		case <-s.seen:
		case <-time.After(time.Second):
			s.gone = true
		}
	}
	return s.Store.Write([]core.Update{{Group: rest.Group, Hard: batch[0].Hard}})
}

// changesUpdates applies change to each update before it writes it.
type changesUpdates struct {
	core.Store
	change func(s core.Store, u *core.Update)
}

func (s changesUpdates) Write(batch []core.Update) error {
	batch = slices.Clone(batch)
	for i := range batch {
		s.change(s.Store, &batch[i])
	}
	return s.Store.Write(batch)
}

func changing(change func(core.Store, *core.Update)) persisttest.Subject {
	return inMemory(func(s core.Store) core.Store { return changesUpdates{s, change} })
}

func ignoreInstall(s core.Store, u *core.Update) {
	if _, err := s.State(u.Group); err == nil {
		u.Install = nil
	}
}

func installClearsHard(_ core.Store, u *core.Update) {
	if u.Install != nil && u.Hard.Term == 0 {
		u.Hard.Term = 1
	}
}

func forgetsRetired(_ core.Store, u *core.Update) {
	if u.Snapshot != nil {
		snapshot := *u.Snapshot
		snapshot.Membership.Retired = core.Retired{}
		u.Snapshot = &snapshot
	}
}

func ignoreRemove(_ core.Store, u *core.Update) { u.Remove = false }

func compactTooFar(s core.Store, u *core.Update) {
	if st, err := s.State(u.Group); err == nil && u.Compact > 0 && u.Compact < st.Snapshot.Index {
		u.Compact++
	}
}

// asynchronous returns from Write before the write is complete.
type asynchronous struct {
	core.Store
	writing sync.WaitGroup
}

func (s *asynchronous) Write(batch []core.Update) error {
	s.writing.Wait()
	for _, u := range batch {
		if _, err := s.State(u.Group); err != nil || u.Compact > 0 {
			return s.Store.Write(batch)
		}
	}
	s.writing.Go(func() { _ = s.Store.Write(batch) }) // ended by the disk
	// As on a busy machine, the sync begins before Write returns.
	<-time.After(time.Millisecond)
	return nil
}

func (s *asynchronous) Close() error {
	s.writing.Wait()
	return s.Store.Close()
}

// shrugs opens an empty store instead of a damaged one.
func shrugs(fs vfs.FS, dir string) (core.Store, error) {
	s, err := openWAL(fs, dir)
	if errors.Is(err, core.ErrCorrupt) {
		return openWAL(fs, dir+"-new")
	}
	return s, err
}

type lockless struct{ vfs.FS }

func (lockless) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// limited deletes at most 200,000 entries at once.
type limited struct{ core.Store }

func (s limited) Write(batch []core.Update) error {
	if st, err := s.State(batch[0].Group); err == nil && batch[0].Compact > st.Start.Index+200_000 {
		return errors.New("the transaction is too big")
	}
	return s.Store.Write(batch)
}

func ignoreVote(s core.Store, u *core.Update) {
	st, err := s.State(u.Group)
	if err == nil && u.Hard.Term == st.Hard.Term && u.Hard.Commit == st.Hard.Commit {
		u.Hard = core.HardState{}
	}
}

func keepVote(s core.Store, u *core.Update) {
	if st, err := s.State(u.Group); err == nil && u.Hard.Term != 0 && u.Hard.Vote == 0 {
		u.Hard.Vote = st.Hard.Vote
	}
}

func cutVote(_ core.Store, u *core.Update) { u.Hard.Vote = core.NodeID(uint32(u.Hard.Vote)) }

func changingMeta(change func(*core.SnapshotMeta)) persisttest.Subject {
	return changing(func(_ core.Store, u *core.Update) {
		if u.Snapshot != nil {
			u.Snapshot = new(*u.Snapshot)
			change(u.Snapshot)
		}
	})
}

// lazyVoter does not sync a batch that changes nothing but the vote.
type lazyVoter struct {
	core.Store
	isLazy bool
}

func openLazyVoter(fs vfs.FS, dir string) (_ core.Store, err error) {
	s := &lazyVoter{}
	s.Store, err = openWAL(vfs.NewFaulty(fs, func(op vfs.Op) error {
		if s.isLazy && op.Kind == vfs.OpSync {
			return vfs.ErrPretend
		}
		return nil
	}), dir)
	return s, err
}

func (s *lazyVoter) Write(batch []core.Update) error {
	st, err := s.State(batch[0].Group)
	s.isLazy = err == nil && len(batch) == 1 && batch[0].Hard.Term == st.Hard.Term &&
		batch[0].Hard.Vote != st.Hard.Vote
	return s.Store.Write(batch)
}

// insisting is a file system that repeats a sync after an error.
type insisting struct{ vfs.FS }

type insistingFile struct{ vfs.File }

func (i insisting) Create(path string) (vfs.File, error) {
	f, err := i.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return insistingFile{f}, nil
}

func (f insistingFile) Sync() error {
	if f.File.Sync() == nil {
		return nil
	}
	return f.File.Sync()
}

type hidesDamage struct{ core.Store }

func (s hidesDamage) Entries(dst []core.Entry, g core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	got, err := s.Store.Entries(dst, g, lo, hi, maxBytes)
	if errors.Is(err, core.ErrCorrupt) {
		return dst, nil
	}
	return got, err
}

// heedless is a file system whose files sync twice, with a write in between as for a header. They
// drop the error of the second sync, and that of the first unless hearsFirst is set.
type heedless struct {
	vfs.FS
	hearsFirst bool
}

type heedlessFile struct {
	vfs.File
	hearsFirst bool
}

func onHeedlessDisk(hearsFirst bool) persisttest.Subject {
	return persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
		return openWAL(heedless{fs, hearsFirst}, dir)
	}}
}

func (h heedless) Create(path string) (vfs.File, error) {
	f, err := h.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return heedlessFile{f, h.hearsFirst}, nil
}

func (f heedlessFile) Sync() error {
	if err := f.File.Sync(); err != nil && f.hearsFirst {
		return err
	}
	_, err := f.WriteAt(nil, 0)
	_ = f.File.Sync()
	return err
}

// delegates writes in another goroutine.
type delegates struct{ core.Store }

func (s delegates) Write(batch []core.Update) error {
	done := make(chan error)
	go func() { done <- s.Store.Write(batch) }() // ends with the Write
	return <-done
}

func openHeedlessDelegate(fs vfs.FS, dir string) (core.Store, error) {
	s, err := onHeedlessDisk(false).Open(fs, dir)
	return delegates{s}, err
}

// badEraser is a log with a defect in Erase.
type badEraser struct {
	core.ErasingStore
	defect               string
	writing              sync.Mutex
	isErasing, hasErased bool
	isCopying            bool
	// The loss of an entry shows only after a restart, and the next Erase may undo it, as in a store
	// that reads from memory. These updates replace such an entry.
	large, lost []core.Update
}

type badEraserFS struct {
	vfs.FS
	s *badEraser
}

type badEraserFile struct {
	vfs.File
	s *badEraser
}

func erasing(defect string) persisttest.Subject {
	return persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
		s := &badEraser{defect: defect}
		log, err := openWAL(badEraserFS{fs, s}, dir)
		s.ErasingStore, _ = log.(core.ErasingStore)
		return s, err
	}}
}

func (s *badEraser) Write(batch []core.Update) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.defect == "loses later writes" && s.hasErased {
		return nil
	}
	for _, u := range batch {
		for _, e := range u.Entries {
			loss := []core.Update{{Group: u.Group, Entries: []core.Entry{{Position: e.Position}}}}
			if s.isCopying {
				s.lost = loss
			} else if s.defect == "omits large entries" && len(e.Data) > 65535 {
				s.large = loss
			}
		}
	}
	return s.ErasingStore.Write(batch)
}

func (s *badEraser) Close() error {
	if s.lost != nil {
		s.ErasingStore.Write(s.lost) // if that fails, the store passes and the test fails
	}
	return s.ErasingStore.Close()
}

func (s *badEraser) Erase(pace func(int) error) error {
	if s.defect == "does nothing" {
		return nil
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	s.lost = s.large
	if s.defect == "copies without a lock" {
		s.isCopying = true
		s.writing.Unlock()
		<-time.After(2 * time.Millisecond)
		s.writing.Lock()
		s.isCopying = false
	}
	s.isErasing = true
	defer func() { s.isErasing, s.hasErased = false, true }()
	return s.ErasingStore.Erase(func(n int) error {
		s.isErasing = false
		s.writing.Unlock()
		defer func() { s.writing.Lock(); s.isErasing = true }()
		return pace(n)
	})
}

// sync calls do, which syncs what is named.
func (s *badEraser) sync(what string, do func() error) error {
	if s.isErasing && s.defect == "syncs no "+what {
		return nil
	}
	if err := do(); !s.isErasing || s.defect != "ignores errors" {
		return err
	}
	return nil
}

func (b badEraserFS) SyncDir(dir string) error {
	return b.s.sync("directory", func() error { return b.FS.SyncDir(dir) })
}

func (b badEraserFS) Create(path string) (vfs.File, error) {
	f, err := b.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return badEraserFile{f, b.s}, nil
}

func (f badEraserFile) Sync() error { return f.s.sync("file", f.File.Sync) }
