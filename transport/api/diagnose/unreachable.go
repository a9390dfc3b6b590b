package diagnose

import "slices"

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
	f.advise(v.restart(r))
	inspect := run("tidelock cluster why --data DIR").as(actAskThere).at(r.ID)
	refuses := when(ifRefuses, f.Nodes, "it exits at once")
	isGone := when(ifDirGone, f.Nodes, "the data directory of node %d is gone", r.ID)
	isInspected := slices.Contains(v.inspected, r.ID) ||
		slices.Contains(v.inspected, 0) && len(v.silent()) == 1 // a directory that is gone names no node
	switch {
	case v.discovers(r.ID) && isInspected:
		f.adviseIf(refuses, do(actFollowError, "do what its error says").at(r.ID))
	case v.discovers(r.ID): // it joins by itself if its directory is gone
		f.adviseIf(refuses, inspect.saying("check its data"))
	case isInspected:
		f.adviseIf(isGone, v.startEmpty(r.ID))
	default: // a directory that is only damaged may still have the only copy of a machine
		f.adviseIf(isGone, inspect.saying("make sure that no data is left"), v.startEmpty(r.ID))
	}
	if v.explainHealing(&f, r) {
		f.adviseIf(hostsGone(r.ID), v.startReplacement(r))
	} else {
		newAdviser(v, &f).adviseToRemove(r.ID)
	}
	return &f
}

// restart returns the act of starting a member that is down.
func (v *View) restart(r *Replica) Step {
	switch {
	case v.isDisplaced(r):
		return start(r.ID).saying("start node %d on its data at any other address, where discovery "+
			"finds it", r.ID)
	case v.Leader != nil && v.Leader.Node.Status.Commands != nil: // it stops if it lacks one of them
		return start(r.ID).saying("start node %d on the same data directory, with the binary that node "+
			"%d runs", r.ID, v.Leader.ID)
	}
	return start(r.ID)
}

var causeAPIUnreachable = declareCause(cause{
	name: "api_unreachable", severity: errorOrWarning, subject: subjectNetwork,
	page:    "docs/operate/deploy.md#ports",
	meaning: "A node's client port does not answer.",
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
	var c *Condition
	if r.Node == nil {
		f.saw("it was not found at any address derived from %s, its peer address",
			r.Member.Addr)
	} else {
		f.saw("%s: %s", r.Node.Endpoint, r.Node.reason())
		c = when(ifUnasked, f.Nodes, "it does not serve clients at %s", r.Node.Endpoint)
	}
	f.adviseIf(c, run("tidelock cluster why --endpoints %d=HOST:PORT", r.ID).as(actAskThere).
		saying("with the address of its --api-listen"))
	f.advise(do(actFixNetwork, "let this host reach the client port of node %d", r.ID).at(r.ID))
	return &f
}
