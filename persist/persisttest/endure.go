package persisttest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxLifeOps bounds the operations on the disk between two crashes.
const maxLifeOps = 120

// Endure runs a store through a series of crashes on one disk: power cuts, kills, failed operations
// and clean Closes, each at a random operation, including those of Open. After each, it checks that
// the store has all acknowledged updates, and at most one more batch. Runs with the same seed are
// equal. The store must be deterministic and do all I/O on the given file system.
func Endure(s Subject, seed uint64, crashes int) error {
	rng := rand.New(rand.NewPCG(seed, 1))
	l := &life{
		bench: &bench{Subject: s, disk: vfs.NewMemory(seed), dir: "endure"},
		work:  newWorkload(seed), rng: rng,
	}
	for n := range crashes {
		if err := l.run(); err != nil {
			return fmt.Errorf("seed %d, life %d: %w", seed, n, err)
		}
	}
	return nil
}

type life struct {
	*bench
	work *workload
	rng  *rand.Rand
	// The valid states of the store: the acknowledged one, and those after each update of the
	// unacknowledged batch.
	may []model
}

// run opens the store, checks it, and writes to it until the fault.
func (l *life) run() error {
	faults := [...]error{errPower, errPower, syscall.EIO, &vfs.Short{Bytes: 50, Err: syscall.ENOSPC}}
	end := &countdown{at: 1 + l.rng.IntN(maxLifeOps), fault: faults[l.rng.IntN(len(faults))]}
	end.more = errors.Is(end.fault, errPower)
	if l.may == nil {
		l.may = []model{{}}
	}
	l.hook, l.store = end.hook, closed{}
	if err := l.open(); err == nil {
		if err := l.identify(end); err != nil {
			return fmt.Errorf("until %v of %v: %w", end.fault, end.failedOp(), err)
		}
		l.writeUntil(end)
	} else if end.left() > 0 {
		return err
	}
	l.crash()
	return nil
}

// identify determines which of the valid states the store has.
func (l *life) identify(end *countdown) error {
	got, err := describe(l.store)
	if end.left() <= 0 && end.more {
		return nil // the power is off
	}
	if err != nil {
		return err
	}
	for _, m := range l.may {
		if m.describe() == got {
			l.work.m, l.may = m, []model{m}
			return nil
		}
	}
	return fmt.Errorf("the store holds neither what was acknowledged, nor that with some of the %d "+
		"updates that were being written; %s", len(l.may)-1, difference(got, l.may[0].describe()))
}

// writeUntil writes batches until one fails, or a limited number of them.
func (l *life) writeUntil(end *countdown) {
	for range maxLifeOps / 2 {
		if end.left() <= 0 && end.more {
			return
		}
		before := l.work.m.clone()
		batch := l.work.batch()
		if err := l.store.Write(batch); err != nil {
			l.may = []model{before}
			for _, u := range batch {
				before = before.clone()
				before.apply(u)
				l.may = append(l.may, before)
			}
			return
		}
		l.may = []model{l.work.m}
	}
}

// crash ends the process by a random kind of crash.
func (l *life) crash() {
	if l.rng.IntN(4) == 0 {
		l.store.Close() // may fail
	}
	if l.rng.IntN(3) == 0 {
		l.disk = l.disk.Kill()
	} else {
		l.disk = l.disk.Crash()
	}
	l.store.Close() // fails, but ends the goroutines of the store
}

func (m model) clone() model {
	c := model{}
	for id, g := range m {
		copied := *g
		copied.entries = slices.Clone(g.entries)
		c[id] = &copied
	}
	return c
}
