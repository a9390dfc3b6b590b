package luatest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// listCalls is t.calls(service): the pending calls to a service, or to all without one, each {id,
// service, body, command, deadline}, and the fields of requestFields. The body is encoded.
func (r *run) listCalls() []lua.Value {
	list, q := r.frame.NewTable(0, 0), scripting.CallsQuery{Limit: 1000}
	outbox, _ := r.machine.Outbox()
	if service := r.arg(0); service.IsString() && slices.Contains(outbox.Services, service.Text()) {
		q.Service = service.Text()
	} else if !service.IsNil() {
		r.raise("t.calls: want a service of the script or nil, got %s", r.shown(service))
	}
	for _, c := range r.calls(q) {
		call := r.frame.NewTable(0, 4)
		for _, field := range [][2]string{
			{"id", c.ID}, {"service", c.Service}, {"body", c.Body}, {"command", c.Command},
		} {
			if field[1] != "" {
				r.frame.RawSet(call, lua.String(field[0]), lua.String(field[1]))
			}
		}
		fields := r.requestFields(c.Request)
		if c.Deadline != 0 {
			fields["deadline"] = lua.Number(float64(c.Deadline))
		}
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			r.frame.RawSet(call, lua.String(name), fields[name])
		}
		r.frame.Append(list, lua.FromTable(call))
	}
	return r.frame.Give(lua.FromTable(list))
}

// calls returns the calls that a query selects, from all its pages.
func (r *run) calls(q scripting.CallsQuery) (all []scripting.OutsideCall) {
	for {
		page, more, err := listCalls(r.machine, q)
		if err != nil {
			r.raise("list calls: %s", err)
		}
		all = append(all, page...)
		if !more || q.Limit == 0 {
			return all
		}
		q.After = page[len(page)-1].ID
	}
}

// answers is t.answer(call, status, body, headers). It raises an error if that leaves the call
// held.
func (r *run) answers() []lua.Value {
	id := r.arg(0)
	if call := id.Table(); call != nil {
		id = call.Field("id")
	}
	if !id.IsString() {
		r.raise("t.answer: the request must be one of t.calls(), or its id, got %s", r.shown(r.arg(0)))
	}
	c := r.pending(id.Text())
	status := r.checkStatus(&c, r.arg(1))
	body, err := r.bodyOf(r.arg(2))
	if err != nil {
		r.raise("t.answer: the body: %s", err)
	}
	if len(body) > 0 && !hasBody(c.Request, status) {
		r.warn("t.answer: the script gets no body with the status 204 or 304, or for HEAD")
	}
	headers, err := headersOf(r.arg(3), !c.Request.IsZero())
	if err != nil {
		r.raise("t.answer: the headers: %s", err)
	}
	command := scripting.EncodeAnswerWith(id.Text(), status, body, headers)
	wasPending := r.enter("t.answer", command)
	if !wasPending.Truth() {
		r.raise("t.answer: the request %s is not pending", id.Text())
	}
	for _, c := range r.calls(scripting.CallsQuery{IsHeld: true, IDs: []string{id.Text()}}) {
		r.raise("t.answer: the request is held: %s", c.Held)
	}
	return nil
}

// bodyOf returns a string as it is, and other values as JSON.
func (s *suite) bodyOf(v lua.Value) ([]byte, error) {
	if v.IsNil() {
		return nil, nil
	}
	if v.IsString() {
		return []byte(v.Text()), nil
	}
	return s.values.JSON(v)
}

// enter applies a reserved command, checks the invariant, and returns the result. A failure ends
// the test.
func (r *run) enter(what string, data []byte) lua.Value {
	return r.decoded(r.entered(what, data).Value)
}

// entered is enter without the decoding.
func (r *run) entered(what string, data []byte) core.Result {
	_, result, err := r.append(data)
	if err == nil && result.Failure != nil {
		err = result.Failure
	}
	if err == nil {
		err = r.invariant()
	}
	if err != nil {
		r.raise("%s: %s", what, err)
	}
	return result
}

// printer passes the output of the machine to a function, line by line.
type printer struct {
	print func(line string)
	warn  func(place, text string) // takes warnings instead; may be nil
}

// Accepts implements scripting.Printer.
func (p *printer) Accepts(bool) bool { return true }

// Print implements scripting.Printer.
func (p *printer) Print(o scripting.Output) {
	if o.Warning != "" && p.warn != nil {
		p.warn(o.Place, strings.TrimPrefix(o.Text, script.WarningPrefix))
		return
	}
	if o.Place != "" {
		p.print(fmt.Sprintf("%s: %s", o.Place, o.Text))
		return
	}
	p.print(o.Text)
	for _, call := range o.Traceback {
		p.print("  " + call)
	}
}
