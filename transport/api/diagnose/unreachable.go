package diagnose

import (
	"github.com/tidelock-raft/tidelock/core"
)

var causeDown = declareCause(cause{
	name: "down", severity: Error, subject: subjectNodes,
	page:         "docs/operate/recover.md#a-node-is-lost",
	needsCluster: true,
	meaning:      "A member is unreachable.",
})

// isDown reports whether a member without a status does not answer the leader either. If the leader
// cannot be asked, the other voters are.
func (v *View) isDown(r *Replica) bool {
	if v.RemoteLeader != nil {
		return !r.Node.refuses() && (v.isMissed(r) || v.witnessMisses(r)) && !v.isKnownToRun(r)
	}
	return (v.Leader == nil || !r.Member.Alive) && !v.mayRun(r)
}

// down detects members that answer neither this client nor the other nodes.
func down(v *View, r *Replica) *Finding {
	if !v.isDown(r) || v.explained(r, nil) || v.olderCopyOf(r).Node != 0 {
		return nil
	}
	f := r.finding(Error, causeDown, "node %d is down or unreachable", r.ID)
	f.saw("%s", v.describeAbsence(r))
	if v.isDisplaced(r) {
		f.advise(start(r.ID).saying("start node %d on its data at any other address, where discovery "+
			"finds it", r.ID))
		v.explainHealing(&f, r)
		v.adviseOnGone(&f, r.ID)
		return &f
	}
	f.advise(start(r.ID))
	refuses := when(ifRefuses, []core.NodeID{r.ID}, "it refuses to start")
	f.adviseIf(refuses, run("raft-client cluster why --data DIR").as(actAskThere).at(r.ID))
	f.adviseIf(refuses, do(actFollowError, "do what its error says").at(r.ID))
	// A directory that is only damaged may still have the only copy of a machine.
	gone := when(ifDirGone, []core.NodeID{r.ID}, "the data directory of node %d is gone", r.ID)
	f.adviseIf(gone, v.startEmpty(r.ID))
	f.adviseIf(persists(), do(actFixNetwork, "repair the network to it").at(r.ID))
	v.explainHealing(&f, r)
	v.adviseOnGone(&f, r.ID)
	return &f
}

var causeAPIUnreachable = declareCause(cause{
	name: "api_unreachable", severity: errorOrWarning, subject: subjectNetwork,
	page: "docs/operate/hosts.md#ports",
	meaning: "A node's client port does not answer. It is an error unless another node knows that " +
		"this voter works.",
})

// apiUnreachable detects members that do not answer this client but may run: the leader hears them,
// or the leader does not answer either.
func apiUnreachable(v *View, r *Replica) *Finding {
	severity, text := Warning, "node %d participates, but cannot be queried from here"
	switch {
	case r.Node.refuses() || !v.isLed() || v.isDown(r) || v.witnessBlames(r) && !v.witnessReaches(r):
		return nil
	case r == v.RemoteLeader:
		text = "node %d leads, but cannot be queried from here"
	case v.RemoteLeader != nil && v.isVouchedFor(r):
	case v.RemoteLeader != nil:
		text = "node %d cannot be queried from here, and no node that answers knows whether it works"
		if r.isVoter() {
			severity = Error
		}
	case !r.Member.Alive:
		return nil
	case r.isVoter() && r.Member.Barred && !v.witnessReaches(r):
		severity = Error
		text = "node %d cannot be queried from here, and tells its leader that it must not lead: it " +
			"is in quarantine, or lacks a working disk or memory"
	case r.Node == nil:
		return nil
	}
	f := r.finding(severity, causeAPIUnreachable, text, r.ID)
	if r.Node == nil {
		f.saw("it was not found at any address derived from %s, its peer address",
			r.Member.Addr)
	} else {
		f.saw("%s: %s", r.Node.Endpoint, r.Node.Error)
	}
	f.advise(run("raft-client cluster why --endpoints %d=HOST:PORT", r.ID).as(actAskThere).
		saying("with the address of its --api-listen"))
	f.advise(do(actFixNetwork, "or open the way from here to its client port").at(r.ID))
	return &f
}
