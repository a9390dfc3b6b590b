package log

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// chooseSpan returns the span with the newest snapshot whose entries reach an index, up to there.
func chooseSpan(o Options, log *source.Log, to core.Index) (moment.Span, error) {
	if last := moment.Last(log.Spans); to > last {
		return moment.Span{}, exit.Usagef("--to %d: the log ends at %d", to, last)
	}
	if s, ok := spanOf(log.Spans, to, to); ok {
		return s, nil
	}
	if len(log.Spans) == 1 {
		return moment.Span{}, exit.Usagef("--to %d: the log begins at %d, and its snapshot is at %d%s",
			to, log.First(), log.Spans[0].Meta.Snapshot.Index, o.again.inArchive(log))
	}
	return moment.Span{}, exit.Usagef("--to %d: the log retains the states after the entries %s%s",
		to, listIntervals(intervalsOf(log.Spans, 0)), o.again.inArchive(log))
}

// spanOf returns the span with the newest snapshot up to base whose entries reach to, up to there.
func spanOf(spans []moment.Span, base, to core.Index) (newest moment.Span, ok bool) {
	for _, s := range spans {
		i := s.Meta.Snapshot.Index
		if i <= base && to <= s.Last && (!ok || i >= newest.Meta.Snapshot.Index) {
			newest, ok = s, true
		}
	}
	newest.Last = to
	return newest, ok
}

// replaying returns the options for a replay.
func (o Options) replaying() moment.Options {
	options := func(string) map[string]string { return o.Machine.Options }
	plugin := machineplugin.Choice{Name: o.Machine.Name, Options: options}
	return moment.Options{
		Machine: plugin, Warnings: o.Err, MaySwap: true, MayBeUnverified: o.isUnverified,
	}
}

// played is the result of replay in JSON.
type played struct {
	Index       core.Index             `json:"index"`
	Committed   bool                   `json:"committed"` // known to be committed
	Machine     string                 `json:"machine"`
	Digest      uint64                 `json:"digest,string"`
	Sessions    int                    `json:"sessions"`
	Collections []scripting.Collection `json:"collections,omitempty"`
	LostKeys    []scripting.LostKeys   `json:"lost_keys,omitempty"`
	Missing     string                 `json:"missing,omitempty"` // with --salvage
}

// replayed is the state that replay prints.
type replayed struct {
	*moment.Replay
	lost []scripting.LostKeys
}

func replay(ctx context.Context, o Options, log *source.Log) error {
	if err := checkSave(o); err != nil {
		return err
	}
	lua, err := eval.Source(o.Options, o.eval)
	if err != nil {
		return err
	}
	to, last := o.endOf(log), moment.Last(log.Spans)
	leavesOut := o.To == 0 && to < last
	if leavesOut && o.save != "" {
		return source.RefuseTail(o.Dir, to+1, last)
	}
	span, err := chooseSpan(o, log, to)
	if err != nil {
		return err
	}
	spans, missing := log.Spans, ""
	if o.salvage {
		span, missing = log.Intact(span)
		spans = []moment.Span{span}
	}
	p, err := o.replayAndSave(ctx, spans, span)
	if err != nil {
		return err
	}
	defer p.Close() // nothing of it lasts
	if missing != "" {
		quote.Fprintf(o.Err, "warning: the state lacks %s\n", missing)
	}
	if o.asks() {
		if leavesOut {
			if err := p.checkTail(o, lua, last); err != nil {
				return err
			}
		}
		return p.answer(o, lua)
	}
	isCommitted := span.Last <= log.Committed
	return p.print(o, played{Index: span.Last, Committed: isCommitted, Missing: missing})
}

// asks reports whether replay prints the result of --query or --eval.
func (o Options) asks() bool { return o.Query != "" || o.eval != "" }

// endOf returns the entry after which replay takes the state.
func (o Options) endOf(log *source.Log) core.Index {
	switch {
	case o.To > 0:
		return o.To
	case o.isUnverified:
		return moment.Last(log.Spans)
	}
	end := log.Committed
	if o.asks() || o.save != "" { // as for a restore, a digest shows that its entry was committed
		for _, s := range log.Spans {
			for _, d := range s.Digests {
				end = max(end, min(d.Index, s.Last))
			}
		}
	}
	return end
}

