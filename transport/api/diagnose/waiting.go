package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
)

// foundingVoters is the number of voters from which on a cluster with discovery serves.
const foundingVoters = 3

var causeWaiting = declareCause(cause{
	name: "waiting", severity: errorOrWarning, subject: subjectMembers,
	page:    "docs/operate/deploy.md#empty-volumes",
	meaning: "A node has no data, and waits to join a cluster, or for `tidelock node init`.",
})

// waitingNodes detects the nodes that wait for a cluster, in one finding.
func waitingNodes(v *View) []Finding {
	if len(v.waiting) == 0 {
		return v.onlySeen()
	}
	places := slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool {
		return !r.Node.waits()
	})
	f := finding(Error, causeWaiting, places, "%s without data to join a cluster",
		waitCount(len(v.waiting)))
	if v.isLed() && len(places) == 0 {
		f.Severity = Warning
	}
	for _, n := range v.waiting {
		f.saw("%s", v.describeWaiting(n))
	}
	v.describeSurvey(&f)
	switch {
	case slices.ContainsFunc(v.seen(), func(s core.DiscoveredNode) bool { return s.TLSFailed }):
		f.advise(shareCertificate())
	case v.waitsFor(core.WaitsForData):
		v.adviseOnNewData(&f)
	case v.waitsFor(core.WaitsForName):
		f.adviseIf(when(ifChosen, nil, "such a node is to join this cluster"), do(actReconfigure,
			"add its advertised address to the DNS name of --discover, or to that list on its host"))
		f.adviseIf(when(ifChosen, nil, "it belongs to a separate cluster, as in a drill"),
			do(actReconfigure, "restart it with a --discover that has only the hosts of that cluster"))
	case !v.knowsOfData():
		f.Text = waitCount(len(v.waiting)) + " without data, and no node with data is seen: nothing " +
			"is served"
		v.adviseOnAllEmpty(&f)
	case v.waitsFor(core.WaitsForHistory):
		v.adviseOnSeenHistories(&f)
	case v.isLed():
		v.adviseOnJoining(&f)
	default:
		v.adviseOnLeaderless(&f)
	}
	return []Finding{f}
}

// awaitsInit reports whether all nodes that answer have fixed ids, and wait for init.
func (v *View) awaitsInit() bool {
	return len(v.answered()) > 0 && !slices.ContainsFunc(v.answered(), func(r *Replica) bool {
		return !r.awaitsInit()
	})
}

func (r *Replica) awaitsInit() bool {
	return r.Group != nil && r.Group.UnreadyCause == core.UnreadyAwaitsInit
}

// awaitingInit detects nodes with fixed ids of which none has data.
func awaitingInit(v *View) []Finding {
	if !v.awaitsInit() {
		return nil
	}
	f := finding(Error, causeWaiting, v.answered(), "%s without data, and no node with data is "+
		"seen: nothing is served", waitCount(len(v.answered())))
	f.saw("the data directory is empty on %s", names(v.answered()))
	if silent := v.silent(); len(silent) > 0 {
		f.advise(start(ids(silent)...))
	}
	f.adviseIf(when(ifChosen, nil, "this cluster has run before"),
		do(actPutBack, "stop these nodes, mount the volumes that have their data, and start them"))
	f.adviseIf(when(ifNew, nil, "this is a new cluster, which has never had data"),
		run("tidelock node init").saying("run this once, on any one host, with the --id and the "+
			"--config or the flags of its node"))
	return []Finding{f}
}

