package persisttest

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// diskRules are the rules for full, slow and damaged disks.
var diskRules = []rule{
	{"FullDisk", "After any error except ErrInvalidUpdate and ErrFull the store is unusable: " +
		"it is unknown how much of the batch was written, and every further Write returns " +
		"ErrPoisoned until the store is opened again.", checkFullDisk},
	{"SlowDisk", "When Write returns nil, everything is synced.", checkSlowDisk},
	{"Rot", "State returns the state of a group. Errors: ErrNoGroup, ErrCorrupt, ErrClosed.",
		checkRot},
}

// patience bounds operations that do not wait for the disk.
const patience = time.Minute

// holdTime is how long a sync stays blocked after the readers have finished. The goroutine of a
// Write that does not wait for the sync may not have been scheduled until then.
const holdTime = 100 * time.Millisecond

// gate blocks one sync after it was armed.
type gate struct {
	armed            atomic.Bool
	reached, release chan struct{}
}

// slowFS is a file system whose syncs pass a gate.
type slowFS struct {
	vfs.FS
	gate *gate
}

type slowFile struct {
	vfs.File
	gate *gate
}

func (s slowFS) Create(path string) (vfs.File, error) { return s.slow(s.FS.Create(path)) }

func (s slowFS) OpenReadWrite(path string) (vfs.File, error) {
	return s.slow(s.FS.OpenReadWrite(path))
}

func (s slowFS) slow(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{f, s.gate}, nil
}

func (f slowFile) Sync() error {
	if f.gate.armed.CompareAndSwap(true, false) {
		close(f.gate.reached)
		<-f.gate.release
	}
	return f.File.Sync()
}

// checkSlowDisk blocks the sync of a Write: the Write must wait, readers must not. Readers may or
// may not see the Write yet.
func checkSlowDisk(b *bench) error {
	if err := b.crashable(); err != nil {
		return err
	}
	g := &gate{reached: make(chan struct{}), release: make(chan struct{})}
	slow := &bench{disk: vfs.NewMemory(1), dir: b.dir, Subject: b.Subject}
	slow.Open = func(fs vfs.FS, dir string) (core.Store, error) { return b.Open(slowFS{fs, g}, dir) }
	if err := slow.open(); err != nil {
		return err
	}
	defer func() { slow.store.Close() }() // may fail
	m, err := tenEntries(slow)
	if err != nil {
		return err
	}
	g.armed.Store(true)
	next := core.Update{Group: 1, Entries: entries(3, 11, 13)}
	after := m.clone()
	after.apply(next)
	written, read := make(chan error, 1), make(chan error, 1)
	go func() { written <- slow.write(next) }() // ended by release
	if err = whileHeld(g.reached, written, nil, "the write reaches its sync"); err == nil {
		go func() { // ends on its own, unless the check fails
			err := slow.holdsEither(m, after)
			time.Sleep(holdTime)
			read <- err
		}()
		err = whileHeld(nil, written, read, "readers continue")
	}
	close(g.release)
	if err != nil {
		return err
	}
	return errors.Join(<-written, slow.holds(after))
}

// holdsEither is holds for two valid models.
func (b *bench) holdsEither(before, after model) error {
	if err := b.holds(before); err != nil {
		return b.holds(after)
	}
	return nil
}

// whileHeld waits for reached or done, which must come before the Write returns.
func whileHeld(reached <-chan struct{}, written, done <-chan error, what string) error {
	select {
	case <-reached:
		return nil
	case err := <-done:
		return err
	case err := <-written:
		return errors.Join(errors.New("the write returned before its sync"), err)
	case <-time.After(patience):
		return fmt.Errorf("a slow sync: it took more than %v until %s", patience, what)
	}
}

// rotOffsets is the number of offsets in each file that are damaged, one at a time.
const rotOffsets = 24

// checkRot flips bits while the store is closed, and while it is open. The store must report the
// damage or be unchanged.
func checkRot(b *bench) error {
	if err := b.crashable(); err != nil {
		return err
	}
	h := newHistory(1)
	for n := 0; ; n++ {
		where, err := b.rot(h, n, false)
		if err != nil {
			return fmt.Errorf("%s: %w", where, err)
		}
		if where, err := b.rot(h, n, true); err != nil {
			return fmt.Errorf("%s, while the store is open: %w", where, err)
		}
		if where == "" && n == 0 {
			return notApplicable("the store has no files in its directory")
		}
		if where == "" {
			return nil
		}
	}
}

// rot plays the history, damages the disk at its nth offset, and checks the store.
func (b *bench) rot(h *history, n int, isOpen bool) (where string, err error) {
	fresh := &bench{Subject: b.Subject, disk: vfs.NewMemory(1), dir: b.dir}
	if err := fresh.open(); err != nil {
		return "", err
	}
	_, err = h.play(fresh.store)
	if err = errors.Join(err, fresh.store.Close()); err != nil {
		return "", err
	}
	fresh.store = closed{}
	defer func() { fresh.store.Close() }() // in whatever state it is
	if isOpen {
		if err := fresh.open(); err != nil {
			return "", err
		}
	}
	where, err = fresh.damage(n)
	if isOpen && errors.Is(err, os.ErrNotExist) { // the store has just removed the file
		return where, nil
	}
	if err != nil || where == "" {
		return where, err
	}
	if !isOpen {
		if err := fresh.open(); err != nil {
			return where, orCorrupt(err)
		}
	}
	got, err := describe(fresh.store)
	if err != nil {
		return where, orCorrupt(err)
	}
	all := h.states[len(h.states)-1]
	if got != all && (isOpen || !b.lacksOnlyCovered(h, fresh.store)) {
		err = fmt.Errorf("without an error the store holds other data; %s", difference(got, all))
	}
	return where, err
}

// lacksOnlyCovered reports whether a store has the end of a history, except for entries that the
// snapshots cover. It compacts the store.
func (b *bench) lacksOnlyCovered(h *history, s core.Store) bool {
	intact := &bench{Subject: b.Subject, disk: vfs.NewMemory(1), dir: b.dir}
	if intact.open() != nil {
		return false
	}
	defer intact.store.Close()
	_, err := h.play(intact.store)
	got, gotErr := describeCompacted(s)
	want, wantErr := describeCompacted(intact.store)
	return errors.Join(err, gotErr, wantErr) == nil && got == want
}

func describeCompacted(s core.Store) (string, error) {
	groups, err := s.Groups()
	for _, g := range groups {
		st, stateErr := s.State(g)
		err = errors.Join(err, stateErr, s.Write([]core.Update{{Group: g, Compact: st.Snapshot.Index}}))
	}
	if err != nil {
		return "", err
	}
	return describe(s)
}

func orCorrupt(err error) error {
	if errors.Is(err, core.ErrCorrupt) {
		return nil
	}
	return fmt.Errorf("%w, want ErrCorrupt", err)
}

// damage flips a bit at the nth candidate offset in the directory. It returns "" if there are fewer
// candidates.
func (b *bench) damage(n int) (where string, err error) {
	names, err := b.disk.List(b.dir)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		path := b.dir + "/" + name
		size, err := b.disk.Size(path)
		if err != nil {
			return "", err
		}
		if offsets := int(min(size, rotOffsets)); n >= offsets {
			n -= offsets
			continue
		}
		// Most of a file may be empty, so half of the offsets are close to its beginning.
		at := size * int64(n) / rotOffsets
		if n%2 == 0 {
			at = min(at, 512*int64(n)/rotOffsets)
		}
		return fmt.Sprintf("bit 4 of byte %d of %s", at, name), b.disk.Flip(path, min(at, size-1), 16)
	}
	return "", nil
}
