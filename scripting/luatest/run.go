package luatest

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Failure is the failure of a test or a workload.
type Failure struct {
	Place   string // file:line
	Message string
}

// Error returns file:line: message.
func (f *Failure) Error() string { return f.Place + ": " + f.Message }

// failure converts an error in a function that begins at a line to a Failure.
func (s *suite) failure(f *File, err error, line int) *Failure {
	place, text, ok := reserved.CutPlace(s.values.Failure(err), f.Path)
	if !ok {
		place = fmt.Sprintf("%s:%d", f.Path, line)
	}
	return &Failure{place, text}
}

// run is a running test.
type run struct {
	*suite
	*world
	t        lua.Value
	frame    *lua.Frame // the frame of the function that calls a method of t
	args     []lua.Value
	commands []string

	readsTimers bool // the test has read the failures of timers
}

// Run runs a test of the file with a new machine. The error of a failed test is a *Failure. Run
// passes each line that the test or the machine prints to print, unless that is nil. A timer that
// crashes fails the test, unless the test reads t.events("@timer") afterwards.
func (f *File) Run(test Test, print func(line string)) error {
	return f.play(test, print, func(r *run, err error) error {
		if err != nil {
			failure := r.failure(f, err, test.Line)
			if len(r.crashes) > 0 { // probably the cause
				failure.Message += "\nbefore that, " + r.firstCrash().Error()
			}
			return failure
		}
		if err := r.finish(); err != nil {
			return &Failure{fmt.Sprintf("%s:%d", f.Path, test.Line), err.Error()}
		}
		return nil
	})
}

// play calls the function of a test with a new machine, and then end with the error of that call.
func (f *File) play(test Test, print func(line string), end func(*run, error) error) error {
	s, err := f.open()
	if err != nil {
		return err
	}
	function, ok := s.tests[test.Name]
	if !ok {
		return fmt.Errorf("%s has no test '%s'", f.Path, test.Name)
	}
	w, err := newWorld(f)
	if err == nil {
		err = w.count(f.Profile)
	}
	if err != nil {
		return err
	}
	s.print = print
	if print != nil {
		w.output = &printer{print, f.OnSuspicion}
		w.machine.UsePrinter(w.output)
	}
	r := &run{suite: s, world: w, commands: w.machine.Commands()}
	defer func() { r.close() }()
	defer r.reportTimers()
	class := &lua.Class{Methods: s.vm.Library(r.methods())}
	r.t = lua.FromObject(&lua.Object{Class: class, Name: "t"})
	s.vm.Seed(1, true)
	s.values.DecodeFor(function)
	_, err = s.vm.Call(function, r.t)
	return end(r, err)
}

// finish fires the timers that remain when a test ends, and returns what the test has overlooked.
// A test that reads the failures of timers may have left some that it expects to fail, so only
// those that are due fire after it.
func (r *run) finish() error {
	if err := r.settle(r.now); err != nil || r.readsTimers {
		return err
	}
	if r.output != nil { // what follows is not output of the test
		r.machine.UsePrinter(&printer{print: func(string) {}})
	}
	end := r.now
	f := r.follower(func(core.Entry, core.Result) error { return r.invariant() })
	f.after = func() error { return r.fault(nil) }
	if err := f.drain(); err != nil {
		return fmt.Errorf("%d ms after the end of the test, %w", r.now-end, cmp.Or(r.broken, err))
	}
	return nil
}

// settle advances the time after the end of a test, and returns the first fault.
func (r *run) settle(to int64) error {
	return r.fault(r.advance(to, func(core.Entry, core.Result) error { return r.invariant() }))
}

// fault returns the first fault after the clock has moved, with the error of that or nil.
func (r *run) fault(err error) error {
	if err = cmp.Or(r.broken, err, r.stoppedConversion()); err == nil && len(r.crashes) > 0 {
		err = fmt.Errorf("%v\n"+
			"timers with a script error: %d; a test that expects them reads t.events(%q)",
			r.firstCrash(), len(timerSet{}.add(r.crashes)), timerTopic)
	}
	return err
}

// The price of calls of the machine, in steps of the test.
const (
	entrySteps   = 100
	restoreSteps = 10_000

	scheduledSteps = 10 // in place of entrySteps, while the clock moves beside a schedule
)

