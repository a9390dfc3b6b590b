package language5

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	lua "github.com/yuin/gopher-lua"
)

// failure converts an error of the VM to a Result. If the script has raised a table with a code and
// a message, as fail does, the Result has them.
func (s *interpreter) failure(p *sandbox.Problem) core.Result {
	if t, ok := p.Object.(*lua.LTable); ok && p.Kind == sandbox.Raised {
		fields, _ := s.vm.Plain(t)
		code, ok1 := fields.RawGetString("code").(lua.LString)
		message, ok2 := fields.RawGetString("message").(lua.LString)
		if ok1 && ok2 && script.IsCode(string(code)) {
			s.Choose(string(code))
			return script.Failed(string(code), string(message))
		}
	}
	if p.Kind == sandbox.Limit {
		return script.Failed(script.Limit, p.Text())
	}
	return script.Failed(script.Error, p.Text())
}

// fail is the global function: fail(code, message).
func fail(v *sandbox.VM) int {
	code, ok := v.L.Get(1).(lua.LString)
	if !ok || !script.IsCode(string(code)) {
		v.L.RaiseError("fail: the code must be a name like not_found, of at most %d small letters, "+
			"digits and _, and none of those that Tidelock uses itself", script.MaxCode)
	}
	message, ok := v.L.Get(2).(lua.LString)
	if !ok && v.L.Get(2) != lua.LNil {
		v.L.RaiseError("fail: the message must be a string")
	}
	t := v.L.CreateTable(0, 2)
	t.RawSetString("code", code)
	t.RawSetString("message", message)
	v.L.Error(t, 1)
	return 0
}
