package luatest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Services answers calls to outside services with the functions in the field services of a test
// file. It is not safe for concurrent use.
type Services struct {
	suite *suite
	rng   *rand.Rand
}

// ServiceNames returns the sorted names of the services that the file answers for.
func (f *File) ServiceNames() []string { return slices.Clone(f.services) }

// Services returns the services of the file. They draw only from source.
func (f *File) Services(source rand.Source) (*Services, error) {
	s, err := f.open()
	if err != nil {
		return nil, err
	}
	return &Services{s, rand.New(source)}, nil
}

// Answer returns the response of a service to a request with an idempotency key and a body in JSON.
// The status is zero if there is no response. The error is a *Failure if the function of the
// service raises an error or returns no status of HTTP.
func (s *Services) Answer(service, key, request string) (status int, body []byte, err error) {
	r, err := s.Respond(service, Received{Key: key, Body: request})
	return r.Status, r.Body, err
}

// Respond is Answer for any call, also one of service:request.
func (s *Services) Respond(service string, c Received) (r Response, err error) {
	file := s.suite.file
	function, ok := s.suite.services[service]
	if !ok {
		return r, fmt.Errorf("%s has no service '%s'", file.Path, service)
	}
	fields := s.suite.requestFields(c.Request)
	fields["key"], fields["body"] = lua.String(c.Key), lua.String(c.Body)
	call := s.suite.record(fields)
	var first, second, third lua.Value
	_, err = s.suite.vm.Call(lua.FromNative(func(f *lua.Frame, _ []lua.Value) []lua.Value {
		results := f.Call(function, call, randomOf(s.rng))
		first, second, third = lua.Arg(results, 0), lua.Arg(results, 1), lua.Arg(results, 2)
		return nil
	}))
	_, line := lua.Declared(function)
	if err != nil {
		return r, s.suite.failure(file, err, line)
	}
	n, whole := value.Integer(first.Float())
	switch {
	case first.IsNil():
		return r, nil
	case !first.IsNumber() || !whole || n < 100 || n > 599:
		err = fmt.Errorf("got %s, want a status from 100 to 599 or nil", s.suite.shown(first))
	default:
		if r.Body, err = s.suite.bodyOf(second); err == nil && !c.Request.IsZero() {
			r.Headers, err = headersOf(third, true)
		}
	}
	if err != nil {
		return Response{}, &Failure{fmt.Sprintf("%s:%d", file.Path, line),
			fmt.Sprintf("the answer of the service %s: %v", service, err)}
	}
	r.Status = int(n)
	return r, nil
}

// readServices reads the field services of the table that the file returned.
func (s *suite) readServices(v lua.Value) {
	if v.Table() == nil {
		s.refuse("services is a %s; it must be a table of functions", v.TypeName())
		return
	}
	for k, v := range v.Table().All {
		switch {
		case !k.IsString() || !slices.Contains(s.file.declared, k.Text()):
			s.refuse("services has a field %s; the script declares no such service", s.shown(k))
		case v.Kind() != lua.KindClosure:
			s.refuse("the service '%s' is a %s; it must be a function of the file", k.Text(), v.TypeName())
		default:
			s.services[k.Text()] = v
		}
	}
}

// record returns a table with the fields that are not nil.
func (s *suite) record(fields map[string]lua.Value) lua.Value {
	t := lua.Map(len(fields))
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !fields[name].IsNil() {
			s.vm.Fill(t, lua.String(name), fields[name])
		}
	}
	return lua.FromTable(t)
}

// maxUnderWay is the number of calls to a service that a node sends at a time. Any of them may be
// answered first.
const maxUnderWay = 16

// answer is the final response to a pending call.
type answer struct {
	command   []byte
	statement string // the test statement that gives this answer
}

// drawAnswer passes a pending call to its service. Equal seeds and states give equal results. It
// returns false if no call is to be answered; the answer is zero unless the response is final.
func (w *world) drawAnswer(seed uint64) (a answer, ok bool, err error) {
	outbox, _ := w.machine.Outbox()
	loads := slices.DeleteFunc(slices.Clone(outbox.Loads), func(l scripting.ServiceLoad) bool {
		return l.Pending == 0 || !slices.Contains(w.file.services, l.Service)
	})
	if len(loads) == 0 {
		return a, false, nil
	}
	if w.services == nil {
		if w.services, err = w.file.Services(nil); err != nil {
			return a, false, err
		}
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	var calls []listedCall
	for len(calls) == 0 && len(loads) > 0 && err == nil {
		i := rng.IntN(len(loads))
		calls, err = w.underWay(loads[i].Service)
		loads = slices.Delete(loads, i, i+1)
	}
	if len(calls) == 0 || err != nil {
		return a, false, err
	}
	c := calls[rng.IntN(len(calls))]
	w.services.rng = rng
	r, err := w.services.Respond(c.Service, Received{c.Key(), c.Body, c.Request})
	if err != nil || !w.file.isFinal(c.Service, r.Status) {
		return a, true, err
	}
	return answer{
		scripting.EncodeAnswerWith(c.ID, r.Status, r.Body, r.Headers),
		fmt.Sprintf("t.answer(t.calls(%q)[%d], %d, %s%s)", c.Service, c.place, r.Status,
			show(value.AppendString(nil, r.Body)), headersArgument(r.Headers)),
	}, true, nil
}

// listedCall is a call with its place in t.calls(service).
type listedCall struct {
	scripting.OutsideCall
	place int
}

// underWay returns the calls to a service that may be answered next.
func (w *world) underWay(service string) (calls []listedCall, _ error) {
	q, place := scripting.CallsQuery{Service: service}, 0
	for more := true; more && len(calls) < maxUnderWay; {
		q.Limit = maxUnderWay - len(calls)
		page, hasMore, err := listCalls(w.machine, q)
		if err != nil {
			return nil, err
		}
		for _, c := range page {
			place, q.After = place+1, c.ID
			if !isUnanswered(&c) {
				calls = append(calls, listedCall{c, place})
			}
		}
		more = hasMore
	}
	return calls, nil
}

// listCalls returns a page of calls.
func listCalls(
	m *scripting.Machine, q scripting.CallsQuery,
) (calls []scripting.OutsideCall, more bool, err error) {
	return scripting.DecodeCalls(m.Query(scripting.EncodeCallsQuery(q)).Value)
}

// CheckAnswer looks at a command that the machine has applied. If that is the answer to a call
// which is held now, outcome is "held:" and the code of the failure. If the function that got the
// answer has crashed, as IsCrash defines it, there is an error too.
func CheckAnswer(m *scripting.Machine, command []byte) (outcome string, _ error) {
	if !scripting.IsAnswer(command) {
		return "", nil
	}
	decoded, err := scripting.DecodeValue(command)
	fields, _ := decoded.([]any)
	if err != nil || len(fields) < 2 {
		return "", nil // the machine has refused it
	}
	q := scripting.CallsQuery{IsHeld: true, IDs: []string{fmt.Sprint(fields[1])}}
	held, _, err := listCalls(m, q)
	if err != nil || len(held) == 0 {
		return "", err
	}
	f := reserved.HeldFailure(held[0].Held)
	if IsCrash(f) {
		err = fmt.Errorf("%s had a script error on the answer %d of %s: %w", held[0].Command,
			held[0].Status, held[0].Service, f)
	}
	return "held:" + f.Code, err
}
