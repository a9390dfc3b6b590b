package gomachine

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
)

// Register adds the machine of s to the plugins of this program, under s.Name. Call it once, before
// a node starts. The errors of New are those of starting a node; panics go to the log of the node.
func Register(s Spec) {
	plugins.RegisterMachine(s.Name, func(e plugins.Env, _ struct{}) (core.StateMachine, error) {
		return open(s, e.Log)
	})
}
