package persisttest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

var crashRules = []rule{
	{"Reopen", "A store that is opened after Close has all that was written.", checkReopen},
	{"PowerCut", "Write makes the batch durable. After a crash each Update is either complete " +
		"or absent, and none is present without those before it.", checkPowerCut},
	{"PowerCutAfterWrite", "When Write returns nil, everything is synced.",
		checkPowerCutAfterWrite},
	{"KillThenPowerCut", "When Write returns nil, everything is synced.", checkKillThenPowerCut},
	{"Poisoned", "After any error except ErrInvalidUpdate and ErrFull the store is unusable: " +
		"it is unknown how much of the batch was written, and every further Write returns " +
		"ErrPoisoned until the store is opened again.", checkPoisoned},
}

const (
	crashBatches = 25 // random batches of a history with crashes
	crashSeeds   = 3  // histories
	maxOps       = 10_000
)

var errPower = errors.New("the power is cut")

func checkReopen(b *bench) error {
	if b.Volatile {
		return errVolatile
	}
	m, err := tenEntries(b)
	if err != nil {
		return err
	}
	for range 3 {
		if err := b.restart(); err != nil {
			return err
		}
		if err := b.holds(m); err != nil {
			return err
		}
	}
	return b.follow(m, core.Update{Group: 1, Entries: entries(3, 11, 13)})
}

// history is a sequence of batches with the state after each update.
type history struct {
	batches [][]core.Update
	states  []string // states[n]: after n updates
	counts  []int    // counts[n]: updates in the first n batches
}

func newHistory(seed uint64) *history {
	w, m := newWorkload(seed), model{}
	h := &history{states: []string{m.describe()}, counts: []int{0}}
	for range crashBatches {
		h.batches = append(h.batches, w.batch())
	}
	// A store may treat a batch differently if it has nothing but a vote or a commit index.
	const voter = workloadGroups + 1
	first, steps := begin(voter), election(voter, 1, 0)
	first.Entries, first.Hard = entries(1, 1, 2), steps[0].Hard
	h.batches = append(h.batches, []core.Update{first}, steps[1:2], steps[2:])
	for _, batch := range h.batches {
		for _, u := range batch {
			m.apply(u)
			h.states = append(h.states, m.describe())
		}
		h.counts = append(h.counts, h.counts[len(h.counts)-1]+len(batch))
	}
	return h
}

// allows checks the state of a store after a crash, given the number of acknowledged batches. It
// returns the number of updates that the store has.
func (h *history) allows(s core.Store, acknowledged int) (updates int, err error) {
	got, err := describe(s)
	if err != nil {
		return 0, err
	}
	lo, hi := h.counts[acknowledged], h.counts[min(acknowledged+1, len(h.batches))]
	if n := slices.Index(h.states[lo:hi+1], got); n >= 0 {
		return lo + n, nil
	}
	loss := "a state that never existed"
	if n := slices.Index(h.states, got); n >= 0 {
		loss = fmt.Sprintf("the state after update %d", n)
	}
	return 0, fmt.Errorf("%d batches (%d updates) were acknowledged; the store holds %s; %s",
		acknowledged, lo, loss, difference(got, h.states[lo]))
}

// play writes the history until a Write fails, and returns the number of acknowledged batches.
func (h *history) play(s core.Store) (acknowledged int, err error) {
	for n, batch := range h.batches {
		if err := s.Write(batch); err != nil {
			return n, err
		}
	}
	return len(h.batches), nil
}

// resume writes the rest of the history to a store that has the first updates, and checks the
// result.
func (h *history) resume(b *bench, updates int) error {
	for n, batch := range h.batches {
		if skip := updates - h.counts[n]; skip < len(batch) {
			if err := b.write(batch[max(skip, 0):]...); err != nil {
				return err
			}
		}
	}
	if err := b.restart(); err != nil {
		return err
	}
	_, err := h.allows(b.store, len(h.batches))
	return err
}

// onFreshDisk runs a check on a new disk with a hook.
func (b *bench) onFreshDisk(seed uint64, hook func(vfs.Op) error, check func(*bench) error) error {
	fresh := &bench{Subject: b.Subject, disk: vfs.NewMemory(seed), hook: hook, dir: b.dir}
	err := fresh.open()
	if err == nil {
		err = check(fresh)
		fresh.store.Close() // in whatever state it is
	}
	return err
}

// crashable returns ErrNotApplicable for a store that is volatile, or does not write its log to the
// given file system. It may use that for its directory or its lock.
func (b *bench) crashable() error {
	if b.Volatile {
		return errVolatile
	}
	dir, err := os.MkdirTemp(b.dir, "probe-")
	if err != nil {
		return err
	}
	var writes atomic.Int64
	probe := &bench{Subject: b.Subject, disk: vfs.NewMemory(1), dir: dir, hook: func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite {
			writes.Add(1)
		}
		return nil
	}}
	if err := probe.open(); err != nil {
		return err
	}
	writes.Store(0)
	err = errors.Join(probe.write(begin(1)), probe.store.Close())
	if err == nil && writes.Load() == 0 {
		err = errOwnFiles
	}
	return err
}

