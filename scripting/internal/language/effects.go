package language

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// outside returns the effects. It raises an error outside commands.
func (s *interpreter) outside(f *lua.Frame, name string) *effects.Store {
	s.notInConvert(f, name)
	if s.Entry == nil || s.Effects == nil {
		s.notInEval(f)
		s.Poll.NeedsEntry = true
		f.Raisef("%s may be used in commands only", name)
	}
	return s.Effects
}

// chargedUser returns the user whose shares a call uses. A migration has none.
func (s *interpreter) chargedUser() string {
	if account := s.Effects.Payer(); account != "" {
		return account
	}
	if s.IsTimer || s.kind != script.Command {
		return ""
	}
	return s.Caller.User
}

// emit is the global function: emit(topic, value).
func (s *interpreter) emit(f *lua.Frame, args []lua.Value) []lua.Value {
	e, topic := s.outside(f, "emit"), lua.Arg(args, 0)
	if !topic.IsString() || topic.Text() == "" || len(topic.Text()) > effects.MaxTopic ||
		topic.Text()[0] == '@' {
		f.Raisef("emit: the topic must be a string of 1 to %d bytes that does not begin with @",
			effects.MaxTopic)
	}
	val := value.AppendString(value.AppendArray(s.Buf[:0], 2), topic.Text())
	val, err := s.encodeAt(f, val, lua.Arg(args, 1), 1)
	if err != nil {
		s.raise(f, "emit: this value cannot be stored: ", err)
	}
	s.Buf = val
	s.noteLoss(f, "event")
	f.Charge(20+len(val)/16, script.TimerCost+len(val))
	if err := e.Emit(val); err != nil {
		f.Raisef("emit: %s", err)
	}
	f.Discard(args)
	return nil
}

// timerAt is timer.at(ms, command, ...).
func (s *interpreter) timerAt(f *lua.Frame, args []lua.Value) []lua.Value {
	e := s.outside(f, "timer.at")
	due, whole := int64(0), false
	if ms := lua.Arg(args, 0); ms.IsNumber() {
		due, whole = value.Integer(ms.Float())
	}
	name := ""
	if n := lua.Arg(args, 1); n.IsString() {
		name = n.Text()
	}
	arguments := max(0, len(args)-2)
	command, known := s.Callable(name)
	switch {
	case !whole:
		f.Raisef("timer.at: the time must be an integer, in milliseconds, as ctx.time() is")
	case !known:
		f.Raisef("timer.at: %s has no command '%s'", s.Name, shownValue(lua.Arg(args, 1)))
	case arguments > script.MaxArguments || arguments > command.Parameters && !command.Variadic:
		f.Raisef("timer.at: %d arguments are too many for %s", arguments, name)
	}
	call := value.AppendString(value.AppendArray(s.Buf[:0], 1+arguments), name)
	head := len(call)
	for i := range arguments {
		var err error
		if call, err = s.encodeAt(f, call, args[2+i], 1); err != nil {
			s.raise(f, fmt.Sprintf("timer.at: argument %d of %s: ", i+1, name), err)
		}
	}
	s.Buf = call
	s.checkLater(f, "timer.at", name, call[head:], 0, arguments)
	s.noteLoss(f, "timer")
	f.Charge(20+len(call)/16, script.TimerCost+len(call))
	id, err := e.ScheduleFor(s.chargedUser(), due, call)
	if err != nil {
		f.Raisef("timer.at: %s", err)
	}
	return f.Give(lua.String(id.String()))
}

// checkLater raises an error if a command will refuse the encoded arguments from first to before
// count, with which a method calls it later.
func (s *interpreter) checkLater(
	f *lua.Frame, method, command string, encoded []byte, first, count int,
) {
	g, _ := s.Callable(command)
	if g.Types == nil {
		return
	}
	steps, problem := g.Types.Check(command, value.NewReader(encoded), first, count, s.stepsLeft())
	f.Charge(steps, 0)
	if problem != "" {
		s.lost = nil
		f.Raisef("%s: %s", method, problem)
	}
}

// timerCancel is timer.cancel(id).
func (s *interpreter) timerCancel(f *lua.Frame, args []lua.Value) []lua.Value {
	e, text := s.outside(f, "timer.cancel"), ""
	if id := lua.Arg(args, 0); id.IsString() {
		text = strings.Clone(script.Clip(id.Text(), 64))
	}
	f.Charge(20, 0)
	id, ok := effects.ParseTimer(text)
	if !ok {
		f.Raisef("timer.cancel: the id must be what timer.at returned")
	}
	had, err := e.Cancel(id)
	if err != nil {
		f.Raisef("timer.cancel: %s", err)
	}
	return f.Give(lua.Bool(had))
}
