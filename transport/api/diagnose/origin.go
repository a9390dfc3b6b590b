package diagnose

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// origin returns the cluster and the history of most answering nodes; after a tie, those of the
// first. It ignores histories that were continued by a restore or a recovery.
func (v *View) origin() (home core.ClusterID, history core.HistoryID) {
	clusters, histories := map[core.ClusterID]int{}, map[core.HistoryID]int{}
	for _, n := range v.Nodes {
		isContinued := slices.ContainsFunc(v.Nodes, func(o Node) bool {
			return o.history() != 0 && o.Status.History.DescendsFrom(n.history())
		})
		if n.waits() {
			home = cmp.Or(home, n.Status.Cluster) // unless a node has data
		} else if n.Status != nil && !isContinued {
			clusters[n.Status.Cluster]++
			histories[n.history()]++
		}
	}
	most, long := 0, 0
	for _, n := range v.Nodes {
		if n.Status != nil && clusters[n.Status.Cluster] > most {
			home, most = n.Status.Cluster, clusters[n.Status.Cluster]
		}
	}
	for _, n := range v.Nodes {
		if h := n.history(); h != 0 && n.Status.Cluster == home && histories[h] > long {
			history, long = h, histories[h]
		}
	}
	return home, history
}

// history returns the history of a node's log, or zero if it is unknown.
func (n *Node) history() core.HistoryID {
	if n.Status == nil || n.Status.History == nil {
		return 0
	}
	return n.Status.History.ID
}

// differ reports whether two histories are known and different.
func differ(a, b core.HistoryID) bool { return a != 0 && b != 0 && a != b }

var (
	causeWrongCluster = declareCause(cause{
		name: "wrong_cluster", severity: errorOrWarning, subject: subjectMembers,
		page:    "docs/operate/recover.md#split-brain-two-histories",
		meaning: "A node has another `--cluster`.",
	})
	causeOtherHistory = declareCause(cause{
		name: "other_history", severity: Error, subject: subjectDamage,
		page: "docs/operate/recover.md#split-brain-two-histories",
		meaning: "A node's log is from before a restore or recovery, from a second restore, or from " +
			"another cluster.",
	})
)

func wrongCluster(v *View) (list []Finding) {
	if v.isGiven && len(v.Foreign) > 0 && len(v.answered()) == 0 {
		return []Finding{v.abandoned()}
	}
	own, others := v.sides()
	var compared []*Node
	for _, other := range others {
		if own != nil && (other.told.Cluster == v.home || own.meets(other)) {
			list, compared = append(list, v.metHistories(own, other)...), append(compared, other.nodes...)
		}
	}
	for _, n := range v.Foreign {
		switch {
		case slices.Contains(compared, n):
		case n.Status.Cluster == v.home:
			list = append(list, v.otherHistory(n))
		default:
			list = append(list, v.otherCluster(n))
		}
	}
	return list
}

// metHistories returns the findings about a history that claims the place of that of the view. The
// first compares the two.
func (v *View) metHistories(own, other *side) (list []Finding) {
	if other.told.Cluster != v.home {
		f := v.twoHistories(own, other)
		f.Cause = causeWrongCluster.name
		f.saw("their --cluster differs: %s and %s", clusterName(own.told), clusterName(other.told))
		return []Finding{f}
	}
	// After a recovery, an old node may hold a replica. A restored cluster gives its id out again.
	isLeftOut := own.lineage().After == other.history() && !slices.ContainsFunc(other.ids(),
		func(id core.NodeID) bool { return own.isNamesake(id, other) })
	for _, n := range other.nodes {
		if isLeftOut && n.Status != nil { // the operator has chosen already
			list = append(list, v.otherHistory(n))
		}
	}
	if list == nil {
		return []Finding{v.twoHistories(own, other)}
	}
	v.compare(&list[0], own, other)
	newAdviser(v, &list[0]).adviseToKeep(other, own)
	return list
}

// otherCluster returns the finding about a node with another --cluster.
func (v *View) otherCluster(n *Node) Finding {
	f := finding(Error, causeWrongCluster, []*Replica{{ID: n.ID}},
		"node %d at %s belongs to another cluster", n.ID, n.Endpoint)
	home := &core.NodeStatus{Cluster: v.home}
	if own := v.answered(); len(own) > 0 {
		home = own[0].Node.Status
	}
	f.saw("its --cluster is %s, that of the others %s", clusterName(n.Status), clusterName(home))
	for _, r := range v.Replicas {
		if peer := r.peer(n.ID); peer != nil && peer.Error != "" {
			f.saw("node %d cannot send to it: %s", r.ID, peer.Error)
		}
	}
	f.advise(do(actAskThere, "take %s out of --endpoints, unless it is meant to be a member",
		n.Endpoint))
	if v.worksWithout(n.ID) {
		join := v.startEmpty(n.ID)
		join.Flags, join.Fill = append(join.Flags, "--cluster", "NAME"), []string{"NAME"}
		f.adviseLoss(when(ifChosen, f.Nodes, "it should be a member of this cluster, and you do not "+
			"need its data"), Loss{Nodes: f.Nodes}, join)
	}
	return f
}

// abandoned returns the finding about a gateway that only nodes of other histories answer.
func (v *View) abandoned() Finding {
	f := finding(Error, causeOtherHistory, nil, "no node of the gateway's history %v answers, only "+
		"nodes of another", v.history)
	for _, n := range v.Foreign {
		f.Nodes = append(f.Nodes, n.ID)
		f.saw("node %d at %s belongs to cluster %q, history %v", n.ID, n.Endpoint, n.Status.ClusterName,
			n.history())
	}
	slices.Sort(f.Nodes)
	f.advise(do(actStart, "start the nodes of its cluster"))
	f.adviseIf(when(ifChosen, nil, "the gateway should serve the cluster that answers"),
		do(actReconfigure, "restart the gateway"))
	return f
}

