package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/scripting/timekeeper"
)

// keepers fire the timers of the machines.
type keepers []*timekeeper.Keeper

// watch adds a keeper for a machine that has timers.
func (k *keepers) watch(g core.GroupID, m core.StateMachine) {
	if timed, ok := m.(timekeeper.Machine); ok {
		*k = append(*k, timekeeper.New(g, timed))
	}
}

// clock returns the clock of the configuration; default the system's.
func (p *parts) clock() core.Clock {
	if p.Clock == nil {
		return node.NewClock()
	}
	return p.Clock
}

// start starts all keepers.
func (k keepers) start(s core.Service, clock core.Clock) {
	for _, keeper := range k {
		keeper.Start(s, clock)
	}
}

// stop stops all keepers, after the node was closed.
func (k keepers) stop() {
	for _, keeper := range k {
		keeper.Close()
	}
}