// checkTail plays the entries up to last, which may or may not be committed. It refuses if they
// change the answer.
func (p *replayed) checkTail(o Options, lua string, last core.Index) error {
	sum := func(o Options) string {
		h := sha256.New()
		o.Out, o.Err = h, h
		fmt.Fprint(h, p.answer(o, lua)) // a failure is an answer too
		return string(h.Sum(nil))
	}
	first, before := p.At.Index+1, sum(o)
	if err := p.PlayTo(last, p.Play); err != nil {
		return err
	}
	if sum(o) != before {
		return source.RefuseTail(o.Dir, first, last)
	}
	return nil
}

// answer prints the result of --query or --eval.
func (p *replayed) answer(o Options, lua string) error {
	if o.Query != "" {
		return p.ask(o)
	}
	return eval.RunOn(p.Player, o.Options, lua)
}

// replayAndSave returns the state at the end of a span, which is a part of spans, and carries out
// --save.
func (o Options) replayAndSave(
	ctx context.Context, spans []moment.Span, span moment.Span,
) (_ *replayed, err error) {
	p := new(replayed)
	if p.Replay, err = moment.Open(ctx, spans, span.Base(), o.replaying()); err != nil {
		return nil, err
	}
	if lua, ok := p.Inner().(*scripting.Machine); ok {
		lua.OnLostKeys(func(l scripting.LostKeys) { p.lost = append(p.lost, l) })
	}
	if err = p.PlayTo(span.Last, p.Play); err == nil && o.save != "" {
		if err = p.save(o, span.Meta); err != nil {
			err = fmt.Errorf("save the state: %w", err)
		}
	}
	if err == nil && p.At.Index == span.Last {
		return p, nil
	}
	_ = p.Close() // nothing of it lasts
	if err != nil {
		return nil, err
	}
	o.save = "" // the verification has gone on to a later digest
	return o.replayAndSave(ctx, spans, span)
}

// print completes r with what the state says, and prints it.
func (p *replayed) print(o Options, r played) error {
	r.Digest, r.Sessions, r.LostKeys = p.Digest(), p.Len(), p.lost
	if named, ok := p.Inner().(fmt.Stringer); ok {
		r.Machine = named.String()
	}
	if lua, ok := p.Inner().(*scripting.Machine); ok {
		r.Collections = lua.Collections()
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, r)
	}
	quote.Fprintf(o.Out, "index=%d committed=%s machine=%q digest=%d sessions=%d\n", r.Index,
		known(r.Committed), r.Machine, r.Digest, r.Sessions)
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	for _, c := range r.Collections {
		quote.Fprintf(table, "  %s\titems=%d\tbytes=%d\n", c.Name, c.Items, c.Bytes)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	return printLostKeys(o.Out, p.lost)
}

// printLostKeys prints a line for each table that has lost keys.
func printLostKeys(w io.Writer, lost []scripting.LostKeys) error {
	for _, l := range lost {
		into := strings.TrimSpace(l.Into + " " + l.Collection + " " + l.Key)
		if _, err := quote.Fprintf(w, "lost keys: index=%d %s, %s: %s\n", l.Index, l.Place, into,
			strings.Join(l.Fields, " ")); err != nil {
			return err
		}
	}
	return nil
}

// ask runs the query and prints its result.
func (p *replayed) ask(o Options) error {
	return calltext.Try(connect.Query(o.Query), o.Args, p.description,
		func(c connect.Call) error { return p.query(o, c) })
}

func (p *replayed) description() (d core.Description, _ error) {
	if m, ok := core.As[core.Describer](p.Inner()); ok {
		d = m.Describe()
	}
	return d, nil
}

func (p *replayed) query(o Options, c connect.Call) error {
	d, _ := p.description() // a machine without one gets the plain form
	request, err := scripting.EncodeCallIn(d.Language, c.Name, c.Args...)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	r := p.Query(request)
	if r.Failure != nil {
		return r.Failure
	}
	value, err := scripting.DecodeValue(r.Value)
	if err != nil {
		return fmt.Errorf("decode the result: %w", err)
	}
	return connect.PrintValue(o.Out, o.JSON, value)
}
