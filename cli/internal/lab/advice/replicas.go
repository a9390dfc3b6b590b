package advice

import "github.com/tidelock-raft/tidelock/core/directory"

// fewReplicas is the cause that ends by itself, once the lost nodes are replaced.
const fewReplicas = "few_replicas"

// awaitReplicas checks that the machines get their former numbers of replicas without a command.
func (o *operator) awaitReplicas() {
	if !o.mayLose() {
		return
	}
	for range asksPerNode {
		if g := o.Rest().Find(replicated, directory.Ready); g == nil || g.Wanted == 0 {
			break
		}
		o.judge(ruleCured).Succeeds(fewReplicas, nil)
		o.Pass(settleTime)
	}
	g := o.Rest().Find(replicated, directory.Ready)
	o.demand(ruleCured, "replicas", g == nil || len(g.Replicas) == 3,
		"after the cure, the machine with three replicas is %+v", g)
}
