package moment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Options are the options of Open and Save. The zero value takes the plugin from the spans, and
// prints nothing.
type Options struct {
	Machine  machineplugin.Choice
	Meter    *progress.Meter
	Warnings io.Writer // gets a line for each unreadable span, and for a missing digest

	// Copies is the number of machines of this size that the caller holds at once. Zero means one.
	Copies int
	// MaySwap limits the memory only by what the process cannot exceed, as a rescue needs.
	MaySwap bool
	// MayBeUnverified makes Verify warn in place of ErrUnverified, and not replay far for a digest.
	MayBeUnverified bool
}

// ErrNotCovered is returned by Open and Save for a moment that no span has.
var ErrNotCovered = errors.New("moment: the moment is not covered")

// ErrTrimmed is returned by a Span for a snapshot or an entry that its node has removed since the
// span was made.
var ErrTrimmed = errors.New("moment: the history was removed while it was read")

// Replay is a machine in the state of a moment, with the entries after it. Close closes the
// machine.
type Replay struct {
	*Player
	replay
	span        *Span // from which the state is
	stopTending func()
	isVerified  bool // Verify was called
	isBroken    bool // Play has failed
}

// Play applies the next entry, and notes for Verify whether the state has the digest of the source.
// It returns ErrMemory if the process is about to outgrow its memory.
func (r *Replay) Play(e *core.Entry) error {
	err := r.play(r.Player, e)
	r.isBroken = r.isBroken || err != nil
	return err
}

// PlayTo passes the entries after the state, up to last, to a function that calls Play.
func (r *Replay) PlayTo(last core.Index, play func(*core.Entry) error) error {
	return r.playEach(r.spans, last, play)
}

func (r *Replay) playEach(spans []Span, last core.Index, play func(*core.Entry) error) error {
	for e, err := range Entries(r.ctx, spans, r.At.Index+1, last) {
		if err == nil {
			err = play(e)
		}
		if err != nil {
			return err
		}
		r.options.Meter.Add(1)
	}
	return nil
}

// Close closes the machine, and frees its state at once: a restore goes on to load it again. If the
// replay was only read, it warns of a digest that has differed on the way.
func (r *Replay) Close() error {
	if err := r.proof.failure(); err != nil && !r.isVerified && r.lua != nil && r.lua.Ready() {
		r.warn("%v", err)
	}
	defer r.stopTending()
	return r.Free()
}

// Time returns the time of the state, which queries see: Moment.At, or that of the last entry.
func (r *Replay) Time() int64 {
	if r.moment.At.IsZero() {
		return r.At.Time
	}
	return max(r.At.Time, r.moment.At.UnixNano())
}

// replay is the search for a state in some spans.
type replay struct {
	ctx     context.Context
	options Options
	moment  Moment
	spans   []Span // newest first; they lose what could not be read

	unread  []core.Index // entries that some span has failed to read
	failure error        // the first

	proof     proof
	memory    *gauge
	hasWarned bool // of the memory
}

// Open computes the state at a moment. It replays the span with the newest base that covers the
// moment, and others if that cannot be read. The error for a moment that no readable span covers
// lists those that are covered. It is exit.ErrUsage if all spans were readable.
//
// It returns ErrMemory for a state that does not fit, if possible before it loads anything. Until
// Close, the process has as little garbage as a node.
func Open(ctx context.Context, spans []Span, m Moment, o Options) (*Replay, error) {
	find := findLimit
	if o.MaySwap {
		find = findHardLimit
	}
	defer o.Meter.Clear()
	stop := garbage.Tend(1)
	r, err := open(ctx, spans, m, o, newGauge(find))
	if err != nil {
		stop()
		return nil, err
	}
	r.stopTending = stop
	if r.lua != nil {
		r.lua.UseClock(r.Time)
	}
	return r, nil
}

func open(ctx context.Context, spans []Span, m Moment, o Options, memory *gauge) (*Replay, error) {
	r := replay{ctx: ctx, options: o, moment: m, spans: withCuts(spans), memory: memory}
	slices.SortStableFunc(r.spans, func(a, b Span) int { return byBase(b, a) })
	if m.IsLatest { // never an earlier state in its place
		r.moment = Moment{Before: Last(spans) + 1}
	}
	for i := range r.spans {
		s := &r.spans[i]
		if !s.covers(r.moment) || !r.avoidsDamage(s) {
			continue
		}
		if err := r.checkNeed(s); err != nil {
			return nil, err
		}
		p, err := r.load(s)
		if err != nil {
			s.Last = 0 // it covers nothing
			if r.isFinal(s, err) {
				return nil, cmp.Or(memory.err, s.outage(), err)
			}
			continue
		}
		isDone, err := r.try(p, s)
		if err == nil {
			r.proof.isOpen = true
			return &Replay{Player: p, replay: r, span: s}, nil
		}
		_ = p.Close() // nothing of it lasts
		if isDone {
			return nil, cmp.Or(memory.err, s.outage(), err)
		}
	}
	for i := range r.spans { // covers and avoidsDamage read entries too
		if err := r.spans[i].outage(); err != nil {
			return nil, err
		}
	}
	if r.failure == nil {
		return nil, exit.Mark(exit.Usagef("%v is not covered; covered is %s", m, Covered(r.spans)),
			ErrNotCovered)
	}
	if m.isBase || errors.Is(r.failure, ErrTrimmed) { // no flag has named it, or the spans are old
		return nil, r.failure
	}
	if f, ok := errors.AsType[*core.Failure](r.failure); ok { // only its message would be printed
		r.failure = errors.New(f.Message)
	}
	return nil, Unreplayable(m, r.failure, r.spans)
}

