// Package problems keeps the lines of a node's log that say why it cannot serve, so that its status
// has them and cluster why can repeat them. A part of the node only has to log:
//
//   - A line at level Error is kept for ten minutes.
//   - A line at level Warn or Error with the attribute "part" says that this part does not work. It
//     is kept until the next line with the same part, which ends the problem if its level is Info.
//
// Of the attributes, only those that name an error or its code are kept, because others may hold
// users' data.
package problems

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// keepTime is how long a line without a part is kept.
	keepTime = 10 * time.Minute
	// maxLines bounds the lines without a part, and likewise those with one.
	maxLines = 8
	// maxTextBytes bounds core.LoggedProblem.Text. The rest is cut off.
	maxTextBytes = 1024
)

// List holds the newest problems. The zero value is empty. Its methods may be called from several
// goroutines.
type List struct {
	mu            sync.Mutex
	parts, events []line // oldest first
}

type line struct {
	core.LoggedProblem
	message string
	at      time.Time
}

// Watch returns a logger that writes to log, and adds its problems to the list at any level of log.
func (l *List) Watch(log *slog.Logger) *slog.Logger {
	return slog.New(handler{next: log.Handler(), list: l})
}

// Status returns core.NodeStatus.Logged.
func (l *List) Status() (list []core.LoggedProblem) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = slices.DeleteFunc(l.events, func(n line) bool { return time.Since(n.at) > keepTime })
	for _, n := range slices.Concat(l.parts, l.events) {
		n.AgoMS = time.Since(n.at).Milliseconds()
		list = append(list, n.LoggedProblem)
	}
	return list
}

// add adds a line in place of an earlier one about the same thing.
func (l *List) add(n line, level slog.Level) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := &l.parts
	if n.Part == "" {
		lines = &l.events
	}
	*lines = slices.DeleteFunc(*lines, func(o line) bool {
		return o.Part == n.Part && o.Machine == n.Machine &&
			(n.Part != "" || o.message == n.message && o.Peer == n.Peer)
	})
	if level >= slog.LevelWarn {
		*lines = append((*lines)[max(len(*lines)+1-maxLines, 0):], n)
	}
}

// handler passes records on, and adds those that are problems to a list.
type handler struct {
	next  slog.Handler
	list  *List
	attrs []slog.Attr
}

// Enabled implements slog.Handler.
func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.next.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.next.WithAttrs(attrs), h.list, slices.Concat(h.attrs, attrs)}
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.next.WithGroup(name), h.list, h.attrs}
}

// Handle implements slog.Handler.
func (h handler) Handle(ctx context.Context, r slog.Record) error {
	isProblem := r.Level >= slog.LevelError
	for a := range r.Attrs {
		isProblem = isProblem || a.Key == "part"
	}
	if isProblem {
		h.list.add(h.lineOf(r), r.Level)
	}
	if !h.next.Enabled(ctx, r.Level) {
		return nil
	}
	return h.next.Handle(ctx, r)
}

func (h handler) lineOf(r slog.Record) line {
	n := line{message: r.Message, at: time.Now()}
	n.Text, n.Warning = r.Message, r.Level < slog.LevelError
	for _, a := range slices.AppendSeq(slices.Clone(h.attrs), r.Attrs) {
		switch a.Key {
		case "err", "error", "cause":
			n.Text += ": " + a.Value.String()
		case "part":
			n.Part = a.Value.String()
		case core.ProblemCodeKey:
			n.Code = a.Value.String()
		case "machine":
			n.Machine = a.Value.String()
		case "peer", "to":
			n.Peer = nodeOf(a.Value)
		}
	}
	n.Text = strings.Clone(strings.ToValidUTF8(n.Text[:min(len(n.Text), maxTextBytes)], "?"))
	return n
}

// nodeOf returns the id in the value of an attribute, or zero.
func nodeOf(v slog.Value) core.NodeID {
	if v.Kind() == slog.KindUint64 {
		return core.NodeID(v.Uint64())
	}
	id, _ := v.Any().(core.NodeID)
	return id
}
