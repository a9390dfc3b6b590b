package server

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// seedOf returns the state that was prepared for a group without a script to install.
func (p *parts) seedOf(g core.GroupID) (core.SnapshotMeta, error) {
	return core.SnapshotMeta{}, fmt.Errorf("node %d has no state to begin group %d with", p.ID, g)
}
