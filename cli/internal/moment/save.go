package moment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// Options are the options of Save. The zero value is for a Lua machine, and prints nothing.
type Options struct {
	Machine        string // the plugin
	MachineOptions map[string]string
	Meter          *progress.Meter
	Warnings       io.Writer // gets a line for each span that could not be read
}

// Saved describes the state that Save has written.
type Saved struct {
	Meta      backup.Meta
	Digest    uint64               // as a replica has reported it at that index
	Until     time.Time            // for Moment.Before: the last time at which this was the state
	Proof     core.Index           // where the digest was verified, from the state on; zero: nowhere
	IsLatest  bool                 // the source has no later entry
	Directory *directory.Directory // the other machines, if this is the default one
}

// String returns the index, the time and the digest of the state.
func (s Saved) String() string {
	text := fmt.Sprintf("machine %s after entry %d of %s, digest=%d", cmp.Or(s.Meta.Name,
		core.DefaultMachine), s.Meta.Snapshot.Index, Format(s.Meta.Snapshot.Time), s.Digest)
	if s.Proof != 0 {
		text += fmt.Sprintf("; the replay has the cluster's digest at entry %d", s.Proof)
	}
	return text
}

// Save writes the state at a moment to w as a backup file. It replays the span with the newest base
// that covers the moment, and others if that cannot be read. It writes nothing before it has the
// state. The error for a moment that no readable span covers lists those that are covered. It is
// exit.ErrUsage if all spans were readable.
func Save(ctx context.Context, w io.Writer, spans []Span, m Moment, o Options) (Saved, error) {
	defer o.Meter.Clear()
	r := &replay{ctx: ctx, options: o, moment: m, spans: slices.Clone(spans)}
	slices.SortStableFunc(r.spans, func(a, b Span) int {
		return cmp.Compare(b.Meta.Snapshot.Index, a.Meta.Snapshot.Index)
	})
	if m.IsLatest { // never an earlier state in its place
		r.moment = Moment{Before: 1}
		for _, s := range spans {
			r.moment.Before = max(r.moment.Before, s.Last+1)
		}
	}
	for i := range r.spans {
		if s := &r.spans[i]; s.covers(r.moment) && r.avoidsDamage(s) {
			if saved, isDone, err := r.try(w, s); isDone {
				return saved, err
			}
		}
	}
	if r.failure == nil {
		return Saved{}, exit.Usagef("%v is not covered; covered is %s", m, Covered(r.spans))
	}
	if f, ok := errors.AsType[*core.Failure](r.failure); ok { // only its message would be printed
		r.failure = errors.New(f.Message)
	}
	return Saved{}, Unreplayable(m, r.failure, r.spans)
}

// replay is a run of Save.
type replay struct {
	ctx     context.Context
	options Options
	moment  Moment
	spans   []Span // newest first; they lose what could not be read

	unread  []core.Index // entries that some span has failed to read
	failure error        // the first
}

// avoidsDamage reports whether a span can read the entries that others could not. Spans share
// files, and each would otherwise be replayed up to the same damage.
func (r *replay) avoidsDamage(s *Span) bool {
	for _, i := range r.unread {
		if i <= s.Meta.Snapshot.Index || i > s.Last {
			continue
		}
		if _, err := s.Entries(nil, i, i+1); err != nil {
			s.endBefore(i)
		}
	}
	return s.covers(r.moment)
}

// try replays a span, and writes the state. isDone is false if another span may succeed.
func (r *replay) try(w io.Writer, s *Span) (_ Saved, isDone bool, _ error) {
	o := r.options
	p, err := NewPlayer(cmp.Or(o.Machine, defaults.Machine), o.MachineOptions,
		max(s.Meta.Group, core.DefaultGroup))
	if err != nil {
		return Saved{}, true, err
	}
	defer p.Close() // nothing of it lasts
	if err := p.Begin(s.Meta.Snapshot, r.metered(s)); err != nil {
		s.Last = 0 // it covers nothing
		return Saved{}, r.isFinal(err), err
	}
	last := s.Last
	if r.moment.Before != 0 {
		last = r.moment.Before - 1
	}
	o.Meter.Step("replaying", int64(last-p.At.Index), progress.Entries)
	for e, err := range core.EachEntry(p.At.Index+1, last+1, s.Entries) {
		if err != nil {
			r.unread = append(r.unread, p.At.Index+1)
			s.Last, s.Until = p.At.Index, p.At.Time
			return Saved{}, r.isFinal(err), err
		}
		if r.moment.Before == 0 && e.Time > r.moment.At.UnixNano() {
			break
		}
		if err := cmp.Or(p.Play(e), r.ctx.Err()); err != nil {
			return Saved{}, true, err
		}
		o.Meter.Add(1)
	}
	saved := Saved{Meta: p.Describe(s.Meta), Digest: p.Digest(), Directory: p.Directory()}
	saved.Until = time.Unix(0, s.Until)
	if r.moment.Before != 0 && last < s.Last {
		saved.Until = time.Unix(0, max(s.timeOf(last+1, 0)-1, p.At.Time))
	}
	saved.Meta.Taken = min(p.At.Time, time.Now().UnixNano())
	saved.IsLatest = !slices.ContainsFunc(r.spans, func(s Span) bool { return s.Last > p.At.Index })
	if err = p.WriteBackup(w, saved.Meta); err == nil {
		saved.Proof, err = r.prove(p, s)
	}
	return saved, true, err
}

// metered returns Span.Body, with a step of the meter.
func (r *replay) metered(s *Span) func() (io.ReadCloser, error) {
	if s.Body == nil {
		return nil
	}
	return func() (io.ReadCloser, error) {
		r.options.Meter.Step("loading a snapshot", s.Meta.Snapshot.Size, progress.Bytes)
		body, err := s.Body()
		return struct {
			io.Reader
			io.Closer
		}{io.TeeReader(body, r.options.Meter), body}, err
	}
}

// isFinal notes an error of a span, and reports whether every other span would have it too.
func (r *replay) isFinal(err error) bool {
	if r.ctx.Err() != nil || core.IsDenied(err) {
		return true
	}
	r.failure = cmp.Or(r.failure, err)
	if w := r.options.Warnings; w != nil {
		r.options.Meter.Clear()
		quote.Fprintf(w, "warning: %v; looking for another copy\n", err)
	}
	return false
}
