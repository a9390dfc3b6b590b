package diagnose

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

var causeCommandNotEnabled = declareCause(cause{
	name: "command_not_enabled", severity: Warning, subject: subjectScripts,
	page:    "docs/plugins/embedding.md#add-a-command",
	meaning: "Only some nodes have a command of the machine in Go, so its calls are refused.",
})

// commandsNotEnabled detects an upgrade of a machine in Go that has not reached all nodes.
func commandsNotEnabled(v *View) []Finding {
	if v.Leader == nil || v.Leader.Node.Status.Commands == nil {
		return nil
	}
	waiting := v.Leader.Node.Status.Commands.Waiting
	var behind []*Replica
	for _, r := range v.Replicas {
		isAwaited := func(nodes []core.NodeID) bool { return slices.Contains(nodes, r.ID) }
		if slices.ContainsFunc(slices.Collect(maps.Values(waiting)), isAwaited) {
			behind = append(behind, r)
		}
	}
	if len(behind) == 0 {
		return nil
	}
	f := finding(Warning, causeCommandNotEnabled, behind, "some commands are not enabled (%.200s), "+
		"and wait for %s", strings.Join(slices.Sorted(maps.Keys(waiting)), ", "), names(behind))
	f.advise(do(actUpdate, "run the same version of the machine on all nodes, one node at a time").
		at(f.Nodes...))
	return []Finding{f}
}
