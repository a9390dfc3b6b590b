package httpapi

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const batchPattern = "POST /v1/batch"

// batch is the calls of one user in one session. Each is a request of its own for the service,
// which checks its rights and counts it as it does any other.
//
// The usual calls are submitted together, and need neither a goroutine nor a timer. A call that
// takes more than one such request is carried out alone: on a goroutine, by the code of the routes
// for single calls.
type batch struct {
	*exchange // has the credentials of the user, and counts the lines and the answers
	list      *batchList
	head      *line  // names the session or the token; nil: there is none
	lines     []line // the calls, which are a part of list.lines
	first     int    // the number of the first call in the request

	header    session.Header    // of its commands, without Sequence; zero: it has no session
	expired   *core.Failure     // for its commands, if the session is of another history
	described *core.Description // nil: no call has needed it, or it is not available

	results     core.Hold // guarded by the inbox
	unsentBytes int       // of its answers, in hold
	nextUnsent  *batch    // see answers.unsent
	answered    int       // of its calls
	takenBytes  int       // of its lines, if takeLines has counted them in hold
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
	list := x.newBatchList()
	defer list.close()
	b := list.only(lines)
	if err := b.checkLines(); err != nil {
		return x.declineAll(lines, err)
	}
	if err := b.readSession(); err != nil {
		return x.declineAll(lines, err)
	}
	if err := b.dropForeignIndexes(); err != nil {
		return err
	}
	list.open()
	list.submit(b.start(make([]core.Request, 0, len(b.lines))))
	return list.answerAll()
}

// declineAll answers each call of a batch that was not started, if the reason is a missing right.
// Otherwise it returns the reason. Clients distrust a 403 for a whole batch, which a proxy may have
// sent, and the answer must not show whether the machine exists.
func (x *exchange) declineAll(lines []line, reason error) error {
	calls := slices.DeleteFunc(lines, func(l line) bool { return l.kind == sessionLine })
	if !isForbidden(reason) || len(calls) == 0 {
		return reason
	}
	a, b := answers{exchange: x}, &batch{exchange: x}
	for i := range calls {
		calls[i].batch = b
		a.add(&result{call: i, err: reason}, &calls[i])
	}
	return a.finish()
}

func isForbidden(err error) bool { return errors.Is(err, &core.Failure{Code: core.CodeForbidden}) }

// checkLines refuses a batch whose lines do not fit together.
func (b *batch) checkLines() error {
	for i := range b.lines {
		switch l := &b.lines[i]; {
		case l.kind == sessionLine:
			return api.Malformed("only the first line can name a session")
		case l.number != 0 && !b.hasSession():
			return api.Malformed("a command has a seq, but the first line names no session: %v",
				cmp.Or(cmp.Or(b.head, &b.lines[0]).err, errors.New(`it must be {"session":…,"done":…}`)))
		}
	}
	switch {
	case len(b.lines) == 0:
		return api.Malformed("the batch has no call")
	case len(b.lines) > maxLines:
		return errManyLines
	}
	return nil
}

func (b *batch) hasSession() bool { return b.head != nil && b.head.name != "" }

// readSession puts the commands into the session of the first line, if that names one.
func (b *batch) readSession() error {
	if !b.hasSession() {
		return nil
	}
	first := b.head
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
	ctx, cancel := b.limited()
	defer cancel()
	isHere, err := b.isInHistory(ctx, s)
	if err == nil && !isHere {
		b.expired, err = b.expiredByHistory(ctx)
	}
	return err
}

// context returns a context with the credentials of the batch, which ends with the handler.
func (b *batch) context() context.Context {
	return core.WithCredentials(b.list.ctx, core.CredentialsOf(b.request.Context()))
}

// limited is context with the deadline of the calls.
func (b *batch) limited() (context.Context, context.CancelFunc) {
	return context.WithDeadline(b.context(), b.list.deadline)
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

// start appends the requests of the usual calls, for batchList.submit, and starts the other calls.
func (b *batch) start(requests []core.Request) []core.Request {
	in, from := &b.list.inbox, core.CredentialsOf(b.request.Context())
	for i := range b.lines {
		l, call := &b.lines[i], b.first+i
		if l.number != 0 && b.expired != nil {
			in.put(result{call: call, err: b.expired})
			continue
		}
		r, ok := b.requestOf(l)
		if !ok {
			b.startAlone(call, nil)
			continue
		}
		r.Token, r.Caller, r.Credentials, r.Trace = uint64(call), in, from, l.options.Trace
		r.Deadline = b.list.deadline.UnixNano()
		requests = append(requests, r)
	}
	return requests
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
		ctx, cancel := context.WithDeadline(b.request.Context(), b.list.deadline)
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

// isFinal reports whether the result of the first request of a call is its answer.
func (b *batch) isFinal(r *result, l *line) bool {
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
	l, ctx := &b.list.lines[call], b.context()
	x := b.branch(ctx, l.options)
	if err := x.hold.Take(api.StreamBytes, 0); err != nil {
		r := *cmp.Or(first, &result{call: call, err: err})
		if first != nil && isToRepeat(first, l) {
			r.index, r.err = 0, err
		}
		r.isFinal, r.isUnstarted = true, first == nil
		b.list.inbox.put(r)
		return
	}
	b.list.running.Go(func() { // ends with ctx
		defer x.hold.Release()
		if l.kind != awaitLine {
			limited, cancel := context.WithDeadline(ctx, b.list.deadline)
			defer cancel()
			x.request = x.request.WithContext(limited)
		}
		x.form = b.formOf(l)
		r := x.doAlone(l, first)
		r.call, r.isFinal = call, true
		b.list.inbox.put(r)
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
	case r.isRecorded(l) && reserved.IsWithdrawal(failureOf(err)):
		refusal.index, refusal.isWithdrawn = r.index, true
	case err == nil || r.isRecorded(l) || outcomeOf(err).Carried == api.Yes || r.isEarly(l):
		return r
	case session.UnappliedFor(failureOf(err)) > 0: // the client gets the refusal in a new session
		return r
	}
	return refusal
}
