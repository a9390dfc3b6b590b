package language

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The prices of storing a call, excluding its bytes, and of storing its deadline.
const callSteps, deadlineSteps = 200, 50

// maxWithin is the limit of the option within, in milliseconds: a year.
const maxWithin = 366 * 24 * 3600 * 1000

// serviceName is what a script has of a service.
type serviceName string

// defineServices defines the global function service.
func (s *interpreter) defineServices() {
	methods := map[string]lua.Native{"call": s.call}
	if s.Rules.Additions8 {
		methods["request"] = s.request
	}
	s.services = &lua.Class{Methods: s.vm.Library(s.traceAll("", methods))}
	s.vm.Define("service", lua.FromNative(s.declareService))
}

// declareService is the global function: service(name).
func (s *interpreter) declareService(f *lua.Frame, args []lua.Value) []lua.Value {
	name := lua.Arg(args, 0)
	f.Charge(40+len(s.Services), 256)
	switch {
	case !s.vm.Loading():
		f.Raisef("service may be used only while the script loads, outside all functions")
	case !name.IsString() || !script.IsName(name.Text()) ||
		strings.ToLower(name.Text()) != name.Text():
		f.Raisef("service: the name must be small letters, digits, _ or -, at most %d", state.MaxName)
	case slices.Contains(s.Services, name.Text()):
		f.Raisef("the service '%s' is declared twice; keep the first in a local", name.Text())
	case len(s.Services) == script.MaxServices:
		f.Raisef("more than %d services", script.MaxServices)
	case len(s.Names()) >= state.MaxCollections:
		f.Raisef("more than %d collections", state.MaxCollections)
	}
	own := strings.Clone(name.Text())
	s.Services = append(s.Services, own)
	return f.Give(lua.FromObject(&lua.Object{
		Class: s.services, Value: serviceName(own), Name: "service '" + own + "'",
	}))
}

// call is service:call(body, command, ...). It returns the id of the call. In place of the command
// it takes a table of command and within.
func (s *interpreter) call(f *lua.Frame, args []lua.Value) []lua.Value {
	c := s.newCall(f, "call", args)
	c.Body = s.bodyOf(f, "call", lua.Arg(args, 1))
	if options := lua.Arg(args, 2); s.Rules.Deadlines && options.Table() != nil {
		t := s.fields(f, "call", options)
		s.setDeadline(f, "call", &c, t.Field("within"))
		args = slices.Clone(args)
		args[2] = t.Field("command")
	}
	return s.queueCall(f, "call", &c, args)
}

// setDeadline applies the option within, which may be nil, to a new call.
func (s *interpreter) setDeadline(
	f *lua.Frame, method string, c *script.OutsideCall, within lua.Value,
) {
	if within.IsNil() {
		return
	}
	if !within.IsNumber() || !(within.Float() > 0 && within.Float() <= maxWithin) {
		f.Raisef("%s: within must be a positive number of milliseconds, at most 366 days, not %s",
			method, s.shownAmount(within))
	}
	f.Charge(deadlineSteps, 128)
	c.Deadline = c.Time + int64(math.Ceil(within.Float()))
}

// newCall returns an empty call to the service whose method was called.
func (s *interpreter) newCall(f *lua.Frame, method string, args []lua.Value) script.OutsideCall {
	var service serviceName
	if o := lua.Arg(args, 0).Object(); o != nil {
		service, _ = o.Value.(serviceName)
	}
	if service == "" {
		f.Raisef("call methods with a colon, as in payments:call(body)")
	}
	s.outside(f, method)
	return script.OutsideCall{
		Service: string(service), Group: s.Group, Made: s.Entry.Position, Time: s.Entry.Time / 1e6,
	}
}

