package language5

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	lua "github.com/yuin/gopher-lua"
)

// emitted is the global function: emit(topic, value).
func (s *interpreter) emitted(*sandbox.VM) int {
	L := s.vm.L
	e := s.outside("emit")
	topic, ok := L.Get(1).(lua.LString)
	if !ok || topic == "" || len(topic) > effects.MaxTopic || topic[0] == '@' {
		L.RaiseError("emit: the topic must be a string of 1 to %d bytes that does not begin with @",
			effects.MaxTopic)
	}
	val := value.AppendString(value.AppendArray(s.Buf[:0], 2), string(topic))
	val, err := s.encode(val, L.Get(2), 1)
	if err != nil {
		L.RaiseError("emit: this value cannot be stored: %s", err)
	}
	s.Buf = val
	s.vm.Charge(20+len(val)/16, script.TimerCost+len(val))
	if err := e.Emit(val); err != nil {
		L.RaiseError("emit: %s", err)
	}
	return 0
}

// timerFunctions are the functions of the table timer.
func (s *interpreter) timerFunctions() map[string]sandbox.Function {
	return map[string]sandbox.Function{"at": s.timerAt, "cancel": s.timerCancel}
}

// timerAt is timer.at(ms, command, ...).
func (s *interpreter) timerAt(v *sandbox.VM) int {
	e := s.outside("timer.at")
	due, whole := int64(0), false
	if ms, ok := v.L.Get(1).(lua.LNumber); ok {
		due, whole = value.Integer(float64(ms))
	}
	name, _ := v.L.Get(2).(lua.LString)
	arguments := max(0, v.L.GetTop()-2)
	switch f := s.functions[script.Command][string(name)]; {
	case !whole:
		v.L.RaiseError("timer.at: the time must be an integer, in milliseconds, as ctx.time() is")
	case f == nil:
		v.L.RaiseError("timer.at: %s has no command '%s'", s.Name, shown(v.L.Get(2)))
	case arguments > script.MaxArguments ||
		arguments > int(f.Proto.NumParameters) && f.Proto.IsVarArg == 0:
		v.L.RaiseError("timer.at: %d arguments are too many for %s", arguments, string(name))
	}
	call := value.AppendString(value.AppendArray(s.Buf[:0], 1+arguments), string(name))
	for i := range arguments {
		var err error
		if call, err = s.encode(call, v.L.Get(3+i), 1); err != nil {
			v.L.RaiseError("timer.at: argument %d of %s: %s", i+1, string(name), err)
		}
	}
	s.Buf = call
	v.Charge(20+len(call)/16, script.TimerCost+len(call))
	id, err := e.Schedule(due, call)
	if err != nil {
		v.L.RaiseError("timer.at: %s", err)
	}
	v.L.Push(lua.LString(id.String()))
	return 1
}

// timerCancel is timer.cancel(id).
func (s *interpreter) timerCancel(v *sandbox.VM) int {
	e := s.outside("timer.cancel")
	text, _ := v.L.Get(1).(lua.LString)
	v.Charge(20, 0)
	id, ok := effects.ParseTimer(string(text[:min(len(text), 64)]))
	if !ok {
		v.L.RaiseError("timer.cancel: the id must be what timer.at returned")
	}
	had, err := e.Cancel(id)
	if err != nil {
		v.L.RaiseError("timer.cancel: %s", err)
	}
	v.L.Push(lua.LBool(had))
	return 1
}

// outside returns the effects, for a function that only commands may use.
func (s *interpreter) outside(name string) *effects.Store {
	if s.Entry == nil || s.Effects == nil {
		s.vm.L.RaiseError("%s may be used in commands only", name)
	}
	return s.Effects
}
