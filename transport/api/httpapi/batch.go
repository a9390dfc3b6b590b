package httpapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const batchPattern = "POST /v1/batch"

// lingerTime is how long the answer to a call waits for those of the other calls of its batch.
const lingerTime = 10 * time.Millisecond

// batch is a request with many calls. Each is a request of its own for the service, which checks
// its rights and counts it as it does any other.
//
// The usual calls are submitted together, and need neither a goroutine nor a timer. A call that
// takes more than one such request is carried out alone: on a goroutine, by the code of the routes
// for single calls.
type batch struct {
	*exchange
	lines    []line
	header   session.Header // of its commands, without Sequence; zero: it has no session
	expired  *core.Failure  // for its commands, if the session is of another history
	deadline time.Time
	ctx      context.Context // ends with the handler
	running  sync.WaitGroup  // the calls that are carried out alone
	inbox    inbox
	answers  answers

	described *core.Description // nil: no call has needed it, or it is not available
}

// batch carries out the calls on the lines of the body, and answers each on a line.
func (x *exchange) batch() error {
	lines, err := x.readLines(batchLines)
	if err == nil {
		err = x.fitLines(lines)
	}
	if err != nil {
		return x.declineAll(lines, err)
	}
	ctx, cancel := context.WithCancel(x.request.Context())
	b := &batch{exchange: x, lines: lines, ctx: ctx, answers: answers{exchange: x}}
	b.deadline = time.Now().Add(cmp.Or(x.options.Timeout, api.DefaultTimeout))
	defer b.inbox.close()
	defer b.running.Wait()
	defer cancel()
	if err := b.readSession(); err != nil {
		return x.declineAll(lines, err)
	}
	if err := b.dropForeignIndexes(); err != nil {
		return err
	}
	b.inbox.open(len(b.lines), x.hold.Sibling())
	b.answers.text = make([]byte, 0, (len(b.lines)+1)*answerBytes)
	b.submit()
	return b.answerAll()
}

// declineAll answers each call of a batch that was not started, if the reason is a missing right.
// Otherwise it returns the reason. Clients distrust a 403 for a whole batch, which a proxy may have
// sent, and the answer must not show whether the machine exists.
func (x *exchange) declineAll(lines []line, reason error) error {
	calls := slices.DeleteFunc(lines, func(l line) bool { return l.kind == sessionLine })
	if !isForbidden(reason) || len(calls) == 0 {
		return reason
	}
	a := answers{exchange: x}
	for i := range calls {
		a.add(&result{call: i, err: reason}, &calls[i])
	}
	return a.finish()
}

func isForbidden(err error) bool { return errors.Is(err, &core.Failure{Code: core.CodeForbidden}) }

// readSession takes the line that names the session from the others.
func (b *batch) readSession() error {
	first := b.lines[0]
	if first.kind == sessionLine {
		b.lines = b.lines[1:]
	}
	for i := range b.lines {
		switch l := &b.lines[i]; {
		case l.kind == sessionLine:
			return api.Malformed("only the first line can name a session")
		case l.number != 0 && first.kind != sessionLine:
			return api.Malformed("a command has a seq, but the first line names no session: %v",
				cmp.Or(first.err, errors.New(`it must be {"session":…,"done":…}`)))
		}
	}
	switch {
	case len(b.lines) == 0:
		return api.Malformed("the batch has no call")
	case len(b.lines) > maxLines:
		return errManyLines
	case first.kind != sessionLine:
		return nil
	}
	if first.isOrdered {
		if err := b.chain(first.after); err != nil {
			return err
		}
	}
	s, err := parseSession(first.name)
	b.header = session.Header{Op: session.OpCommand, Session: s.id, Done: first.number}
	if err != nil || s.history == b.history() {
		return err
	}
	ctx, cancel := context.WithDeadline(b.ctx, b.deadline)
	defer cancel()
	isHere, err := b.isInHistory(ctx, s)
	if err == nil && !isHere {
		b.expired, err = b.expiredByHistory(ctx)
	}
	return err
}

// chain makes each command with a seq follow the one before it, and the first follow after. The
// machine checks that when it applies them: only there is it certain which copies have arrived.
func (b *batch) chain(after uint64) error {
	for i := range b.lines {
		l := &b.lines[i]
		if l.number == 0 || l.err != nil { // the second is refused, and leaves no result to follow
			continue
		}
		if l.number <= after {
			return api.Malformed("in a batch with after, each seq must be above the one before; "+
				"got %d after %d", l.number, after)
		}
		l.after, after = after, l.number
	}
	return nil
}

