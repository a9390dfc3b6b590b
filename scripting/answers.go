package scripting

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// callAnswer is what ends a call.
type callAnswer struct {
	status    int
	body      *string // nil: it was too long
	headers   HeaderLines
	isTimeout bool
}

// heldAnswer returns the answer with which a call is held.
func heldAnswer(c *OutsideCall) callAnswer {
	return callAnswer{c.Status, c.Answer, c.AnswerHeaders, c.IsTimeout}
}

// readAnswer reads the id, the status and the body of an answer.
func readAnswer(a *arguments) (id string, status int, body *string) {
	id, status = a.text(maxCallID), int(a.whole())
	if status < 100 || status > 599 {
		a.Reject(fmt.Sprintf("the status is %d, want 100 to 599", status))
	}
	if r := a.Call().R; a.Left() >= 1 {
		if t, err := r.Next(); err == nil && t.Kind == value.Nil {
			a.next(value.Nil)
			return id, status, nil
		}
	}
	return id, status, new(a.text(MaxAnswer))
}

// answer executes answerCommand.
func (o *outside) answer(e *core.Entry, a *arguments) core.Result {
	id, status, body := readAnswer(a)
	headers := readHeaders(a)
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	c, ok := o.box().Find(script.PendingCalls, id)
	if !ok { // a late answer reveals the outcome of a call that was held for its age
		c, ok = o.box().Find(script.HeldCalls, id)
		ok = ok && c.Status == 0
	}
	if ok {
		if body == nil && c.Command != "" {
			o.reportLongAnswer(e, id, c.Command)
		}
		// Before version 10 of the language, the bytes that a service's calls are counted with fall by
		// those of the headers too. The count is state, so that stays.
		if !o.writer.Rules.Deadlines {
			c.AnswerHeaders = headers
		}
		o.deliver(e, c, callAnswer{status: status, body: body, headers: headers}, 1)
	}
	return reply(ok)
}

// reportLongAnswer tells the author of a script why a command gets no body. That is not replicated.
func (o *outside) reportLongAnswer(e *core.Entry, id, command string) {
	f := core.Failure{Code: "answer_too_large", Message: fmt.Sprintf("the answer to %s has more than "+
		"%d bytes, so %s gets no body; ask the service for less", id, MaxAnswer, command)}
	if p := o.writer.Printer; p != nil && p.Accepts(false) {
		p.Print(Output{Entry: e.Position, Function: command, Text: f.Message})
	}
	if c := o.writer.Counter; c != nil {
		c.Note(stats.Callback, command, &f)
	}
}

// deliver ends a call with an answer, and commits. If its command fails, or it has none and the
// status is not 2xx, the call is held with the answer. For salt, see Executor.
func (o *outside) deliver(e *core.Entry, c OutsideCall, a callAnswer, salt uint64) *core.Failure {
	if o.AllowsWaiting() { // the command may use the room of its call
		o.BeginDeferred(o.room(), o.size())
		defer o.EndDeferred()
	}
	o.box().Remove(&c)
	o.space.Commit()
	c.Status, c.Answer, c.AnswerHeaders, c.IsTimeout = a.status, a.body, a.headers, a.isTimeout
	var failure *core.Failure
	if _, ok := o.writer.Internal[c.Command]; !ok && c.Command != "" {
		failure = script.Failed(UnknownCommand, "internal has no function '"+c.Command+"'").Failure
	} else if ok {
		o.effects.ChargeDeferred(strings.TrimPrefix(c.User, script.InReserve), 0)
		failure = o.execute(e, callbackOf(&c), salt)
		o.effects.EndCharge()
	} else if a.isTimeout {
		failure = &core.Failure{Code: Refused, Message: "no answer before the deadline, and the call " +
			"has no command for the timeout"}
	} else if a.status/100 != 2 {
		failure = &core.Failure{Code: Refused, Message: fmt.Sprintf("the answer has the status %d, "+
			"and the call has no command for it", a.status)}
	}
	if failure != nil {
		c.Held = failure.Error()
		if o.AllowsWaiting() && names.IsNoRoom(failure.Code) {
			c.Held = script.WaitingForRoom + c.Held
		}
		o.box().Add(&c)
		o.space.Commit()
	}
	return failure
}

// executeCallback runs the command that gets an answer.
func (m *Machine) executeCallback(e *core.Entry, call []byte, salt uint64) *core.Failure {
	m.inCallback = true
	defer func() { m.inCallback = false }()
	return m.executeOwn(e, call, salt)
}