// methods returns the functions of t. Tests may call them with a dot or with a colon.
func (r *run) methods() map[string]lua.Native {
	methods := map[string]lua.Native{}
	for name, f := range map[string]func() []lua.Value{
		"call": r.call, "query": r.query, "fails": r.fails, "request": r.requests,
		"equal": r.equal, "check": r.check, "as": r.as, "as_user": r.asUser,
		"advance": r.advances, "outage": r.outage, "time": r.time, "events": r.listEvents,
		"restore": r.restores, "calls": r.listCalls, "answer": r.answers,
		"start": r.start, "push": r.push, "step": r.step, "rollback": r.rollback,
	} {
		methods[name] = func(frame *lua.Frame, args []lua.Value) []lua.Value {
			if lua.Arg(args, 0) == r.t {
				args = args[1:]
			}
			frame.Charge(entrySteps, 0)
			r.frame, r.args = frame, args
			return f()
		}
	}
	return methods
}

func (r *run) raise(format string, args ...any) { r.frame.Raisef(format, args...) }

func (r *run) arg(i int) lua.Value { return lua.Arg(r.args, i) }

// call is t.call(command, ...), which returns what the command returns.
func (r *run) call() []lua.Value {
	name, args := r.request(0)
	return r.answer(name, args, r.command(name, args))
}

// query is t.query(name, ...), which returns what the query returns.
func (r *run) query() []lua.Value {
	name, args := r.request(0)
	return r.answer(name, args, r.ask(name, args))
}

// fails is t.fails(code, name, ...): it checks that a command or query fails with the code, and
// returns the message. A name that is neither, such as an internal one, is sent as a command unless
// the code is that of an unknown query.
func (r *run) fails() []lua.Value {
	if !r.arg(0).IsString() {
		r.raise("t.fails: the code must be a string, got %s", r.shown(r.arg(0)))
	}
	code := strings.Clone(r.arg(0).Text())
	name, args := r.request(1)
	do := r.ask
	if strings.HasPrefix(name, "@") || slices.Contains(r.commands, name) ||
		code != scripting.UnknownQuery && !slices.Contains(r.machine.Queries(), name) {
		do = r.command
	}
	result := do(name, args)
	switch f := result.Failure; {
	case f == nil:
		r.raise("%s: got %s, want the failure %s", showCall(name, args), show(result.Value), code)
	case f.Code != code:
		r.raise("%s: got the failure %s, want %s", showCall(name, args), f, code)
	}
	return r.frame.Give(lua.String(result.Failure.Message))
}

// request reads a name and arguments, from argument i on.
func (r *run) request(i int) (name string, args []any) {
	if !r.arg(i).IsString() {
		r.raise("the name of a command or query must be a string, got %s", r.shown(r.arg(i)))
	}
	name = strings.Clone(r.arg(i).Text())
	for _, v := range r.args[i+1:] {
		arg, err := r.toGo(v)
		if err != nil {
			r.raise("argument %d of %s: %s", len(args)+1, name, err)
		}
		args = append(args, arg)
	}
	return name, args
}

// command applies an entry with a call.
func (r *run) command(name string, args []any) core.Result {
	data := r.encode(name, args)
	if f := r.machine.Admit(data); f != nil {
		return core.Result{Failure: f}
	}
	_, result, err := r.append(data)
	if err == nil {
		r.called(name, false, result.Failure)
		err = r.invariant()
	}
	if err != nil {
		r.raise("after %s: %s", showCall(name, args), err)
	}
	return result
}

// ask makes a query of a call.
func (r *run) ask(name string, args []any) core.Result {
	result := r.machine.QueryWithClaims(r.encode(name, args), r.user.name, r.user.claims)
	r.called(name, true, result.Failure)
	return result
}

func (r *run) encode(name string, args []any) []byte {
	data, err := scripting.EncodeCallIn(r.language(), name, args...)
	if err != nil {
		r.raise("%s", err)
	}
	return data
}

// answer returns a result to the test. A failure ends the test.
func (r *run) answer(name string, args []any, result core.Result) []lua.Value {
	if result.Failure != nil {
		r.raise("%s: %s", showCall(name, args), result.Failure)
	}
	return r.frame.Give(r.decoded(result.Value))
}

// decoded converts a canonical value to a value of the test.
func (r *run) decoded(canonical []byte) lua.Value {
	v, err := r.values.Decode(canonical)
	if err != nil {
		r.raise("%s", err)
	}
	if r.suite.file.language == scripting.OldestLanguage {
		return r.spanGaps(v)
	}
	return v
}

// equal is t.equal(got, want, what). It compares tables by their contents.
func (r *run) equal() []lua.Value {
	var sides [2][]byte
	for i := range sides {
		var err error
		if sides[i], err = r.values.Encode(r.arg(i)); err != nil {
			r.raise("t.equal: %s", err)
		}
	}
	if !bytes.Equal(sides[0], sides[1]) {
		r.raise("%sgot %s, want %s", r.what(2), show(sides[0]), show(sides[1]))
	}
	return nil
}

