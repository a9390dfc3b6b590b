package deferred

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// callAnswer is what ends a call.
type callAnswer struct {
	status    int
	body      *string // nil: it was too long
	headers   script.HeaderLines
	isTimeout bool
}

// heldAnswer returns the answer with which a call is held.
func heldAnswer(c *script.OutsideCall) callAnswer {
	return callAnswer{c.Status, c.Answer, c.AnswerHeaders, c.IsTimeout}
}

// readAnswer reads the id, the status and the body of an answer.
func readAnswer(a *requests.Arguments) (id string, status int, body *string) {
	id, status = a.Text(requests.MaxCallID), int(a.Whole())
	if status < 100 || status > 599 {
		a.Reject(fmt.Sprintf("the status is %d, want 100 to 599", status))
	}
	if r := a.Call().R; a.Left() >= 1 {
		if t, err := r.Next(); err == nil && t.Kind == value.Nil {
			a.Next(value.Nil)
			return id, status, nil
		}
	}
	return id, status, new(a.Text(script.MaxAnswer))
}

// Answer executes @answer.
func (o *Outside) Answer(e *core.Entry, a *requests.Arguments) core.Result {
	id, status, body := readAnswer(a)
	headers := readHeaders(a)
	if failure := a.End(); failure != nil {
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
		if !o.Writer.Rules.Deadlines {
			c.AnswerHeaders = headers
		}
		o.deliver(e, c, callAnswer{status: status, body: body, headers: headers}, 1)
	}
	return requests.Reply(ok)
}

// reportLongAnswer tells the author of a script why a command gets no body. That is not replicated.
func (o *Outside) reportLongAnswer(e *core.Entry, id, command string) {
	f := core.Failure{Code: "answer_too_large", Message: fmt.Sprintf("the answer to %s has more than "+
		"%d bytes, so %s gets no body; ask the service for less", id, script.MaxAnswer, command)}
	if p := o.Writer.Printer; p != nil && p.Accepts(false) {
		p.Print(script.Output{Entry: e.Position, Function: command, Text: f.Message})
	}
	if c := o.Writer.Counter; c != nil {
		c.Note(stats.Callback, command, &f)
	}
}

// deliver ends a call with an answer, and commits. If its command fails, or it has none and the
// status is not 2xx, the call is held with the answer. For salt, see Executor.
func (o *Outside) deliver(
	e *core.Entry, c script.OutsideCall, a callAnswer, salt uint64,
) *core.Failure {
	if o.AllowsWaiting() { // from core.LevelBounds on, the command may use the room of its call
		o.BeginDeferred(o.Room(), o.Size())
		defer o.EndDeferred()
	}
	o.box().Remove(&c)
	o.Space.Commit()
	c.Status, c.Answer, c.AnswerHeaders, c.IsTimeout = a.status, a.body, a.headers, a.isTimeout
	var failure *core.Failure
	if _, ok := o.Writer.Internal[c.Command]; !ok && c.Command != "" {
		failure = script.Failed(script.UnknownCommand, "internal has no function '"+c.Command+"'").Failure
	} else if ok {
		o.Effects.ChargeDeferred(strings.TrimPrefix(c.User, script.InReserve), 0)
		failure = o.execute(e, stored.CallbackOf(&c), salt)
		o.Effects.EndCharge()
	} else if a.isTimeout {
		failure = &core.Failure{Code: installed.Refused, Message: "no answer before the deadline, and " +
			"the call has no command for the timeout"}
	} else if a.status/100 != 2 {
		failure = &core.Failure{Code: installed.Refused, Message: fmt.Sprintf("the answer has the "+
			"status %d, and the call has no command for it", a.status)}
	}
	if failure != nil {
		c.Held = failure.Error()
		if o.AllowsWaiting() && names.IsNoRoom(failure.Code) {
			c.Held = names.HeldForRoom + c.Held
		}
		o.box().Add(&c)
		o.Space.Commit()
	}
	return failure
}

// OperateCalls executes @calls.
func (o *Outside) OperateCalls(e *core.Entry, a *requests.Arguments) core.Result {
	var id string
	var status int
	var body *string
	verb := a.Text(state.MaxName)
	if verb == "forbid" && a.Left() == 2 {
		return o.forbidCall(a)
	}
	if verb == "answer" {
		id, status, body = readAnswer(a)
	} else {
		id = a.Text(requests.MaxCallID)
	}
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	defer o.Space.Commit()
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
		return script.Failed(script.BadArguments,
			fmt.Sprintf("%s cannot %q", requests.CallsCommand, verb))
	case !ok:
		return script.Failed(requests.NoCall, fmt.Sprintf("there is no call %q; it may have ended", id))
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
		return script.Failed(requests.NoCall,
			fmt.Sprintf("the call %s is not held; it is still sent", id))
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
		return script.Failed(installed.Refused, fmt.Sprintf("the deadline of the call %s has passed, so "+
			"it is not sent again; answer or drop it", id))
	default:
		return o.sendAgain(e, c)
	}
	if failure != nil {
		if failure.Code == script.UnknownCommand { // that would say that there is no outbox
			failure = &core.Failure{Code: installed.Refused, Message: failure.Message}
		}
		return core.Result{Failure: failure}
	}
	return core.Result{Value: o.Writer.Nothing}
}

// sendAgain makes a held call pending, under a new id, which is the result.
func (o *Outside) sendAgain(e *core.Entry, c script.OutsideCall) core.Result {
	o.box().Remove(&c)
	c.ID, c.Queued = script.CallID(c.Service, o.Effects.NewID()), e.Time/1e6
	c.Held, c.Status, c.Answer, c.AnswerHeaders = "", 0, nil, ""
	o.box().Add(&c)
	return requests.Reply(c.ID)
}

// forbidCall holds a pending request that the leader may not send.
func (o *Outside) forbidCall(a *requests.Arguments) core.Result {
	id, reason := a.Text(requests.MaxCallID), a.Text(maxReason)
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	c, ok := o.box().Find(script.PendingCalls, id)
	if !ok || c.Request.IsZero() {
		return script.Failed(requests.NoCall, fmt.Sprintf("there is no pending request %q", id))
	}
	o.box().Remove(&c)
	c.Held = names.HeldAsForbidden + reason
	o.box().Add(&c)
	o.Space.Commit()
	return core.Result{Value: o.Writer.Nothing}
}

// resumeCalls records the history in which calls are sent.
func (o *Outside) resumeCalls(text string) core.Result {
	var history core.HistoryID
	if err := history.UnmarshalText([]byte(text)); err != nil {
		return script.Failed(script.BadArguments, err.Error())
	}
	made, _, _ := o.box().Origin()
	o.box().SetOrigin(made, history)
	return core.Result{Value: o.Writer.Nothing}
}

// maxReason is the limit of the bytes of the reason in scripting.EncodeForbidCall.
const maxReason = 1 << 10

// readHeaders reads the headers of an answer, if it has any.
func readHeaders(a *requests.Arguments) script.HeaderLines {
	if a.Left() != 1 {
		return ""
	}
	lines, last := script.HeaderLines(a.Text(script.MaxAnswerHeaders)), ""
	for name, text := range lines.All() {
		if name <= last || script.CheckHeader(name, text) != nil {
			a.Reject("the headers are malformed, or not sorted")
		}
		last = name
	}
	return lines
}