// formOf returns the form of the command on a line.
func (b *batch) formOf(l *line) commandForm {
	f := commandForm{mayWait: l.mayWait}
	if l.number != 0 {
		f.header = b.header
		f.header.Sequence, f.header.Done = l.number, min(b.header.Done, l.number-1)
		f.header.Ordered, f.header.After = l.after != 0, l.after
	}
	return f
}

// submit starts all calls.
func (b *batch) submit() {
	requests, from := make([]core.Request, 0, len(b.lines)), core.CredentialsOf(b.ctx)
	for i := range b.lines {
		l := &b.lines[i]
		if l.number != 0 && b.expired != nil {
			b.inbox.put(result{call: i, err: b.expired})
			continue
		}
		r, ok := b.requestOf(l)
		if !ok {
			b.startAlone(i, nil)
			continue
		}
		r.Token, r.Caller, r.Credentials, r.Trace = uint64(i), &b.inbox, from, l.options.Trace
		r.Deadline = b.deadline.UnixNano()
		b.inbox.expect(&r)
		requests = append(requests, r)
	}
	if len(requests) > 0 {
		b.machine.Service.Submit(requests)
	}
}

// requestOf returns the first request for a line, unless the call has to be carried out alone.
func (b *batch) requestOf(l *line) (r core.Request, ok bool) {
	if l.kind != commandLine && l.kind != queryLine {
		return r, false
	}
	data, ok := b.encode(l)
	if !ok || b.checkSize(data) != nil {
		return r, false
	}
	if l.kind == queryLine {
		return l.options.Request(core.RequestQuery, data), true
	}
	form := b.formOf(l)
	kind, data := form.wrap(core.RequestCommand, data)
	if l.options.Key != "" {
		key, _ := core.CommandKey{Key: l.options.Key}.AppendBinary(nil) // SetKey has checked it
		kind, data = core.RequestKeyed, append(key, data...)
	}
	return l.options.Request(kind, data), true
}

// encode encodes the call of a line, if its meaning does not depend on the description at hand.
func (b *batch) encode(l *line) ([]byte, bool) {
	if l.args.named == nil {
		return l.args.inOrder(l.name), true
	}
	if b.described == nil {
		ctx, cancel := context.WithDeadline(b.ctx, b.deadline)
		defer cancel()
		d, _ := api.Describe(ctx, b.machine.Service) // without one, each call gets the error by itself
		b.described = &d
	}
	call := byname.Call{Function: l.name, Arguments: l.args.named}
	bound, err := b.bindBy(*b.described, call, l.kind == queryLine)
	if err != nil || !bound.isNamed {
		return nil, false
	}
	return bound.request(), true
}

// answerAll writes the answers as they come, until all calls have one or the client has left.
func (b *batch) answerAll() error {
	timer := time.NewTimer(time.Until(b.deadline))
	defer timer.Stop()
	isLingering := false // the timer is set for the answers that wait, not for the deadline
	for left := len(b.lines); ; {
		select {
		case <-b.inbox.filled:
		case now := <-timer.C:
			isLingering = false
			b.answers.flush()
			if now.Before(b.deadline) {
				timer.Reset(time.Until(b.deadline))
			} else {
				b.inbox.expire()
			}
		case <-b.ctx.Done():
			return b.answers.abort()
		}
		left -= b.answerSome()
		switch {
		case left == 0:
			return b.answers.finish()
		case b.answers.hasFailed:
			return nil
		case !isLingering && b.answers.isWaiting():
			isLingering = true
			timer.Reset(lingerTime)
		}
	}
}

// answerSome handles the results that have come, and returns how many were final.
func (b *batch) answerSome() (n int) {
	results := b.inbox.take()
	for i := range results {
		if r := &results[i]; r.isFinal || b.isFinal(r) {
			b.answers.add(r, &b.lines[r.call])
			n++
		} else {
			b.startAlone(r.call, new(*r))
		}
	}
	b.inbox.release(results)
	return n
}

// isFinal reports whether the result of the first request of a call is its answer.
func (b *batch) isFinal(r *result) bool {
	l := &b.lines[r.call]
	switch {
	case r.err == nil:
		return true
	case isToRepeat(r, l) || r.needsWithdrawal(l):
		return false
	}
	return failureOf(r.err) != nil || b.machine.Name == "" // see api.Machine.Guarded
}

