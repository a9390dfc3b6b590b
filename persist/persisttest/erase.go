package persisttest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// eraseRules are the rules of core.ErasingStore. Their names begin with Erase, and no others do.
var eraseRules = []rule{
	{"Erase", "Erase returns nil once no file has the Data of an entry that was removed before " +
		"the call, not even in space that is kept for reuse.", checkErase},
	{"ErasePowerCut", "A crash during or after Erase loses nothing that Write has made durable.",
		checkErasePowerCut},
}

const errNoErase unchecked = "the store has no method Erase"

// erasable returns ErrNotApplicable for a store that has nothing to erase, or no way to do so.
func (b *bench) erasable() error {
	if _, ok := core.As[core.ErasingStore](b.store); !ok {
		return errNoErase
	}
	if b.Volatile {
		return errVolatile
	}
	return nil
}

func (b *bench) erase(pace func(int) error) error {
	store, _ := core.As[core.ErasingStore](b.store)
	if err := store.Erase(pace); err != nil {
		return fmt.Errorf("erase: %w", err)
	}
	return nil
}

func unpaced(int) error { return nil }

const (
	markBytes = 16
	// A round of checkErase appends roundBatches times batchEntries, and removes all but keptEntries.
	roundBatches, batchEntries, keptEntries = 4, 30, 10
	// eraseKeeps erases raceRounds times, each beside at most raceWrites, with an entry of largeBytes.
	raceRounds, raceWrites, largeBytes = 4, 100, 1<<20 + 100
	racePause                          = 10 * time.Microsecond
)

// ledger is a model that also remembers the removed entries.
type ledger struct {
	model
	marks map[[markBytes]byte]string // names each entry by the first and last bytes of its Data
}

func newLedger() *ledger { return &ledger{model{}, map[[markBytes]byte]string{}} }

func (l *ledger) record(batch []core.Update) {
	l.applyAll(batch)
	for _, u := range batch {
		for _, e := range u.Entries {
			for _, mark := range marksOf(e) {
				l.marks[mark] = fmt.Sprintf("entry %d of term %d in group %d", e.Index, e.Term, u.Group)
			}
		}
	}
}

func marksOf(e core.Entry) [][markBytes]byte {
	if len(e.Data) < markBytes {
		return nil
	}
	return [][markBytes]byte{[markBytes]byte(e.Data), [markBytes]byte(e.Data[len(e.Data)-markBytes:])}
}

// search returns an error if a file of the store has a removed entry. It reports whether one has
// any other entry.
func (l *ledger) search(b *bench) (hasLive bool, _ error) {
	removed := maps.Clone(l.marks)
	for _, g := range l.model {
		for _, e := range g.entries {
			for _, mark := range marksOf(e) {
				delete(removed, mark)
			}
		}
	}
	disk, paths, err := b.files()
	for _, path := range paths {
		content, failure := vfs.ReadFile(disk, path, math.MaxInt)
		if !errors.Is(failure, fs.ErrNotExist) { // the store may have just removed it
			err = errors.Join(err, failure)
		}
		// Files may be large and mostly empty. The few marks that begin with a zero are missed.
		for ; len(content) >= markBytes; content = bytes.TrimLeft(content[1:], "\x00") {
			mark := [markBytes]byte(content)
			if _, ok := l.marks[mark]; ok && removed[mark] != "" {
				return false, fmt.Errorf("after Erase, %s still has the removed %s", filepath.Base(path),
					removed[mark])
			} else if ok {
				hasLive = true
			}
		}
	}
	return hasLive, err
}

// files returns the disk of the store and its files: on the host, also those in subdirectories.
func (b *bench) files() (_ vfs.FS, paths []string, err error) {
	if b.disk != nil {
		names, err := b.disk.List(b.dir)
		for _, name := range names {
			paths = append(paths, filepath.Join(b.dir, name))
		}
		return b.disk, paths, err
	}
	err = filepath.WalkDir(b.dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			paths = append(paths, path)
		}
		if os.IsNotExist(err) {
			return nil
		}
		return err
	})
	return vfs.OS(), paths, err
}

// secrets returns an update with n entries from lo on. Their Data is unique and cannot be
// compressed, and some take several pages.
func secrets(g core.GroupID, term core.Term, lo core.Index, n int) core.Update {
	u := core.Update{Group: g, Entries: entries(term, lo, lo+core.Index(n))}
	for i := range u.Entries {
		e := &u.Entries[i]
		e.Data = make([]byte, 200)
		if e.Index%16 == 0 {
			e.Data = make([]byte, 9000)
		}
		seed := [32]byte{byte(g), byte(term), byte(e.Index), byte(e.Index >> 8)}
		_, _ = rand.NewChaCha8(seed).Read(e.Data) // it never fails
	}
	return u
}