// operations counts the operations of a history that change the disk, including those of Open and
// Close.
func (b *bench) operations(h *history) (int, error) {
	counter := &countdown{}
	err := b.onFreshDisk(1, counter.hook, func(b *bench) error {
		_, err := h.play(b.store)
		return errors.Join(err, b.store.Close())
	})
	return min(-counter.left(), maxOps), err
}

// everyOperation runs check for each operation of some histories that changes the disk. at is the
// number of the operation.
func (b *bench) everyOperation(check func(h *history, seed uint64, at int) error) error {
	if err := b.crashable(); err != nil {
		return err
	}
	for seed := range uint64(crashSeeds) {
		h := newHistory(seed)
		count, err := b.operations(h)
		if err != nil {
			return err
		}
		for at := 1; at <= count; at++ {
			if err := check(h, seed<<32|uint64(at), at); err != nil {
				return fmt.Errorf("history %d, operation %d of %d: %w", seed, at, count, err)
			}
		}
	}
	return nil
}

// countdown makes operation number at fail and records it. If more is set, all later ones fail,
// too.
type countdown struct {
	more  bool
	fault error

	mu  sync.Mutex
	at  int
	hit vfs.Op
}

func (c *countdown) hook(op vfs.Op) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !op.Kind.Changes() {
		if c.at <= 0 && c.more {
			return c.fault
		}
		return nil
	}
	c.at--
	if c.at == 0 {
		c.hit = op
	}
	if c.at == 0 || c.at < 0 && c.more {
		return c.fault
	}
	return nil
}

// left returns the number of operations up to the one that fails.
func (c *countdown) left() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

// failedOp returns the operation that failed.
func (c *countdown) failedOp() vfs.Op {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hit
}

// String describes the fault and the power cut that ends a run.
func (c *countdown) String() string {
	switch {
	case c.left() > 0:
		return "power cut at the end"
	case c.fault == errPower:
		return fmt.Sprintf("power cut before %v", c.failedOp())
	}
	return fmt.Sprintf("%v of %v, and a later power cut", c.fault, c.failedOp())
}

// faultAt returns a countdown with its hook: to an operation for errPower, else to a sync.
func faultAt(at int, cause error, disk *vfs.Memory) (*countdown, func(vfs.Op) error) {
	c := &countdown{at: at, fault: cause, more: cause == errPower}
	if c.more {
		return c, c.hook
	}
	return c, func(op vfs.Op) error {
		if !isSync(op) {
			return nil
		}
		return losing(disk, op, c.hook(op))
	}
}

// checkPowerCut cuts the power before every operation of a history, including those of Open.
func checkPowerCut(b *bench) error {
	return b.everyOperation(func(h *history, seed uint64, at int) error {
		cut := &countdown{at: at, more: true, fault: errPower}
		fresh := &bench{Subject: b.Subject, disk: vfs.NewMemory(seed), hook: cut.hook, dir: b.dir}
		acknowledged := 0
		if err := fresh.open(); err == nil {
			acknowledged, _ = h.play(fresh.store)
			fresh.store.Close() // the power cut may hit it
			if cut.left() > 0 && !b.Background {
				return fmt.Errorf("operation %d did not occur: the store is not deterministic", at)
			}
		}
		return fresh.survives(h, acknowledged, cut)
	})
}

// survives cuts the power, and checks that the store has a valid state and accepts writes.
func (b *bench) survives(h *history, acknowledged int, fault *countdown) error {
	if b.store == nil {
		b.store = closed{}
	}
	if err := b.reopen(b.disk.Crash()); err != nil {
		return fmt.Errorf("%v: %w", fault, err)
	}
	defer func() { b.store.Close() }()
	updates, err := h.allows(b.store, acknowledged)
	if err == nil {
		err = h.resume(b, updates)
	}
	if err != nil {
		return fmt.Errorf("%v: %w", fault, err)
	}
	return nil
}

// closed stands for a store that could not be opened.
type closed struct{ core.Store }

func (closed) Close() error { return core.ErrClosed }

