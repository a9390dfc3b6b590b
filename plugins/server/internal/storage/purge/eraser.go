// Package purge removes deleted data from the files of a node: an Eraser clears the store of the
// entries that were compacted, and a Purger carries out tidelock log purge.
//
// When entries are compacted is decided in core/engine (aging.go), and persist/retained expires the
// older snapshots.
package purge

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// lookEvery is the time between two looks at the store's removals.
	lookEvery = 500 * time.Millisecond
	// bytesPerSecond bounds what an erasure reads and writes, so that commands find the disk free.
	bytesPerSecond = 64 << 20
	// minRest is the shortest pause of an erasure.
	minRest = 4 * time.Millisecond
)

// EraserConfig has what an Eraser needs. All fields are required.
type EraserConfig struct {
	Log   *slog.Logger
	Store core.Store
	// Removals counts the writes that have removed entries from the store.
	Removals func() uint64
	// Period returns engine.Engine.Period.
	Period func() time.Duration
	// Unerasable returns why a store that is no core.ErasingStore keeps removed entries, or nil.
	Unerasable func() error
	// End stops the node.
	End func(error)
}

// Eraser erases a store half a period after entries were removed from it, and after each start,
// which cannot know what the last run has left. Its methods may be called from several goroutines.
type Eraser struct {
	config EraserConfig
	begun  atomic.Uint64 // counts the erasures
	clean  atomic.Uint64 // 1 + Removals before the last erasure that has succeeded; zero: none has

	turn chan struct{} // has an element during an erasure, and guards done
	done uint64        // begun, as the last erasure that has succeeded has set it
}

// NewEraser returns an Eraser.
func NewEraser(c EraserConfig) *Eraser { return &Eraser{config: c, turn: make(chan struct{}, 1)} }

// Run erases the store whenever that is due, until ctx ends.
func (e *Eraser) Run(ctx context.Context) {
	if _, ok := core.As[core.ErasingStore](e.config.Store); !ok {
		return
	}
	var waited, period time.Duration
	var logged string
	for looks := time.Tick(lookEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-looks:
		}
		if e.clean.Load() == 1+e.config.Removals() {
			waited, period = 0, 0
			continue
		}
		// The longest period counts. That of a busy log is short just after each snapshot.
		waited, period = waited+lookEvery, max(period, e.config.Period())
		if waited < period/2 {
			continue
		}
		waited, period = 0, 0
		if err := e.Erase(ctx); err != nil && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			e.config.Log.Warn("deleted data stays in the files of the log for now", "err", err)
		}
	}
}

// Erase returns nil once the store's files have no entry that was removed before the call. Calls
// that wait at the same time share one erasure.
func (e *Eraser) Erase(ctx context.Context) error {
	store, ok := core.As[core.ErasingStore](e.config.Store)
	if !ok {
		return e.config.Unerasable()
	}
	before := e.begun.Load()
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if e.done > before {
		return nil
	}
	number, removals := e.begun.Add(1), e.config.Removals()
	err := store.Erase(pacer(ctx))
	if errors.Is(err, core.ErrSync) || errors.Is(err, core.ErrPoisoned) {
		e.config.End(err)
	}
	if err == nil {
		e.done = number
		e.clean.Store(1 + removals)
	}
	return err
}

// pacer returns a function that keeps an erasure to bytesPerSecond, and fails once ctx has ended.
func pacer(ctx context.Context) func(bytes int) error {
	var owed time.Duration
	return func(bytes int) error {
		if owed += time.Duration(bytes) * time.Second / bytesPerSecond; owed >= minRest {
			_ = sleep.For(ctx, owed)
			owed = 0
		}
		return ctx.Err()
	}
}