// onlySeen is waitingNodes for nodes that only the discovery of members has met: they wait at a
// client address that does not answer here, or have a certificate that the members do not accept.
func (v *View) onlySeen() []Finding {
	f := finding(Warning, causeWaiting, nil, "discovery finds a node that has not joined the cluster")
	var hasWaiting, hasStranger bool
	for _, s := range v.seen() {
		if s.State == core.DiscoveryWaiting {
			f.saw("a node without data advertises %s, and does not answer here at %s", s.Addr, s.API)
			hasWaiting = true
		} else if s.TLSFailed {
			f.saw("discovery gets no answer from %s: %s", s.Address, s.Error)
			hasStranger = true
		}
	}
	if hasWaiting {
		f.advise(askAgain("in a few seconds: a waiting node joins by itself"))
		f.adviseIf(persists(), do(actFixNetwork, "read the log of that node, which says why it waits; "+
			"the leader must reach it at the address of its --advertise"))
	}
	if hasStranger {
		f.advise(shareCertificate())
	}
	if !hasWaiting && !hasStranger {
		return nil
	}
	return []Finding{f}
}

func shareCertificate() Step {
	return do(actReconfigure, "give all nodes the same shared certificate and CA, or take the "+
		"addresses of another cluster out of --discover or DNS")
}

func waitCount(n int) string { return english.Plural(n, "node waits", "nodes wait") }

// waitsFor reports whether a node waits for a reason, such as core.WaitsForLeader.
func (v *View) waitsFor(cause string) bool {
	return slices.ContainsFunc(v.waiting, func(n *Node) bool { return n.discovery().Cause == cause })
}

// describeWaiting says where a node waits, and why.
func (v *View) describeWaiting(n *Node) string {
	d := n.discovery()
	reason := d.Reason
	if d.Cause == core.WaitsForCluster { // its own words may advise init, but it knows less
		reason = "it finds no node with data at " + strings.Join(d.Names, ", ")
	}
	if n.Status.Cluster != v.home {
		reason += fmt.Sprintf("; its --cluster is %s, unlike that of the others", d.Cluster)
	}
	if n.hasNewData() {
		return fmt.Sprintf("%s: %s", n.Endpoint, reason)
	}
	return fmt.Sprintf("%s has no log in %s: %s", n.Endpoint, d.Dir, reason)
}

// describeSurvey adds the addresses that fail, and the nodes that were seen but not asked.
func (v *View) describeSurvey(f *Finding) {
	for _, s := range v.seen() {
		switch {
		case s.Error != "":
			f.saw("discovery gets no answer from %s: %s", s.Address, s.Error)
		case v.hasAnswered(s):
		case s.State == core.DiscoveryWaiting && s.Node == 0:
			f.saw("discovery sees another node without data at %s", s.Address)
		default:
			f.saw("discovery sees node %d (%s) of the cluster %s, history %v, at %s; it does not answer "+
				"here at %s", s.Node, s.State, s.Cluster, s.History, s.Address, s.API)
		}
	}
}

// hasAnswered reports whether a node that was seen has given this client its status.
func (v *View) hasAnswered(s core.DiscoveredNode) bool {
	return slices.ContainsFunc(v.Nodes, func(n Node) bool {
		return n.discovery() != nil && isSame(n.discovery(), s.Addr)
	})
}

// knowsOfData reports whether anything shows that a cluster exists, or has existed.
func (v *View) knowsOfData() bool {
	return slices.ContainsFunc(v.Nodes, func(n Node) bool {
		if !n.waits() {
			return n.outcome() != gotNothing && !(n.IsGateway() && n.Group() == nil && n.history() == 0)
		}
		d := n.discovery()
		return n.ID != 0 || len(d.Former) > 0 || d.Cause != "" && d.Cause != core.WaitsForCluster
	}) || slices.ContainsFunc(v.seen(), func(s core.DiscoveredNode) bool {
		return s.Error == "" && (s.State != core.DiscoveryWaiting || s.Node != 0)
	})
}

// mountVolumes returns the act of giving the waiting nodes their data back.
func mountVolumes() Step {
	return do(actPutBack, "mount the volumes that have the data of the waiting nodes, which notice "+
		"that by themselves; or restart those nodes with the right --data")
}

