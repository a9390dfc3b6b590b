package faults

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
)

// What a node logs during a repair, in this order.
const (
	logFound    = "a replica is damaged, and stays closed"
	logDeleting = "deleting a damaged replica: a majority has the data"
	logDeleted  = "a damaged replica is deleted, and will be fetched again"
	logCreating = "creating a replica"
)

// replica identifies a replica of a named machine.
type replica struct {
	machine string
	node    core.NodeID
}

// repairLog collects what nodes log about replicas. It can hold a node at a message, so that a
// crash falls between two steps that take no time.
type repairLog struct {
	mu      sync.Mutex
	logged  map[string][]replica // by message
	holdAt  string               // empty: nowhere
	held    core.NodeID          // zero: none yet
	release chan struct{}
}

func (l *repairLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logged = map[string][]replica{}
}

// replicas returns those for which a message was logged since reset.
func (l *repairLog) replicas(message string) []replica {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.logged[message])
}

// hold blocks the first goroutine that logs a message, until release is called.
func (l *repairLog) hold(message string) (release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holdAt, l.held, l.release = message, 0, make(chan struct{})
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.holdAt = ""
		close(l.release)
	})
}

// heldNode returns the node that hold has blocked, or zero.
func (l *repairLog) heldNode() core.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held
}

func (l *repairLog) add(message string, r replica) {
	l.mu.Lock()
	if !slices.Contains(l.logged[message], r) {
		l.logged[message] = append(l.logged[message], r)
	}
	isHeld, release := message == l.holdAt, l.release
	if isHeld {
		l.holdAt, l.held = "", r.node
	}
	l.mu.Unlock()
	if isHeld {
		<-release
	}
}

// repairHandler is the slog.Handler of one node for a repairLog.
type repairHandler struct {
	log   *repairLog
	about replica
}

// Enabled implements slog.Handler.
func (repairHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

// Handle implements slog.Handler.
func (h repairHandler) Handle(_ context.Context, r slog.Record) error {
	if h = h.with(slices.Collect(r.Attrs)); h.about.machine != "" {
		h.log.add(r.Message, h.about)
	}
	return nil
}

// WithAttrs implements slog.Handler.
func (h repairHandler) WithAttrs(attributes []slog.Attr) slog.Handler { return h.with(attributes) }

// WithGroup implements slog.Handler.
func (h repairHandler) WithGroup(string) slog.Handler { return h }

func (h repairHandler) with(attributes []slog.Attr) repairHandler {
	for _, a := range attributes {
		if a.Key == "machine" {
			h.about.machine = a.Value.String()
		}
	}
	return h
}