// queueCall stores a call with the command that args name, and returns its id.
func (s *interpreter) queueCall(
	f *lua.Frame, method string, c *script.OutsideCall, args []lua.Value,
) []lua.Value {
	effects := s.Effects
	if len(args) > 2 {
		c.Command, c.Arguments = s.callbackOf(f, method, args[2], args[3:])
	}
	size := len(c.Body) + len(c.Arguments) + c.Request.Size()
	if size > script.MaxOutsideCall {
		f.Raisef("%s: body and arguments have %d bytes, at most %d are allowed", method, size,
			script.MaxOutsideCall)
	}
	f.Charge(callSteps+size/16, 512+2*size)
	box := script.Outbox{View: s.View, Space: s.Space, At: len(s.Collections) + len(s.Companions)}
	load := box.Load(c.Service)
	s.checkRoom(f, box, load, size)
	if user := s.chargedUser(); user != "" && (effects.IsCharged(load.Bytes, script.MaxOutboxBytes) ||
		effects.IsCharged(load.Pending+load.Held, script.MaxOutbox)) {
		c.User = s.chooseShare(f, box, load, user, size)
	}
	number := effects.NewID()
	c.ID, c.Number = script.CallID(c.Service, number), binary.BigEndian.Uint32(number[8:])
	c.Queued, s.Wrote = c.Time, true
	box.Add(c)
	return f.Give(lua.String(c.ID))
}

// bodyOf returns the body of a call as JSON.
func (s *interpreter) bodyOf(f *lua.Frame, method string, v lua.Value) string {
	if v.IsNil() {
		f.Raisef("call: the body is missing; json.object() is an empty one")
	}
	encoded, err := s.encodeFor(f, true, s.Buf[:0], v)
	var text []byte
	if err == nil {
		s.Buf = encoded
		f.Charge(len(encoded)/2, 8*len(encoded))
		text, err = s.writeJSON(nil, encoded, false)
	}
	if err != nil {
		s.raise(f, method+": the body: ", err)
	}
	return script.Text(text)
}

// callbackOf checks the command that gets the answer, and encodes its further arguments.
func (s *interpreter) callbackOf(
	f *lua.Frame, method string, command lua.Value, args []lua.Value,
) (name, arguments string) {
	if command.IsNil() && len(args) == 0 {
		return "", ""
	}
	if command.IsString() {
		name = command.Text()
	}
	switch signature, ok := s.Internal[name]; {
	case s.Rules.Deadlines && method == "request" && command.Kind() == lua.KindTable:
		f.Raisef(`request: the command must be a name, not a table; write ` +
			`request({ within = ms, ... }, "name")`)
	case !ok:
		f.Raisef("%s: internal has no function '%s'; clients could forge the answer for a command",
			method, shownValue(command))
	case len(args) >= script.MaxArguments || len(args) >= signature.Parameters && !signature.Variadic:
		f.Raisef("%s: the answer and %d arguments are too many for %s", method, len(args), name)
	}
	encoded := value.AppendArray(s.Buf[:0], len(args))
	head := len(encoded)
	for i, v := range args {
		var err error
		if encoded, err = s.encodeAt(f, encoded, v, 1); err != nil {
			s.raise(f, fmt.Sprintf("%s: argument %d of %s: ", method, i+2, name), err)
		}
	}
	s.Buf = encoded
	s.checkLater(f, method, name, encoded[head:], 1, 1+len(args))
	f.Charge(len(encoded)/16, len(encoded))
	return name, string(encoded)
}

// chooseShare returns the OutsideCall.User of a new call of a user. It raises an error if the user
// may add none. Timers and answers go on in the user's share of the reserve.
func (s *interpreter) chooseShare(
	f *lua.Frame, box script.Outbox, load script.ServiceLoad, user string, size int,
) string {
	ordinary, reserve := box.Split(load)
	switch {
	case ordinary.Bytes+size <= script.MaxOutboxBytes && box.HasShare(ordinary, "", user):
	case s.IsTimer && box.HasShare(reserve, script.InReserve, user):
		return script.InReserve + user
	default:
		s.raiseFailure(f, lua.String(script.OutboxFull), lua.String(fmt.Sprintf(
			"user %s has used its share of the calls to %s that have not ended", user, load.Service)))
	}
	return user
}

// checkRoom raises an error if the outbox has no room for a call. Commands that no client can
// repeat have a reserve.
func (s *interpreter) checkRoom(
	f *lua.Frame, box script.Outbox, load script.ServiceLoad, size int,
) {
	calls, bytes := script.MaxOutbox, script.MaxOutboxBytes
	if s.IsTimer || s.kind != script.Command {
		calls, bytes = calls*script.OutboxReserve, bytes*script.OutboxReserve
	} else {
		load, _ = box.Split(load)
	}
	if load.Pending+load.Held >= calls || load.Bytes+size > bytes {
		s.raiseFailure(f, lua.String(script.OutboxFull), lua.String(fmt.Sprintf(
			"the calls to %s that have not ended would exceed %d, or %d MiB", load.Service, calls,
			bytes>>20)))
	}
}