// adviseOnNewData adds the remedies for nodes whose data path has changed.
func (v *View) adviseOnNewData(f *Finding) {
	f.Text = waitCount(len(v.waiting)) + ", and a data path has changed"
	f.advise(askAgain("in 10 s: a node starts from data that is complete and no longer changes"))
	f.adviseIf(persists(), do(actPutBack, "finish the copy, or remove the cause above; a node that "+
		"is restarted uses its data as it is"))
	if slices.ContainsFunc(v.waiting, func(n *Node) bool { return !n.hasNewData() }) {
		f.adviseIf(when(ifChosen, nil, "the other waiting nodes were members"), mountVolumes())
	}
}

// hasNewData reports whether a node waits because its data path has changed.
func (n *Node) hasNewData() bool { return n.waits() && n.discovery().Cause == core.WaitsForData }

// adviseOnAllEmpty adds the remedies for nodes that see no data. Empty volumes look exactly like a
// first start, so the remedy that begins a cluster comes last.
func (v *View) adviseOnAllEmpty(f *Finding) {
	f.adviseIf(when(ifChosen, nil, "this cluster has run before (its volumes may not be mounted)"),
		mountVolumes())
	var steps []Step
	waiting := len(v.waiting)
	for _, s := range v.seen() {
		if s.Error == "" && !v.hasAnswered(s) {
			waiting++
		}
	}
	if slices.ContainsFunc(v.seen(), func(s core.DiscoveredNode) bool { return s.Error != "" }) {
		steps = append(steps, do(actFixNetwork, "make each address above answer, because its host may "+
			"have data, or take it out of --discover or DNS"))
	}
	if waiting < foundingVoters {
		steps = append(steps, do(actStartNew, "start the same tidelock node command on %s",
			english.Plural(foundingVoters-waiting, "more host", "")))
	}
	f.adviseIf(when(ifChosen, nil, "the data are lost, and there is a backup"),
		do(actRestore, "run tidelock restore with it in place of init: on any one host, with the "+
			"--config or the flags of its node"))
	f.adviseIf(when(ifNew, nil, "this is a new cluster, which has never had data"),
		append(steps, run("tidelock node init").saying("run this once, on any one host, with the "+
			"--config or the flags of its node"))...)
}

// adviseOnSeenHistories adds the remedies for nodes that cannot choose among several histories.
func (v *View) adviseOnSeenHistories(f *Finding) {
	f.Text = waitCount(len(v.waiting)) + " without data, because discovery finds several histories"
	if own, others := v.sides(); own != nil && len(others) > 0 {
		f.advise(do(actSeeOthers, "keep one history, as the other findings describe; the waiting nodes "+
			"then join it"))
	} else {
		f.advise(v.askSeen().saying("to see what each holds, and how to keep either, ask from a host " +
			"that reaches these nodes"))
	}
	f.adviseIf(when(ifChosen, nil, "they are separate clusters"), do(actFixNetwork, "take the "+
		"addresses of the other cluster out of --discover or DNS"))
}

// askSeen returns the act of asking the nodes with data that were seen.
func (v *View) askSeen() Step {
	var list []string
	for _, s := range v.seen() {
		if s.API != "" && s.State != core.DiscoveryWaiting && !slices.Contains(list, s.API) {
			list = append(list, s.API)
		}
	}
	if list == nil {
		return askAtAll()
	}
	return run("tidelock cluster why --endpoints %s", strings.Join(list, ",")).as(actAskThere).
		saying("on a host that reaches the nodes with data")
}

// adviseOnJoining adds the remedies for nodes that wait beside a leader.
func (v *View) adviseOnJoining(f *Finding) {
	f.advise(askAgain("in a few seconds: a waiting node joins by itself"))
	if len(f.Nodes) > 0 {
		f.adviseIf(when(ifChosen, f.Nodes, "their old volumes still exist"), mountVolumes())
	}
	f.adviseIf(persists(), do(actFixNetwork, "remove the cause above; a node needs the --cluster, "+
		"the "+
		"--discover and the shared certificate of the members, and must reach their discovery port"))
}

