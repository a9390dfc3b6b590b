package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
)

// named executes the command byname.Name.
func (m *Machine) named(e *core.Entry, _ *arguments) (core.Result, error) {
	data, f := m.installed.Load().bind(m.writer, script.Command, e.Data)
	if f != nil {
		return core.Result{Failure: f}, nil
	}
	return m.applyCall(e, open(m.writer, data))
}

// queryNamed answers the query byname.Name.
func queryNamed(v *view, a *arguments) core.Result { return v.run(v.v, a.request) }

// bind returns the plain call that a request of package byname means to this script, of which s is
// an interpreter. It returns other requests as they are.
func (i *installedScript) bind(
	s *script.Script, kind script.Kind, request []byte,
) ([]byte, *core.Failure) {
	if _, ok := byname.FunctionOf(request); !ok {
		return request, nil
	}
	c, err := byname.Decode(request)
	if err != nil {
		return nil, script.Failed(BadArguments, err.Error()).Failure
	}
	f, ok := i.catalogue(s).functions[kind][c.Function]
	switch {
	case !ok:
		c.Arguments = nil // the script says that it has no such function
	case kind == script.Query && i.types != nil: // comments have no effect on commands
		c.ReadTexts(f)
	}
	if request, err = c.Bind(f.Parameters); err != nil {
		return nil, script.Failed(BadArguments, err.Error()).Failure
	}
	return request, nil
}

// query answers a query of the script in s, whether its arguments have names or positions.
func (i *installedScript) query(
	s *script.Script, on *state.View, request []byte, from script.Caller,
) core.Result {
	request, f := i.bind(s, script.Query, request)
	if f != nil {
		s.Reset()
		return core.Result{Failure: f}
	}
	return s.Query(on, request, from)
}
