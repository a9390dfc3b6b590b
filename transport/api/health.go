package api

import (
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// maxLag is how many entries a replica that is ready may have to apply.
const maxLag = 10_000

// Check is one condition of a node that is ready.
type Check struct {
	Name    string `json:"name"`
	OK      bool   `json:"ok"`
	Message string `json:"message,omitempty"` // what is wrong
}

// Checks returns the conditions of a node that should get requests, and whether all hold.
func Checks(s core.NodeStatus, isDraining bool) (checks []Check, isReady bool) {
	g, _ := s.Group(core.DefaultGroup) // zero for a node that has stopped
	stopped := "the node is stopping"
	if !isDraining {
		stopped = cmp.Or(s.Unreached, stopped)
	}
	differs := "the state differs from that of the majority"
	if g.Replay != nil && g.Replay.State == core.ReplayDiffers {
		differs = fmt.Sprintf("the state at index %d differs from that of the run before", g.Replay.Index)
	}
	checks = []Check{
		{"running", !isDraining && len(s.Groups) > 0, stopped},
		{"leader", g.Leader != 0, "no leader is known"},
		{"replica", g.CommitIndex-min(g.AppliedIndex, g.CommitIndex) <= maxLag,
			fmt.Sprintf("applied up to entry %d of %d", g.AppliedIndex, g.CommitIndex)},
		{"requests", g.Unready == "" && g.Role != "removed", cmp.Or(g.Unready, "the node was removed")},
		{"state", g.Quarantined == nil, differs},
		{"disk", s.Disk == nil || s.Disk.State == core.DiskOK, "the disk is not writable"},
	}
	isReady = true
	for i := range checks {
		if checks[i].OK {
			checks[i].Message = ""
		}
		isReady = isReady && checks[i].OK
	}
	return checks, isReady
}