// adviseOnLeaderless adds the remedies for nodes that wait while no leader is known.
func (v *View) adviseOnLeaderless(f *Finding) {
	if len(v.answered()) == 0 {
		f.advise(v.askSeen())
	}
	if !v.isForming() {
		f.adviseIf(when(ifChosen, nil, "these hosts were members"), mountVolumes())
	}
	if len(v.answered()) == 0 {
		f.advise(do(actStart, "start the nodes that have data; the waiting nodes join once there is a "+
			"leader"))
		return
	}
	f.advise(do(actSeeOthers, "see the other findings, and leave the waiting nodes running: they "+
		"join "+
		"by themselves once there is a leader, also after a recovery"))
}

// isForming reports whether the cluster has yet to serve, according to all nodes that know it.
func (v *View) isForming() bool {
	return len(v.answered()) > 0 && !slices.ContainsFunc(v.answered(), func(r *Replica) bool {
		return !r.Node.isIn(core.DiscoveryForming)
	}) && !slices.ContainsFunc(v.seen(), func(s core.DiscoveredNode) bool {
		return s.State == core.DiscoveryMember && !differ(s.History, v.history) && !v.hasAnswered(s)
	})
}

var causeForming = declareCause(cause{
	name: "forming", severity: Error, subject: subjectMembers,
	page: "docs/operate/deploy.md#bootstrap-a-cluster",
	meaning: "After `tidelock node init` or `tidelock restore`, the new cluster has yet to commit " +
		"three voters, and serves nobody.",
})

// forming detects a new cluster that does not serve yet.
func forming(v *View) []Finding {
	if !v.isForming() {
		return nil
	}
	f := finding(Error, causeForming, v.answered(), "the new cluster serves nobody until it has %d "+
		"voters; it has %d", foundingVoters, len(v.Voters))
	f.saw("the cluster has formed on %s so far", names(v.answered()))
	v.describeSurvey(&f)
	var away []*Replica
	for _, r := range v.Replicas {
		if r.Member != nil && r.Group == nil && !r.Member.Alive {
			away = append(away, r)
			f.saw("%s", v.describeAbsence(r))
		}
	}
	if stopped := slices.DeleteFunc(slices.Clone(away), (*Replica).hasNotStarted); len(stopped) > 0 {
		f.advise(start(ids(stopped)...))
	}
	switch lack := foundingVoters - len(v.answered()) - len(v.waiting); {
	case !v.isLed():
		if away == nil {
			f.advise(askAgain("in a few seconds"))
		}
		v.adviseToFormAgain(&f, away)
	case slices.ContainsFunc(v.answered(), (*Replica).givesWay): // no node would join
		f.advise(seeOthers())
	case lack > 0:
		f.advise(do(actStartNew, "start the same tidelock node command on %s",
			english.Plural(lack, "more host", "")))
	default:
		f.advise(askAgain("in 15 s, when the other nodes have joined and caught up"))
	}
	return []Finding{f}
}

// adviseToFormAgain adds the remedy for a new cluster that has lost its founder, unless a
// node may have served.
func (v *View) adviseToFormAgain(f *Finding, away []*Replica) {
	lost := ids(away)
	if len(v.Voters) == 0 { // the others have heard nothing from the founder
		lost = []core.NodeID{1}
	}
	mayHaveServed := slices.ContainsFunc(v.Nodes, func(n Node) bool {
		return n.Group() != nil && !n.isIn(core.DiscoveryForming)
	}) || slices.ContainsFunc(v.seen(), func(s core.DiscoveredNode) bool {
		return s.State == core.DiscoveryMember || s.State == core.DiscoveryRemoved
	})
	if len(lost) == 0 || mayHaveServed {
		f.adviseIf(persists(), seeOthers())
		return
	}
	steps := []Step{
		do(actStop, "stop all nodes"),
		do(actSetAside, "on each host, move the folder nodeN out of the data path"),
		do(actStart, "start all nodes with their usual command"), askAgain("when they run"),
	}
	if len(lost) > 1 { // they may have been a majority that has served
		f.adviseLoss(disksLost(lost...), Loss{}, steps...)
		return
	}
	f.saw("no node that has data has served, so no write was acknowledged")
	f.adviseIf(disksLost(lost...), steps...)
}
