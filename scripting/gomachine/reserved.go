package gomachine

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// other answers a call of a name that no function has.
func (m *machine) other(name string, isQuery bool) core.Result {
	code, machine := script.UnknownCommand, m.description.Name
	if isQuery {
		code = script.UnknownQuery
	}
	if name == reserved.Describe && isQuery {
		text, _ := json.Marshal(m.description) // has only strings and numbers
		return core.Result{Value: value.AppendString(nil, text)}
	}
	if what, ok := luaFeature(name, isQuery); ok {
		return script.Failed(code,
			fmt.Sprintf("the machine %s is written in Go, and has no %s", machine, what))
	}
	message := fmt.Sprintf("%s has no %s %.64q", machine, kindOf(isQuery), name)
	if m.functions[functionKey{name, !isQuery}] != nil {
		return script.Failed(code, message+"; it is a "+kindOf(!isQuery))
	}
	return script.Failed(code, message+"; it has: "+strings.Join(m.names(isQuery), ", "))
}

// Describe implements core.Describer.
func (m *machine) Describe() core.Description { return m.description }

// String names the machine in a status.
func (m *machine) String() string {
	return fmt.Sprintf("%s version %d", m.description.Name, m.description.Version)
}

// ActionOf returns what a user must be allowed to do for a call: the same as with a script.
func (m *machine) ActionOf(data []byte, isQuery bool) (a core.Action, note string) {
	return (*scripting.Machine).ActionOf(nil, data, isQuery) // reads only the call
}

// PartsOf returns no actions, because the machine runs no batch.
func (m *machine) PartsOf([]byte) []core.Action { return nil }
