package httpapi

import (
	"context"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The JSON of a JavaScript Date becomes milliseconds where a script enforces a tidelock.Time, and
// so would refuse the text. The log has the number, so replicas of every version agree.

// describeTime bounds the time for which a dateReader delays a request.
const describeTime = time.Second

// dateReader converts the dates of one request before its calls are sent. A description may cost a
// round trip, so the reader asks at most once, and not for a call that the last known script takes
// as it is. If that script is outdated, or no description comes, doDated corrects the call.
type dateReader struct {
	*exchange
	hasAsked bool
	times    *api.Times // the answer; nil: none
}

func (r *dateReader) read(l *line) {
	if !l.args.mayHaveDate() {
		return
	}
	if !r.hasAsked && l.needsTimes(r.machine.LastTimes()) {
		ctx, cancel := context.WithTimeout(r.request.Context(), describeTime)
		defer cancel()
		r.hasAsked = true
		r.times, _ = r.timesFor(ctx, l, l.isKnownTo)
	}
	if r.times != nil {
		l.args, _ = l.withTimes(r.times)
	}
}

// doDated is doLine, which it repeats with milliseconds if the dates were refused.
func (x *exchange) doDated(l line) (core.Reply, error) {
	reply, refusal := x.doLine(&l)
	if !l.mayBeRefusedForDate(failureOf(refusal), reply.Index) {
		return reply, refusal
	}
	times, err := x.timesFor(x.request.Context(), &l, l.isChangedBy)
	switch {
	case err != nil && !core.IsDenied(err):
		return core.Reply{}, err
	case err != nil || !l.isChangedBy(times):
		return reply, refusal
	}
	l.args, _ = l.withTimes(times)
	return x.doLine(&l)
}

// timesFor returns the description at hand if it is enough, and otherwise the leader's. A read that
// may be old needs no leader.
func (x *exchange) timesFor(
	ctx context.Context, l *line, isEnough func(*api.Times) bool,
) (*api.Times, error) {
	d, err := api.Describe(ctx, x.machine.Service)
	if err != nil {
		return nil, err
	}
	mayBeOld := l.isQuery() && (l.options.Level == core.Stale || l.options.Level == core.Bounded)
	if t := x.machine.TimesOf(d); mayBeOld || isEnough(t) {
		return t, nil
	}
	d, err = x.machine.DescribeNow(x.counted(ctx), &api.Options{Timeout: x.options.Timeout})
	if err != nil {
		return nil, err
	}
	return x.machine.TimesOf(d), nil
}

func (a *arguments) mayHaveDate() bool {
	hasDate := func(a byname.Argument) bool { return valuetype.MayHaveDate(a.Value) }
	return valuetype.MayHaveDate(a.list) || slices.ContainsFunc(a.named, hasDate)
}

func (l *line) isQuery() bool { return l.kind == queryLine || l.kind == followLine }

// mayBeRefusedForDate reports whether milliseconds might avoid a failure, which may be nil. A key
// counts as reused if an earlier copy of its command was converted.
func (l *line) mayBeRefusedForDate(f *core.Failure, at core.Index) bool {
	if f == nil || !l.args.mayHaveDate() {
		return false
	}
	isInLog := l.kind == commandLine && at != 0 // so it has passed the check of types
	return f.Code == "bad_arguments" && !isInLog || f.Code == session.CodeKeyReused
}

// needsTimes reports whether a call needs a newer description than last, which may be nil.
func (l *line) needsTimes(last *api.Times) bool {
	hasOneTry := l.kind == followLine || l.kind == awaitLine
	return hasOneTry || last == nil || !l.isKnownTo(last) || l.isChangedBy(last)
}

// isKnownTo reports whether a machine has the function of a call, or has no script.
func (l *line) isKnownTo(t *api.Times) bool {
	_, isKnown := t.Find(l.name, l.isQuery())
	return isKnown || t.Language == 0
}

func (l *line) isChangedBy(t *api.Times) bool {
	_, isChanged := l.withTimes(t)
	return isChanged
}

// withTimes returns the converted arguments of a call. A number is shorter than its date.
func (l *line) withTimes(t *api.Times) (a arguments, isChanged bool) {
	f, _ := t.Find(l.name, l.isQuery())
	if len(f.Declared) == 0 {
		return l.args, false
	}
	a = arguments{count: l.args.count, named: slices.Clone(l.args.named)}
	for i, named := range a.named {
		a.named[i].Value = t.Append(nil, f.Declared[named.Name], named.Value)
		isChanged = isChanged || len(a.named[i].Value) < len(named.Value)
	}
	r := value.NewReader(l.args.list)
	for _, parameter := range f.Parameters[:min(a.count, len(f.Parameters))] {
		start := r.Pos()
		_ = r.Skip() // the list was made from valid JSON
		a.list = t.Append(a.list, f.Declared[parameter], l.args.list[start:r.Pos()])
	}
	a.list = append(a.list, l.args.list[r.Pos():]...)
	return a, isChanged || len(a.list) < len(l.args.list)
}
