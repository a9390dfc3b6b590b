package sim

import (
	"math/rand/v2"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// commandTypes has the types of the parameters of each command, if the script has them checked.
type commandTypes map[string][]*valuetype.Type

func typesOf(d core.Description) commandTypes {
	types, names := commandTypes{}, valuetype.NamesOf(d.Named)
	for _, f := range d.Functions {
		if f.IsQuery || !d.ChecksTypes {
			continue
		}
		for _, a := range f.Annotations {
			types[f.Name] = append(types[f.Name], names.OrAny(a.Type))
		}
	}
	return types
}

// maxDraws bounds the search for an argument of a type.
const maxDraws = 50

// typed returns arg if it has the type of parameter i of a command, and otherwise draws another.
func (m *machine) typed(rng *rand.Rand, command string, i int, arg any) any {
	types := m.types[command]
	for n := 0; i < len(types) && n < maxDraws && !accepts(types[i], arg); n++ {
		if list := types[i].Literals(); len(list) > 0 {
			return list[rng.IntN(len(list))]
		}
		arg = pools[rng.IntN(len(pools))](rng)
	}
	return arg
}

// admits reports whether a real leader would append a command to the log.
func (m *machine) admits(command string, args []any) bool {
	for i, t := range m.types[command] {
		if i < len(args) && !accepts(t, args[i]) || i >= len(args) && !t.IsOptional() {
			return false
		}
	}
	return true
}

// admitted returns the operation for a command, or a query instead of one that a real leader would
// keep out of the log.
func (l *workload) admitted(command string, args []any) *sim.Operation {
	op := &sim.Operation{Name: command, Args: args}
	if !l.m.admits(command, args) {
		l.watcher.calls.count(op, &core.Failure{Code: scripting.BadArguments,
			Message: "the arguments do not have the declared types"}, false)
		l.watcher.calls.fates[sim.Acked]++
		return l.query()
	}
	return op
}

func accepts(t *valuetype.Type, arg any) bool {
	data, err := value.FromAny(nil, arg)
	return err == nil && t.Accepts(data)
}
