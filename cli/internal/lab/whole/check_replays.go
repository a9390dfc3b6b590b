package whole

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

// replayAlarm begins the message of a node whose replay differs from its earlier run.
const replayAlarm = "this machine is not served: its replay"

// replayAlarms is a log handler that collects the records with replayAlarm.
type replayAlarms struct {
	mu   sync.Mutex
	list []string
}

// Enabled implements slog.Handler.
func (*replayAlarms) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelError }

// WithAttrs implements slog.Handler. The record itself names the node.
func (a *replayAlarms) WithAttrs([]slog.Attr) slog.Handler { return a }

// WithGroup implements slog.Handler.
func (a *replayAlarms) WithGroup(string) slog.Handler { return a }

// Handle implements slog.Handler.
func (a *replayAlarms) Handle(_ context.Context, r slog.Record) error {
	if !strings.HasPrefix(r.Message, replayAlarm) {
		return nil
	}
	var attributes []slog.Attr
	for attribute := range r.Attrs {
		attributes = append(attributes, attribute)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.list = append(a.list, fmt.Sprint(attributes))
	return nil
}

// beside returns a handler that also passes the records to log, which may be nil.
func (a *replayAlarms) beside(log slog.Handler) slog.Handler {
	if log == nil {
		return a
	}
	return slog.NewMultiHandler(a, log)
}

// ReplayJudge returns the judge of the comparison of replays.
func (w *World) ReplayJudge() *rules.Judge {
	return w.Judge("replays", "A node refuses to serve a machine whose replay gives another state "+
		"than its earlier run, and says why. No restart with the same program has that effect.")
}

// TakeReplayAlarms returns the differing replays that nodes have logged since the last call. A part
// that changes the program takes those that it has caused.
func (w *World) TakeReplayAlarms() (list []string) {
	w.alarms.mu.Lock()
	defer w.alarms.mu.Unlock()
	list, w.alarms.list = w.alarms.list, nil
	return list
}

// CheckReplays demands that no node has logged a differing replay since TakeReplayAlarms.
func (w *World) CheckReplays() {
	list := w.TakeReplayAlarms()
	w.ReplayJudge().Holds("same programs", list == nil, "replays differ without a cause: %v", list)
}
