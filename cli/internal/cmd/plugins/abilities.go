package plugins

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

// ability is an optional interface, under its name in docs/plugins/writing-plugins.md.
type ability struct {
	name string
	isOf func(plugin any) bool
}

var abilities = map[plugins.Kind][]ability{
	plugins.Store: {
		{"purge", is[core.ErasingStore]}, {"file checks", is[core.CheckedStore]},
		{"room", is[core.RoomStore]},
	},
	plugins.Transport: {{"causes of failures", is[core.Diagnoser]}},
	plugins.Machine: {
		{"digests", is[core.Digester]}, {"description", is[core.Describer]},
		{"list of commands", func(m any) bool { // a script is the same on all nodes
			return is[core.CommandLister](m) || is[*scripting.Machine](m)
		}},
		{"users", is[core.UserApplier]},
	},
}

func is[T any](plugin any) bool {
	_, ok := core.As[T](plugin)
	return ok
}

// notProvided returns the names of the abilities that an open plugin lacks.
func notProvided(kind plugins.Kind, plugin any) (names []string) {
	for _, a := range abilities[kind] {
		if !a.isOf(plugin) {
			names = append(names, a.name)
		}
	}
	return names
}

// notProvidedByTransport is notProvided for the transport of a suite.
func notProvidedByTransport(suite transporttest.Suite) ([]string, error) {
	probe, _, err := suite.Open(transporttest.Node{ID: 1, Cluster: 1}, fullInbox{})
	if err != nil {
		return nil, err
	}
	return notProvided(plugins.Transport, probe), probe.Close()
}

// fullInbox takes no message.
type fullInbox struct{}

func (fullInbox) Deliver([]core.Message) int { return 0 }
func (fullInbox) Unreachable(core.Addr)      {}
