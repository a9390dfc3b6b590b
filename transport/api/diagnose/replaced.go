package diagnose

import "github.com/tidelock-raft/tidelock/core"

var causeReplicaReplaced = declareCause(cause{
	name: "replica_replaced", severity: Warning, subject: subjectDamage,
	page:  "docs/operate/recover.md#damaged-files",
	scope: ofMachine,
	meaning: "A node has deleted a damaged replica in the last 10 minutes, and fetched it again. " +
		"Check its disk.",
})

// replacedReplicas detects damaged replicas that their nodes have replaced recently.
func replacedReplicas(v *View) []Finding {
	f := newMerged(Warning, causeReplicaReplaced)
	for _, h := range v.census.Nodes {
		for _, r := range h.Replicas {
			if r.Replaced != "" {
				f.add(r.Name, []core.NodeID{h.Node}, "node %d: %s", h.Node, r.Replaced)
			}
		}
	}
	return f.end("damaged replicas of %s were deleted and fetched again", func(string) {
		f.advise(do(actFixHost, "no write is lost; check the disks of these nodes, because damage may "+
			"recur").at(f.Nodes...), do(actWait, "this warning ends 10 minutes after the repair"))
	})
}