// callbackOf returns the call of the command that gets the answer.
func callbackOf(c *OutsideCall) []byte {
	r := value.NewReader([]byte(c.Arguments))
	more, _ := r.Next() // the interpreter has encoded an array
	dst := value.AppendString(value.AppendArray(nil, 2+more.Len), c.Command)
	fields := 1
	if c.Answer != nil {
		fields++
	}
	if !c.Request.IsZero() {
		fields++
	}
	if c.IsTimeout {
		fields++
	}
	dst = value.AppendMap(dst, fields)
	if c.Answer != nil {
		dst = value.AppendString(value.AppendString(dst, "body"), *c.Answer)
	}
	if !c.Request.IsZero() {
		dst = appendHeaders(value.AppendString(dst, "headers"), c.AnswerHeaders)
	}
	dst = value.AppendNumber(value.AppendString(dst, "status"), float64(c.Status))
	if c.IsTimeout {
		dst = value.AppendBool(value.AppendString(dst, "timeout"), true)
	}
	return append(dst, c.Arguments[r.Pos():]...)
}

// operateCalls executes callsCommand.
func (o *outside) operateCalls(e *core.Entry, a *arguments) core.Result {
	var id string
	var status int
	var body *string
	verb := a.text(state.MaxName)
	if verb == "forbid" && a.Left() == 2 {
		return o.forbidCall(a)
	}
	if verb == "answer" {
		id, status, body = readAnswer(a)
	} else {
		id = a.text(maxCallID)
	}
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	defer o.space.Commit()
	if verb == "resume" {
		return o.resumeCalls(id)
	}
	c, ok := o.box().Find(script.PendingCalls, id)
	if !ok {
		c, ok = o.box().Find(script.HeldCalls, id)
	}
	var failure *core.Failure
	switch {
	case !slices.Contains([]string{"hold", "drop", "retry", "answer"}, verb):
		return script.Failed(BadArguments, fmt.Sprintf("%s cannot %q", callsCommand, verb))
	case !ok:
		return script.Failed(NoCall, fmt.Sprintf("there is no call %q; it may have ended", id))
	case verb == "drop":
		o.box().Remove(&c)
		if o.onDrop != nil {
			o.onDrop(id)
		}
	case verb == "hold" && c.Held == "":
		o.box().Remove(&c)
		c.Held = "no final answer in time; the outcome is unknown"
		o.box().Add(&c)
	case verb == "hold":
	case c.Held == "":
		return script.Failed(NoCall, fmt.Sprintf("the call %s is not held; it is still sent", id))
	case verb == "answer":
		given := callAnswer{status: status, body: body, headers: c.AnswerHeaders}
		if failure = o.deliver(e, c, given, 1); failure != nil { // the service's answer stays
			held, _ := o.box().Find(script.HeldCalls, id)
			o.box().Remove(&held)
			o.box().Add(&c)
		}
	case c.Status != 0 && c.Command != "":
		failure = o.deliver(e, c, heldAnswer(&c), 1)
	case c.Deadline != 0 && c.Deadline <= e.Time/1e6:
		return script.Failed(Refused, fmt.Sprintf("the deadline of the call %s has passed, so it is not "+
			"sent again; answer or drop it", id))
	default:
		o.box().Remove(&c)
		c.ID, c.Queued = script.CallID(c.Service, o.effects.NewID()), e.Time/1e6
		c.Held, c.Status, c.Answer, c.AnswerHeaders = "", 0, nil, ""
		o.box().Add(&c)
		return reply(c.ID)
	}
	if failure != nil {
		if failure.Code == UnknownCommand { // that would say that there is no outbox
			failure = &core.Failure{Code: Refused, Message: failure.Message}
		}
		return core.Result{Failure: failure}
	}
	return core.Result{Value: o.writer.Nothing}
}

// forbidCall holds a pending request that the leader may not send.
func (o *outside) forbidCall(a *arguments) core.Result {
	id, reason := a.text(maxCallID), a.text(maxReason)
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	c, ok := o.box().Find(script.PendingCalls, id)
	if !ok || c.Request.IsZero() {
		return script.Failed(NoCall, fmt.Sprintf("there is no pending request %q", id))
	}
	o.box().Remove(&c)
	c.Held = script.Forbidden + reason
	o.box().Add(&c)
	o.space.Commit()
	return core.Result{Value: o.writer.Nothing}
}

// resumeCalls records the history in which calls are sent.
func (o *outside) resumeCalls(text string) core.Result {
	var history core.HistoryID
	if err := history.UnmarshalText([]byte(text)); err != nil {
		return script.Failed(BadArguments, err.Error())
	}
	made, _, _ := o.box().Origin()
	o.box().SetOrigin(made, history)
	return core.Result{Value: o.writer.Nothing}
}