// what returns an optional argument that describes the check.
func (r *run) what(i int) string {
	if v := r.arg(i); v.IsString() && v.Text() != "" {
		return v.Text() + ": "
	}
	return ""
}

// check is t.check(condition, what), which returns the condition.
func (r *run) check() []lua.Value {
	if !r.arg(0).Truth() {
		r.raise("%sgot %s, want neither false nor nil", r.what(1), r.shown(r.arg(0)))
	}
	return r.frame.Give(r.arg(0))
}

// maxAdvance is the limit of t.advance in milliseconds: a thousand years.
const maxAdvance = 1000 * 365 * 24 * 3600 * 1000

// advances is t.advance(ms), which returns how many timers and timeouts have fired.
func (r *run) advances() []lua.Value {
	return r.fireUntil("t.advance", r.now+r.milliseconds("t.advance"))
}

// outage is t.outage(ms): no entry is appended for that time, and the next has a new term.
func (r *run) outage() []lua.Value {
	r.now += r.milliseconds("t.outage")
	r.outages++
	return r.fireUntil("t.outage", r.now)
}

// milliseconds returns the argument of t.advance or t.outage.
func (r *run) milliseconds(function string) int64 {
	ms, whole := value.Integer(r.arg(0).Float())
	if !r.arg(0).IsNumber() || !whole || ms < 0 || ms > maxAdvance {
		r.raise("%s: the milliseconds must be a non-negative integer, got %s", function,
			r.shown(r.arg(0)))
	}
	return ms
}

// fireUntil advances the time for a function of t, and returns how many timers have fired.
func (r *run) fireUntil(function string, to int64) []lua.Value {
	fired, steps := 0.0, entrySteps
	if len(schedulesOf(r.machine)) > 0 {
		steps = scheduledSteps
	}
	err := r.advance(to, func(_ core.Entry, result core.Result) error {
		if n := r.decoded(result.Value); n.IsNumber() {
			fired += n.Float()
		}
		r.frame.Charge(steps, 0)
		return r.invariant()
	})
	if err != nil {
		r.raise("%s: %s", function, err)
	}
	if held := r.heldTimeout; held != nil {
		r.heldTimeout = nil
		r.raise("%s: %s", function, held)
	}
	return r.frame.Give(lua.Number(fired))
}

// time is t.time(): the result of ctx.time() in the next command.
func (r *run) time() []lua.Value { return r.frame.Give(lua.Number(float64(r.now))) }

// as is t.as(client): the result of ctx.client() in the following commands.
func (r *run) as() []lua.Value {
	v := r.arg(0)
	switch n := v.Float(); {
	case v.IsNil():
		r.client = 0
	case v.IsNumber() && n == float64(uint64(n)) && n >= 1 && n < 1<<53:
		r.client = uint64(n)
	default:
		r.raise("t.as: the client must be a positive integer or nil, got %s", r.shown(v))
	}
	return nil
}

// asUser is t.as_user(name, claims): the results of ctx.user() and ctx.claims() in the following
// commands and queries.
func (r *run) asUser() []lua.Value {
	from, err := r.callerOf(r.arg(0), r.arg(1))
	if err != nil {
		r.raise("t.as_user: %v", err)
	}
	r.user = from
	return nil
}

// listEvents is t.events(topic): the events of a topic, or all without one, each {topic, value}.
func (r *run) listEvents() []lua.Value {
	topic, list := r.arg(0), r.frame.NewTable(0, 0)
	if topic.IsString() && topic.Text() == timerTopic {
		r.readsTimers = true
		r.crashes, r.failedTimers = nil, nil
	}
	for _, e := range r.events {
		if !topic.IsString() || e.Topic == topic.Text() {
			pair := r.frame.NewTable(2, 0)
			r.frame.RawSet(pair, lua.Number(1), lua.String(e.Topic))
			r.frame.RawSet(pair, lua.Number(2), r.decoded(e.Value))
			r.frame.Append(list, lua.FromTable(pair))
		}
	}
	return r.frame.Give(lua.FromTable(list))
}

// restores is t.restore(): the test continues with a machine restored from a snapshot.
func (r *run) restores() []lua.Value {
	r.frame.Charge(restoreSteps, 0)
	if err := r.restore(); err != nil {
		r.raise("t.restore: %s", err)
	}
	return nil
}