// eraseRounds returns the updates that checkErase writes before each Erase. They remove entries in
// each way, and so many that files are reused.
func eraseRounds() (rounds [][]core.Update) {
	// Groups 2 and 3 are idle among the entries of a busy one.
	updates := []core.Update{begin(1), begin(2), secrets(2, 1, 1, 5), begin(3), secrets(3, 1, 1, 5)}
	last := core.Index(0)
	for round := range 4 {
		for range 1 + round {
			for range roundBatches {
				updates = append(updates, secrets(1, 1, last+1, batchEntries))
				last += batchEntries
			}
			to := core.Position{Term: 1, Index: last - keptEntries}
			updates = append(updates, core.Update{Group: 1, Snapshot: meta(to, 3), Compact: to.Index})
		}
		rounds, updates = append(rounds, updates), nil
	}
	return append(rounds,
		[]core.Update{secrets(2, 2, 3, 1)},
		[]core.Update{{Group: 3, Install: meta(core.Position{Term: 2, Index: 9}, 3)}},
		[]core.Update{dropped(2)})
}

// checkErase searches the files on the host's file system after each Erase. Entries are removed
// before and after a restart, and the store is used during every other Erase.
func checkErase(b *bench) error {
	if err := b.erasable(); err != nil {
		return err
	}
	return b.onRealDisk(func(b *bench) error {
		l, isPlain := newLedger(), false
		for n, updates := range eraseRounds() {
			err := b.writeAll(l, updates...)
			if err == nil && n == 2 {
				err = b.keeps(l.model)
			}
			if err == nil {
				err = b.eraseBeside(n%2*20, func() error {
					vote := core.Update{Group: 1, Hard: core.HardState{Term: l.model[1].hard.Term + 1}}
					return cmp.Or(b.holds(l.model), b.writeAll(l, vote))
				})
			}
			if err == nil {
				isPlain, err = l.search(b)
			}
			if err = cmp.Or(err, b.holds(l.model)); err != nil {
				return fmt.Errorf("round %d: %w", n, err)
			}
		}
		if err := cmp.Or(b.writeAll(l, created(4)), b.keeps(l.model)); err != nil {
			return fmt.Errorf("write after Erase: %w", err)
		}
		if err := b.eraseKeeps(l); err != nil {
			return fmt.Errorf("with a large entry, and writes in parallel with Erase: %w", err)
		}
		if !isPlain {
			return notApplicable("no file shows the Data of any entry, so a removed one cannot be found")
		}
		return nil
	})
}

// writeAll writes each update as a batch, and records it.
func (b *bench) writeAll(l *ledger, updates ...core.Update) error {
	for batch := range slices.Chunk(updates, 1) {
		if err := b.store.Write(batch); err != nil {
			return fmt.Errorf("write to group %d: %w", batch[0].Group, err)
		}
		l.record(batch)
	}
	return nil
}

// eraseKeeps checks that Erase loses neither a large entry nor those that are appended meanwhile.
// It restarts the store each time, because one that reads from memory hides a loss, and its next
// Erase may undo it. Timing decides only whether a loss is provoked.
func (b *bench) eraseKeeps(l *ledger) error {
	const live, removed core.GroupID = 5, 6
	large := core.Update{Group: live, Entries: entries(1, 1, 2)}
	large.Entries[0].Data = bytes.Repeat([]byte("large"), largeBytes/len("large"))
	err := b.writeAll(l, begin(live), large)
	for n := core.GroupID(0); n < raceRounds && err == nil; n++ {
		err = b.writeAll(l, created(removed+n), dropped(removed+n)) // so that Erase has work
		if err == nil {
			err = b.eraseBeside(raceWrites, func() error {
				next := l.model[live].last().Index + 1
				return b.writeAll(l, core.Update{Group: live, Entries: entries(1, next, next+1)})
			})
		}
		if err == nil {
			err = b.keeps(l.model)
		}
	}
	return err
}