// Last returns the newest entry of some spans.
func Last(spans []Span) (last core.Index) {
	for _, s := range spans {
		last = max(last, s.Last)
	}
	return last
}

// IsLastState reports whether some spans have no state after an entry: they end with it, or the
// next entry is damaged and no snapshot follows.
func IsLastState(ctx context.Context, spans []Span, index core.Index) bool {
	if Last(spans) <= index {
		return true
	}
	if slices.ContainsFunc(spans, func(s Span) bool { return s.Meta.Snapshot.Index > index }) {
		return false
	}
	for _, err := range Entries(ctx, spans, index+1, index+1) {
		return errors.Is(err, core.ErrCorrupt)
	}
	return false
}

// Entries returns the entries lo to hi, both included. Each comes from any span that can read it.
// The span that has read last is asked first, because another may be of a node that is down. The
// sequence ends after an error.
func Entries(
	ctx context.Context, spans []Span, lo, hi core.Index,
) iter.Seq2[*core.Entry, error] {
	spans = slices.Clone(spans)
	read := func(dst []core.Entry, lo, hi core.Index) (_ []core.Entry, failure error) {
		for i, s := range spans {
			if lo <= s.Meta.Snapshot.Index || lo > s.Last {
				continue
			}
			entries, err := s.Entries(dst, lo, min(hi, s.Last+1))
			if err == nil && ctx.Err() == nil {
				spans[0], spans[i] = s, spans[0]
				return entries, nil
			}
			if final := cmp.Or(ctx.Err(), s.outage()); final != nil || core.IsDenied(err) {
				return dst, cmp.Or(final, err)
			}
			failure = cmp.Or(failure, err)
		}
		if failure != nil {
			return dst, fmt.Errorf("read entry %d: %w", lo, failure)
		}
		return dst, fmt.Errorf("the log lacks entry %d; covered is %s", lo, Covered(spans))
	}
	return core.EachEntry(lo, hi+1, read)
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

// try replays a span up to the moment. After an error, isDone is false if another span may succeed.
func (r *replay) try(p *Player, s *Span) (isDone bool, _ error) {
	if s.Convert != nil {
		s.Convert(p.Machine)
	}
	r.proof = newProof(r.spans, p.At.Index)
	r.proof.compare(p)
	last, meter := s.Last, r.options.Meter
	if r.moment.Before != 0 {
		last = r.moment.Before - 1
	}
	meter.Step("replaying", int64(last-p.At.Index), progress.Entries)
	for e, err := range core.EachEntry(p.At.Index+1, last+1, s.Entries) {
		if err != nil {
			r.unread = append(r.unread, p.At.Index+1)
			s.Last, s.Until, s.IsCut = p.At.Index, p.At.Time, true
			return r.isFinal(s, err), err
		}
		if r.moment.Before == 0 && e.Time > r.moment.At.UnixNano() {
			break
		}
		if err := r.play(p, e); err != nil {
			return true, err
		}
		meter.Add(1)
	}
	if p.lua == nil || r.copies() == 1 {
		return true, nil
	}
	held, _, past, _ := p.lua.MemoryUse()
	return true, r.checkCopies(held - past)
}

func (r *replay) play(p *Player, e *core.Entry) error {
	if err := p.Play(e); err != nil {
		return err
	}
	r.proof.compare(p)
	return cmp.Or(r.ctx.Err(), r.memory.check())
}

// load loads the base of a span, with a step of the meter and checks of the memory.
func (r *replay) load(s *Span) (*Player, error) {
	o := r.options
	if s.Body == nil {
		return Load(o.Machine, s.Meta, nil)
	}
	o.Meter.Step("loading a snapshot", s.Meta.Snapshot.Size, progress.Bytes)
	body, err := s.Body()
	if err != nil {
		return nil, err
	}
	defer body.Close() // it is only read
	return Load(o.Machine, s.Meta, io.TeeReader(body, io.MultiWriter(o.Meter, r.memory)))
}

// isFinal notes an error of a span, and reports whether every other span would have it too.
func (r *replay) isFinal(s *Span, err error) bool {
	isRefused := core.IsDenied(err) || errors.Is(err, machineplugin.ErrNoPlugin)
	if r.ctx.Err() != nil || isRefused || r.memory.err != nil || s.outage() != nil {
		return true
	}
	r.failure = cmp.Or(r.failure, err)
	if (len(r.spans) > 1 || !r.moment.isBase) && !errors.Is(err, ErrTrimmed) {
		r.warn("%v; looking for another copy", err)
	}
	return false
}

func (r *replay) warn(format string, args ...any) {
	if w := r.options.Warnings; w != nil {
		r.options.Meter.Clear()
		quote.Fprintf(w, "warning: "+format+"\n", args...)
	}
}
