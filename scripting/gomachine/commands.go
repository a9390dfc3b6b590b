package gomachine

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Commands implements core.CommandLister.
func (m *machine) Commands() []string { return m.names(false) }

// CommandName implements core.CommandLister. A call for a feature of Lua machines has no name, so
// that the machine answers it.
func (m *machine) CommandName(call []byte) string {
	c, err := script.OpenCall(call)
	if err != nil {
		return ""
	}
	if f := m.functions[functionKey{string(c.Name), false}]; f != nil {
		return f.Name // without a copy
	}
	if _, ok := luaFeature(string(c.Name), false); ok {
		return ""
	}
	if len(c.Name) == 0 {
		return " " // no command has this name either, and the machine would list its own commands
	}
	return string(c.Name)
}

// names returns the sorted names of the commands or of the queries.
func (m *machine) names(isQuery bool) (names []string) {
	for _, f := range m.description.Functions {
		if f.IsQuery == isQuery {
			names = append(names, f.Name)
		}
	}
	return names
}

// luaFeature returns the feature of Lua machines that a call is about, such as "timers".
func luaFeature(name string, isQuery bool) (feature string, ok bool) {
	feature, ok = calls.Subject(name)
	isPollCommand := name == reserved.Poll && !isQuery
	return feature, ok && !isPollCommand
}
