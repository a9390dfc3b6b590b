package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// The ledger has so many writers, each of which pauses after a write.
const (
	writers     = 4
	writerPause = 20 * time.Millisecond
)

// ledger counts the acknowledged writes to each machine. Its methods may overlap, except start and
// stop.
type ledger struct {
	client   *tidelock.Client
	accounts []account

	cancel  context.CancelFunc // nil: the writers do not run
	writers sync.WaitGroup
	errs    [writers]error
}

// account is the count of a machine. Writes to one machine do not overlap.
type account struct {
	writing sync.Mutex
	count   atomic.Int64
}

func newLedger(c *tidelock.Client, machines int) *ledger {
	return &ledger{client: c, accounts: make([]account, machines)}
}

// write adds one to the counter of a machine. It fails if a write was lost or applied twice.
func (l *ledger) write(ctx context.Context, machine int) error {
	a := &l.accounts[machine]
	a.writing.Lock()
	defer a.writing.Unlock()
	got, err := tidelock.Call[int64](ctx, l.client.On(nameOf(machine)), "add")
	if want := a.count.Add(1); err == nil && got != want {
		err = fmt.Errorf("got the count %d, want %d", got, want)
	}
	if err != nil {
		return fmt.Errorf("ledger: %s: %w", nameOf(machine), err)
	}
	return nil
}

// start starts the writers, which write to all machines in turn.
func (l *ledger) start(ctx context.Context) {
	running, cancel := context.WithCancel(ctx)
	l.cancel = cancel
	for w := range writers {
		l.writers.Go(func() { // ended by stop, which lets the last write finish
			for i := w; l.errs[w] == nil && testcluster.Sleep(running, writerPause); i += writers {
				l.errs[w] = l.write(ctx, i%len(l.accounts))
			}
		})
	}
}

// stop stops the writers, and returns their errors.
func (l *ledger) stop() error {
	if l.cancel == nil {
		return nil
	}
	l.cancel()
	l.cancel = nil
	l.writers.Wait()
	return errors.Join(l.errs[:]...)
}

// counts returns the count of each machine.
func (l *ledger) counts() []int64 {
	counts := make([]int64, len(l.accounts))
	for i := range counts {
		counts[i] = l.accounts[i].count.Load()
	}
	return counts
}

func (l *ledger) close() error { return errors.Join(l.stop(), l.client.Close()) }

// each calls do for the machines below n, so many at a time, and returns the first error.
func each(n, parallel int, do func(machine int) error) error {
	var next atomic.Int64
	var first atomic.Pointer[error]
	var running sync.WaitGroup
	for range parallel {
		running.Go(func() { // ends after the last machine
			for i := int(next.Add(1)) - 1; i < n && first.Load() == nil; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					first.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	running.Wait()
	if err := first.Load(); err != nil {
		return *err
	}
	return nil
}
