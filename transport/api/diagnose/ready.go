package diagnose

import "slices"

var causeNotReady = declareCause(cause{name: "not_ready"})

// notReady detects nodes that say that requests would fail there, where no other finding gives
// the cause. So a report is never empty while a node is not ready.
func notReady(v *View, others []Finding) (list []Finding) {
	if v.Leader == nil && v.RemoteLeader == nil {
		return nil // the other findings say why there is none
	}
	for _, r := range v.answered() {
		reason := r.Group.Unready
		if reason == "" && r.Group.Leader == 0 {
			reason = "it knows no leader"
		}
		isExplained := slices.ContainsFunc(others, func(f Finding) bool {
			return slices.Contains(f.Nodes, r.ID) && (f.Severity == Error || f.cause().explainsUnready)
		})
		if reason == "" || isExplained {
			continue
		}
		f := r.finding(Warning, causeNotReady, "requests at node %d would fail now", r.ID)
		f.saw("%s", reason)
		f.advise(askAgain("in a few seconds"))
		f.adviseIf(persists(), do(actFixHost, "check the load of its host and its network path to the "+
			"leader").at(r.ID))
		list = append(list, f)
	}
	return list
}
