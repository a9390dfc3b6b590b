package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
)

// clock returns the clock of the configuration; default the system's.
func (p *parts) clock() core.Clock {
	if p.Clock == nil {
		return node.NewClock()
	}
	return p.Clock
}