// checkPowerCutAfterWrite loses all unsynced changes after each Write.
func checkPowerCutAfterWrite(b *bench) error {
	if err := b.crashable(); errors.Is(err, errOwnFiles) {
		return b.insist(checkRealSyncs)
	} else if err != nil {
		return err
	}
	h := newHistory(1)
	for length := range len(h.batches) + 1 {
		err := b.onFreshDisk(uint64(length), nil, func(b *bench) error {
			for _, batch := range h.batches[:length] {
				if err := b.write(batch...); err != nil {
					return err
				}
			}
			if err := b.reopen(b.disk.CrashWith(vfs.Cut{})); err != nil {
				return err
			}
			updates, err := h.allows(b.store, length)
			if err == nil && updates != h.counts[length] {
				err = fmt.Errorf("got %d updates, want %d", updates, h.counts[length])
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("power cut after batch %d: %w", length, err)
		}
	}
	return nil
}

// checkKillThenPowerCut kills the process at every operation, reopens the store with the unsynced
// changes that are still visible, and then cuts the power: the state that Open has found must be
// durable.
func checkKillThenPowerCut(b *bench) error {
	return b.everyOperation(func(h *history, seed uint64, at int) error {
		kill := &countdown{at: at, more: true, fault: errPower}
		return b.onFreshDiskOr(seed, kill.hook, func(b *bench) error {
			acknowledged, _ := h.play(b.store)
			if err := b.reopen(b.disk.Kill()); err != nil {
				return fmt.Errorf("killed before %v: %w", kill.failedOp(), err)
			}
			shown, err := h.allows(b.store, acknowledged)
			if err != nil {
				return fmt.Errorf("killed before %v: %w", kill.failedOp(), err)
			}
			if err := b.reopen(b.disk.CrashWith(vfs.Cut{})); err != nil {
				return fmt.Errorf("killed before %v, then power cut: %w", kill.failedOp(), err)
			}
			if kept, err := h.allows(b.store, acknowledged); err != nil || kept != shown {
				return mismatch(err, "killed before %v, then power cut: got %d updates, want %d",
					kill.failedOp(), kept, shown)
			}
			return nil
		})
	})
}

// onFreshDiskOr is onFreshDisk, but returns nil if the hook has prevented Open.
func (b *bench) onFreshDiskOr(seed uint64, hook func(vfs.Op) error, check func(*bench) error,
) error {
	err := b.onFreshDisk(seed, hook, check)
	if errors.Is(err, errPower) {
		return nil
	}
	return err
}

// checkPoisoned makes every operation fail once, without effect, or for some writes halfway. After
// an error the store must be poisoned, and it must not pass over a failed sync.
func checkPoisoned(b *bench) error {
	if errors.Is(b.crashable(), errOwnFiles) {
		return checkRealErrors(b)
	}
	faults := []error{syscall.EIO, syscall.ENOSPC, &vfs.Short{Bytes: 40, Err: syscall.EIO}}
	return b.everyOperation(func(h *history, seed uint64, at int) error {
		fault, disk := &countdown{at: at, fault: faults[at%len(faults)]}, vfs.NewMemory(seed)
		var isSyncOfWrite atomic.Bool
		fresh := &bench{Subject: b.Subject, disk: disk, dir: b.dir, hook: func(op vfs.Op) error {
			err := losing(disk, op, fault.hook(op))
			if err != nil && isSync(op) && isPlaying() {
				isSyncOfWrite.Store(true)
			}
			return err
		}}
		acknowledged := 0
		if err := fresh.open(); err == nil {
			if acknowledged, err = h.play(fresh.store); err != nil {
				err = poisoned(fresh.store, err, h)
			} else if isSyncOfWrite.Load() && fresh.store.Write([]core.Update{begin(1000)}) == nil {
				// A sync for work after the batch, such as making the next file, may fail the next Write.
				err = errors.New("a Write returned nil although its sync had failed, and so did the next")
			}
			if err != nil {
				return fmt.Errorf("%v of %v: %w", fault.fault, fault.failedOp(), err)
			}
		}
		return fresh.survives(h, acknowledged, fault)
	})
}

func isSync(op vfs.Op) bool { return op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir }

// losing returns the fault of an operation. If that is a sync, the disk loses the unsynced changes
// as on Linux, where no later sync writes them.
func losing(disk *vfs.Memory, op vfs.Op, fault error) error {
	if fault != nil && isSync(op) {
		_ = disk.FailSync(op.Path) // a file that was removed has nothing to lose
	}
	return fault
}

// isPlaying reports whether the caller runs inside a Write of history.play. A sync of another
// goroutine may be background work, which can begin again; it is judged only by what is lost.
func isPlaying() bool { return bytes.Contains(debug.Stack(), []byte(".(*history).play(")) }

// poisoned checks that a store refuses writes after this error, unless it is core.ErrFull, which
// leaves the store unchanged.
func poisoned(s core.Store, after error, h *history) error {
	if errors.Is(after, core.ErrFull) {
		return nil
	}
	return errors.Join(
		want("write after a failed write", s.Write(h.batches[0]), core.ErrPoisoned),
		want("another one", s.Write([]core.Update{begin(1000)}), core.ErrPoisoned))
}
