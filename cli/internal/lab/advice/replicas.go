package advice

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// fewReplicas is the cause that the operator cures last, once the lost nodes are replaced.
const fewReplicas = "few_replicas"

// restoreReplicas follows the first remedy of fewReplicas until that is gone, and checks that the
// machines have their former numbers of replicas. Below feature level 5, nothing records those.
func (o *operator) restoreReplicas() {
	if !o.mayLose() {
		return
	}
	y := asking{hasToken: true}
	for range asksPerNode {
		if g := o.Rest().Find(replicated, directory.Ready); g == nil || g.Wanted == 0 {
			break
		}
		y.endpoints = o.known()
		r, _ := o.console.why(y) // without a report, the operator asks again
		if at := slices.IndexFunc(r.Findings, func(f diagnose.Finding) bool {
			return f.Cause == fewReplicas
		}); at >= 0 {
			o.Note("remedy of %s: %s", fewReplicas, summary(r.Findings[at].Remedies[0]))
			o.carryOut(r.Findings[at].Remedies[0])
			o.judge(ruleCured).Succeeds(fewReplicas, nil)
		}
		o.Pass(settleTime)
	}
	g := o.Rest().Find(replicated, directory.Ready)
	o.demand(ruleCured, "replicas", g == nil || len(g.Replicas) == 3,
		"after the cure, the machine with three replicas is %+v", g)
}