// otherHistory returns the finding about a node whose log has another history: it is older than a
// restore or a recovery, or the node started a cluster by itself.
func (v *View) otherHistory(n *Node) Finding {
	f := finding(Error, causeOtherHistory, []*Replica{{ID: n.ID}}, "node %d at %s has another "+
		"history: it and the others refuse each other's connections", n.ID, n.Endpoint)
	f.saw("its history is %v, that of the others %v", n.history(), v.history)
	for _, r := range v.answered() {
		if h := r.Node.Status.History; h != nil && h.After == n.history() {
			f.saw("theirs continues it from entry %d on: they were restored or recovered without this node",
				h.From)
			if g := n.Group(); g != nil && g.Leader != 0 {
				f.saw("it has a leader, node %d: writes that it acknowledges are not in this cluster, and "+
					"only tidelock log show prints them once it is stopped", g.Leader)
			}
			f.advise(do(actRetire, "stop it permanently, and keep its data directory").at(n.ID))
			return f
		}
	}
	newAdviser(v, &f).adviseOnHistory(n.ID)
	return f
}

// adviseOnHistory adds the remedy for a member whose log has an unrelated history.
func (a adviser) adviseOnHistory(id core.NodeID) {
	at := []core.NodeID{id}
	a.finding.adviseIf(when(ifKept, at, "node %d may have the data that you need", id),
		askAtAll().saying("see what each history holds, and how to keep either; node %d must run, "+
			"and LIST has the --api-listen addresses of all nodes", id))
	a.adviseToEmpty(when(ifChosen, at, "you do not need the data of node %d (tidelock log show "+
		"prints "+
		"its writes)", id), id)
}

var (
	causeSetBack = declareCause(cause{
		name: "set_back", severity: Error, subject: subjectDamage,
		page:      "docs/operate/recover.md#an-older-copy-of-its-directory",
		isSymptom: true,
		meaning:   "A node's data directory is an older copy.",
	})
	causeRunsTwice = declareCause(cause{
		name: "runs_twice", severity: Error, subject: subjectMembers,
		page:    "docs/operate/recover.md#an-older-copy-of-its-directory",
		meaning: "Two processes run as one node.",
	})
	causeOtherMachine = declareCause(cause{
		name: "other_machine", severity: Error, subject: subjectMembers,
		page:    "docs/operate/plugins.md",
		meaning: "A node has another `--machine`.",
	})
)

// refusals has the finding for each trouble that is a refusal.
var refusals = []struct {
	trouble, text string
	cause         cause
}{
	{trouble.WrongCluster, "another cluster", causeWrongCluster},
	{trouble.WrongVersion, "another protocol version", causeVersionSkew},
	{trouble.WrongNode, "another node has this address", causeWrongAddress},
	{trouble.SameNode, "both have the same node id", causeWrongAddress},
	{trouble.OtherHistory, "the logs have different histories", causeOtherHistory},
	{trouble.SetBack, "its data directory is an older copy", causeSetBack},
	{trouble.RunsTwice, "another process runs under its id", causeRunsTwice},
	{trouble.OtherMachine, "the nodes run different machines", causeOtherMachine},
	{trouble.NotVerified, "its certificate does not name it", causeWrongCertificate},
}

// adviseOnRefusal adds the remedies for one of the refusals.
func (a adviser) adviseOnRefusal(refusal string, r *Replica) {
	f := a.finding
	switch id := r.ID; refusal {
	case trouble.WrongCluster:
		f.advise(reconfigure(id, "--cluster NAME").saying("restart node %d with the --cluster of the "+
			"other nodes", id))
	case trouble.WrongVersion:
		f.advise(update(id))
	case trouble.WrongNode, trouble.SameNode:
		a.adviseOnAddress(r)
	case trouble.OtherHistory:
		a.adviseOnHistory(id)
	case trouble.SetBack:
		a.adviseOnOlderCopy(id, false)
	case trouble.RunsTwice:
		f.advise(do(actRetire, "stop one of the two processes that run as node %d", id).at(id))
	case trouble.OtherMachine:
		f.advise(reconfigure(id, "--machine NAME").saying("restart node %d with the --machine of the "+
			"other nodes", id))
	case trouble.NotVerified:
		f.advise(do(actRenew, "give node %d a certificate that names it", id).at(id))
	}
}

// refusedLinks detects nodes that refuse connections with a known reason.
func refusedLinks(v *View) (list []Finding) {
	own, others := v.sides()
	isCompared := func(r *Replica) bool {
		return own != nil && slices.ContainsFunc(others, func(s *side) bool {
			return s.told.Cluster == v.home && s.has(r)
		})
	}
	for _, r := range v.Replicas {
		for _, o := range v.Replicas {
			failed := r.sendErrorTo(o)
			if failed.text == "" || o == r || v.foreign(o.ID) != nil || v.olderCopyOf(o).Node != 0 ||
				isCompared(o) || v.isDisplaced(o) ||
				r == v.Leader && o.Member != nil && o.Member.Alive && !v.misses(o, r) || // it is over
				v.Leader != nil && r != v.Leader && !(v.Answers(r) && v.Answers(o) && v.misses(o, r)) {
				continue
			}
			for _, refusal := range refusals {
				if failed.has(refusal.trouble) {
					f := o.finding(Error, refusal.cause, "node %d is refused: %s", o.ID, refusal.text)
					f.saw("node %d cannot send to it: %s", r.ID, failed.text)
					newAdviser(v, &f).adviseOnRefusal(refusal.trouble, o)
					list = append(list, f)
				}
			}
		}
	}
	return list
}
