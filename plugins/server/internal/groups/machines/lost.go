package machines

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

const (
	// searchTime bounds the search for nodes that are said to be lost.
	searchTime = time.Second
	// codeNotLost is the code of the refusal to give up a node that a member reaches.
	codeNotLost = "not_lost"
)

// reached is what a search knows of a node that runs.
type reached struct {
	replicas []directory.Replica
	isCutOff bool // only its client port answers, so its replicas are unknown
}

// mayHave reports whether the node may have data of a group.
func (n reached) mayHave(g core.GroupID) bool {
	return n.isCutOff || slices.ContainsFunc(n.replicas,
		func(r directory.Replica) bool { return r.Group == g && r.LastIndex > 0 })
}

// search returns those of some nodes that any member reaches at the peer port, or this node at the
// client port.
func (rc *recoverer) search(ctx context.Context, ids []core.NodeID) map[core.NodeID]reached {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	members := presentIDs(rc.cluster)
	holdings, serves := make([]directory.Holding, len(ids)), make([]bool, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { holdings[i] = rc.relay.Search(ctx, id, members) }) // ends with ctx
		asking.Go(func() { serves[i] = rc.servesClients(ctx, id) })           // ends with ctx
	}
	asking.Wait()
	found := map[core.NodeID]reached{}
	for i, h := range holdings {
		if h.Error == "" || serves[i] {
			found[ids[i]] = reached{h.Replicas, h.Error != ""}
		}
	}
	return found
}

// servesClients reports whether another member answers at its client address.
func (rc *recoverer) servesClients(ctx context.Context, id core.NodeID) bool {
	own := rc.router().Status()
	g, _ := own.Group(core.DefaultGroup)
	at := slices.IndexFunc(g.Members, func(m core.MemberStatus) bool { return m.ID == id })
	if at < 0 || id == rc.id || g.Members[at].API == "" {
		return false
	}
	s, err := rc.statusAt(ctx, g.Members[at].API)
	theirs, _ := s.Group(core.DefaultGroup)
	hasData := s.Access || err == nil && theirs.LastIndex > 0 // a refusal has the public part
	return hasData && s.Node == id && s.Cluster == own.Cluster
}

// checkRemoval is AdmitRemoval and checkDrained with the nodes that answer now: the directory
// learns of a failure only after seconds. It also refuses a forced change that takes the majority
// of a machine, if a member reaches one of the removed nodes. The leader alone cannot tell a node
// that is cut off from one that is down. Such a node does not learn of its removal, and may go on
// acknowledging writes.
func (rc *recoverer) checkRemoval(ctx context.Context, c core.Change, isLocal bool) error {
	removed := slices.DeleteFunc(removedBy(c), func(id core.NodeID) bool {
		return !slices.Contains(memberIDs(rc.cluster), id)
	})
	if len(removed) == 0 {
		return nil
	}
	switch s := rc.cluster.Group(core.DefaultGroup); {
	case s.Role == "leader":
	case isLocal || s.Leader == 0: // without a leader, the client is to try another node at once
		return &core.NotLeaderError{Leader: s.Leader}
	default:
		if err := rc.cluster.CatchUp(ctx); err != nil {
			return err
		}
	}
	d := rc.cluster.Directory()
	if f := admitForced(d, c); c.Force && f != nil {
		return f
	}
	asked := nodesToSearch(d, c, removed)
	if len(asked) == 0 {
		return nil
	}
	found := rc.search(ctx, asked)
	if ctx.Err() != nil {
		return answer.Busy("timed out before all nodes were asked")
	}
	isFound := func(n directory.Node) bool { _, ok := found[n.ID]; return ok }
	isUp := func(n directory.Node) bool { return !n.Down && isFound(n) }
	g, id := d.Endangered(c, isFound)
	if g == nil || !c.Force {
		if f := cmp.Or(checkDrained(d, c, isUp), checkMajorities(d, c, isUp)); f != nil {
			return f
		}
		return nil
	}
	return answer.Refusal(codeNotLost, "node %d is cut off but runs, and machine %s would lose its "+
		"majority: repair the network, or stop the node", id, g.Name)
}

// nodesToSearch returns the nodes of the machines that have a replica on a removed node. It omits
// those that are down, unless the change takes the majority of a machine.
func nodesToSearch(d *directory.Directory, c core.Change, removed []core.NodeID) []core.NodeID {
	var ids []core.NodeID
	for _, g := range d.Groups {
		if slices.ContainsFunc(removed, func(id core.NodeID) bool {
			return slices.Contains(g.Holders, id)
		}) {
			ids = append(ids, g.Holders...)
		}
	}
	ids = slices.DeleteFunc(ids, func(id core.NodeID) bool {
		n, ok := d.Node(id)
		return !ok || n.Down
	})
	if g, _ := d.Endangered(c, func(directory.Node) bool { return true }); g != nil {
		ids = append(ids, removed...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// checkLost refuses a recovery if a node that has not answered was found with data of the machine.
func checkLost(plan *recovery, found map[core.NodeID]reached) error {
	for _, id := range plan.Lost {
		if slices.Contains(plan.silent, id) && found[id].mayHave(plan.old.ID) {
			return answer.Refusal(codeNotLost, "node %d is cut off from some nodes, but runs and has data "+
				"of machine %s: repair the network, or stop the node permanently", id, plan.old.Name)
		}
	}
	return nil
}
