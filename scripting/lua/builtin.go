package lua

import "strings"

// builtin is a function of the host.
type builtin struct {
	call Native
	most int    // the number of arguments that it uses
	name string // empty: it was not declared
}

// Declare names a function of the host, as in string.rep or map:get, and says how many arguments it
// uses. A call that has more in its text goes to Frame.NoteIgnored first.
func (v Value) Declare(name string, most int) { v.builtin().name, v.builtin().most = name, most }

// DeclaredName returns the name that Declare has given a value, or an empty string.
func (v Value) DeclaredName() string {
	if v.n != tagNative {
		return ""
	}
	return v.builtin().name
}

// NoteIgnored tells VM.OnIgnored if the running function of the host has an argument behind those
// that it uses. Three kinds do not count: nil, the further results of a call or of "...", and the
// arguments of a call that does not name the function, which may be meant for another one.
func (f *Frame) NoteIgnored(function string, args []Value, used int) {
	if f.vm.OnIgnored == nil || f.callee == nil {
		return
	}
	for i := used; i < min(f.callee.written, len(args)); i++ {
		if !args[i].IsNil() && f.callee.name == function[strings.LastIndexAny(function, ".:")+1:] {
			f.vm.OnIgnored(f, function, i)
			return
		}
	}
}

// IsFurtherResult reports whether argument i of the running function of the host is the second or a
// later result of a call, as the value in m:pairs(nil, m:last()).
func (f *Frame) IsFurtherResult(i int) bool {
	return f.callee != nil && f.callee.endsInCall && i >= f.callee.written
}
