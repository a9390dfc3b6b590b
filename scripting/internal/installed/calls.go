package installed

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
)

// Bind returns the plain call that a request of package byname means to this script, of which s is
// an interpreter. It returns other requests as they are.
func (i *Script) Bind(
	s *script.Script, kind script.Kind, request []byte,
) ([]byte, *core.Failure) {
	if _, ok := byname.FunctionOf(request); !ok {
		return request, nil
	}
	c, err := byname.Decode(request)
	if err != nil {
		return nil, script.Failed(script.BadArguments, err.Error()).Failure
	}
	listed := i.catalogue(s)
	f, ok := listed.functions[kind][c.Function]
	switch {
	case !ok:
		c.Arguments = nil // the script says that it has no such function
	case kind == script.Query && (i.types != nil || i.typed != nil): // APIs convert those of commands
		err = c.ReadTexts(i.Language, f, listed.names)
	}
	var plain []byte
	if err == nil {
		plain, err = c.Bind(f.Parameters)
	}
	if err != nil {
		countRejection(i.Recorder, kind, request)
		return nil, script.Failed(script.BadArguments, err.Error()).Failure
	}
	return plain, nil
}

// countRejection counts a call, plain or by name, whose arguments keep it from the script.
func countRejection(r *stats.Recorder, kind script.Kind, call []byte) {
	as := stats.Command
	if kind == script.Query {
		as = stats.Query
	}
	for f := range calls.Functions(call, kind == script.Query) {
		r.Reject(as, script.Text(f.Name))
	}
}

// Query answers a query of the script in s, whether its arguments have names or positions.
func (i *Script) Query(
	s *script.Script, on *state.View, request []byte, from script.Caller,
) core.Result {
	request, f := i.Bind(s, script.Query, request)
	if f != nil {
		s.Reset()
		return core.Result{Failure: f}
	}
	return s.Query(on, request, from)
}

// CheckTypes returns a failure if the arguments of a call, plain or by name, do not have the types
// that the script asks for by comments.Directive. With lua.Rules.EnforcedTypes, the call checks.
func (i *Script) CheckTypes(kind script.Kind, call []byte) *core.Failure {
	return i.types.check(i.Recorder, kind, call)
}

// CheckCommand returns a failure if a function that a command runs gets arguments of other types
// than it enforces.
func (i *Script) CheckCommand(command []byte) *core.Failure {
	if i.typed != nil {
		return i.typed.admit(i.Recorder, command)
	}
	return i.types.checkCommand(i.Recorder, command)
}