// isToRepeat reports whether the route for single calls would try again after such a result.
func isToRepeat(r *result, l *line) bool {
	o := &l.options
	if f := failureOf(r.err); f != nil {
		return o.Key != "" && (f.Code == session.CodeKeyReused || f.Code == "invalid" && r.index == 0) ||
			l.number == 0 && reserved.LacksCommand(f, byname.Name) || l.mayBeRefusedForDate(f, r.index)
	}
	return o.Target == 0 && !errors.Is(r.err, core.ErrUnknownOutcome) &&
		(errors.Is(r.err, core.ErrNotLeader) ||
			l.kind == queryLine && o.AtLeast != 0 && errors.Is(r.err, core.ErrBusy))
}

// startAlone carries out a call on a goroutine. first is the result of its first request, or nil.
func (b *batch) startAlone(call int, first *result) {
	l, ctx := &b.lines[call], b.ctx
	x := b.branch(ctx, l.options)
	if err := x.hold.Take(streamBytes, 0); err != nil {
		r := *cmp.Or(first, &result{call: call, err: err})
		if first != nil && isToRepeat(first, l) {
			r.index, r.err = 0, err
		}
		r.isFinal = true
		b.inbox.put(r)
		return
	}
	b.running.Go(func() { // ends with b.ctx
		defer x.hold.Release()
		if l.kind != awaitLine {
			limited, cancel := context.WithDeadline(ctx, b.deadline)
			defer cancel()
			x.request = x.request.WithContext(limited)
		}
		x.form = b.formOf(l)
		r := x.doAlone(l, first)
		r.call, r.isFinal = call, true
		b.inbox.put(r)
	})
}

// doAlone carries out the call of a line, or what is left to do after its first result.
func (x *exchange) doAlone(l *line, first *result) (r result) {
	if first != nil && !isToRepeat(first, l) {
		r = *first
	} else {
		reply, err := x.doDated(*l)
		r = resultOf(reply, err)
	}
	if failureOf(r.err) == nil {
		r.err = x.machine.Guarded(x.request.Context(), batchPattern, func() error { return r.err })
	}
	if l.err == nil && r.needsWithdrawal(l) {
		return x.withdraw(l, r)
	}
	return r
}

// doLine does what the route for a single call would.
func (x *exchange) doLine(l *line) (core.Reply, error) {
	switch l.kind {
	case commandLine:
		return x.doCommand(l.name, l.args)
	case queryLine:
		data, err := x.encodeQuery(l.name, l.args)
		if err != nil {
			return core.Reply{}, err
		}
		return x.do(core.RequestQuery, data)
	case awaitLine:
		isDue, err := x.await(l)
		return core.Reply{Result: core.Result{Value: value.AppendBool(nil, isDue)}}, err
	}
	return core.Reply{}, l.err
}

// await waits until a command is worth sending again, and reports whether that has happened.
func (x *exchange) await(l *line) (isDue bool, err error) {
	bound := binding{plain: l.args.inOrder(l.name)}
	if l.args.named != nil {
		bound, err = x.bind(byname.Call{Function: l.name, Arguments: l.args.named}, false)
	}
	data := bound.request()
	if err = cmp.Or(err, x.checkSize(data)); err != nil {
		return false, err
	}
	return x.machine.Streams.Await(x.counted(x.request.Context()),
		x.options.Waiting(x.machine.Service, data))
}

// withdraw makes the refusal of a command in a session hold for all its copies, or returns the
// result of the copy that was applied. If neither is possible, it returns the refusal as it is.
// A withdrawal keeps the order too, or later commands could follow it past an earlier one.
func (x *exchange) withdraw(l *line, refusal result) result {
	reply, err := x.options.Do(x.counted(x.request.Context()), x.machine.Service, core.RequestSession,
		withHeader(x.form.header, []byte(reserved.Withdrawal)))
	r := resultOf(reply, err)
	switch {
	case r.isRecorded(l) && isWithdrawal(err):
		refusal.index, refusal.isWithdrawn = r.index, true
	case err == nil || r.isRecorded(l) || outcomeOf(err).Carried == api.Yes || r.isEarly(l):
		return r
	case session.UnappliedFor(failureOf(err)) > 0: // the client gets the refusal in a new session
		return r
	}
	return refusal
}