// eraseBeside erases the store while another goroutine calls use, at most so many times. Its pauses
// grow, so that the calls of a fast store also meet the later steps of Erase.
func (b *bench) eraseBeside(times int, use func() error) error {
	var other sync.WaitGroup
	var failure error
	erased := make(chan struct{})
	other.Go(func() {
		for n := 0; n < times && failure == nil; n++ {
			failure = use()
			select {
			case <-erased:
				return
			case <-time.After(time.Duration(n) * racePause):
			}
		}
	})
	err := b.erase(unpaced)
	close(erased)
	other.Wait()
	return errors.Join(err, failure)
}

// Of the batches of a history, so many are written before Erase, and at most so many between its
// steps. One more follows it.
const batchesBefore, batchesBetween = 20, 2

// checkErasePowerCut cuts the power at every operation of an Erase and of the next Write, and after
// them. Then it makes each of their syncs fail, and cuts the power afterwards.
func checkErasePowerCut(b *bench) error {
	if err := b.erasable(); err != nil {
		return err
	}
	if err := b.crashable(); err != nil {
		return err
	}
	h := newHistory(1)
	for _, cause := range []error{errPower, syscall.EIO} {
		for at, isOver := 1, false; !isOver && at <= maxOps; at++ {
			disk := vfs.NewMemory(uint64(at))
			fault, hook := faultAt(at, cause, disk)
			after, acknowledged, err := b.eraseUntil(fault, hook, disk, h)
			isOver = fault.left() > 0
			if err == nil {
				err = b.survivesErase(after, h, acknowledged, uint64(at))
			}
			if err != nil {
				return fmt.Errorf("in Erase and the next Write: %v: %w", fault, err)
			}
		}
	}
	return nil
}

// eraseUntil erases a store amid a history, as a node would under the fault. It returns the disk,
// with its unsynced changes.
func (b *bench) eraseUntil(fault *countdown, hook func(vfs.Op) error, disk *vfs.Memory, h *history,
) (_ *vfs.Memory, acknowledged int, err error) {
	var isArmed atomic.Bool
	fresh := &bench{Subject: b.Subject, disk: disk, dir: b.dir, hook: func(op vfs.Op) error {
		if !isArmed.Load() {
			return nil
		}
		return hook(op)
	}}
	if err := fresh.open(); err != nil {
		return nil, 0, err
	}
	var failed error // of the last Write
	writeTo := func(end int) {
		for failed == nil && acknowledged < end {
			if failed = fresh.store.Write(h.batches[acknowledged]); failed == nil {
				acknowledged++
			}
		}
	}
	writeTo(batchesBefore)
	isArmed.Store(true)
	err = within(patience, "Erase (is a lock held during pace, which writes?)", func() error {
		return fresh.erase(func(int) error {
			writeTo(min(acknowledged+1, batchesBefore+batchesBetween))
			return failed
		})
	})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, 0, err // Close would wait, too
	}
	if !errors.Is(err, core.ErrSync) && !errors.Is(err, core.ErrPoisoned) {
		writeTo(acknowledged + 1)
	}
	isArmed.Store(false)
	after := disk.Kill()
	fresh.store.Close() // the error is irrelevant: its disk has ended
	if fault.left() > 0 {
		return after, acknowledged, cmp.Or(err, failed)
	}
	return after, acknowledged, nil
}

// within returns the result of do, or os.ErrDeadlineExceeded.
func within(limit time.Duration, what string, do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }() // ends on its own, unless the check fails
	select {
	case err := <-done:
		return err
	case <-time.After(limit):
		return fmt.Errorf("%s has not returned after %v: %w", what, limit, os.ErrDeadlineExceeded)
	}
}

// survivesErase cuts the power of a disk in three ways. The store must have a valid state each
// time, and another Erase must clear what the first has left.
func (b *bench) survivesErase(disk *vfs.Memory, h *history, acknowledged int, seed uint64) error {
	after := &bench{Subject: b.Subject, dir: b.dir, store: closed{}}
	defer func() { after.store.Close() }() // in whatever state it is
	for _, cut := range []*vfs.Memory{
		disk.Fork(seed).CrashWith(vfs.Cut{}), disk.Fork(seed).CrashWith(vfs.Cut{Names: 1}), disk.Crash(),
	} {
		if err := after.reopen(cut); err != nil {
			return err
		}
		if _, err := h.allows(after.store, acknowledged); err != nil {
			return err
		}
	}
	l := newLedger()
	for _, batch := range h.batches[:batchesBefore] {
		l.record(batch)
	}
	if err := after.erase(unpaced); err != nil {
		return err
	}
	if _, err := l.search(after); err != nil {
		return err
	}
	_, err := h.allows(after.store, acknowledged)
	return err
}
