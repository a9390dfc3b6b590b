package diagnose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

// surveyPause is the time before a second survey. It is long enough for most elections.
const surveyPause = 500 * time.Millisecond

// errOutsider is the error of a survey by a node whose machine directory is no longer updated.
var errOutsider = errors.New("the node that was asked is no member, so its list of machines may " +
	"be out of date")

// AskFunc sends a core.RequestDirectory with this data to the node at an endpoint, and returns the
// reply. Another node may answer instead. Calls do not overlap.
type AskFunc func(endpoint string, data []byte) ([]byte, error)

// Survey adds the machines other than the default one to the findings, the summary and the
// overview. ask is not called unless the cluster is at a feature level that can have such machines.
// If it fails, that is a finding.
func (v *View) Survey(ctx context.Context, ask AskFunc) {
	at := v.answered()
	if v.isForming() || !slices.ContainsFunc(at, func(r *Replica) bool {
		return r.Group.FeatureLevel >= core.LevelDirectory
	}) {
		return
	}
	if i := slices.Index(at, v.Leader); i > 0 { // its directory is the newest
		at[0], at[i] = at[i], at[0]
	}
	old := v.oldMembers() // a client asks them only for their status
	if i := slices.IndexFunc(at, func(r *Replica) bool { return !slices.Contains(old, r) }); i > 0 {
		at[0], at[i] = at[i], at[0]
	}
	v.surveyOutside(ask)
	v.surveyAt(at[0], ask)
	switch {
	case v.surveyErr != nil:
		v.surveyAt(at[1%len(at)], ask)
	case slices.ContainsFunc(v.withMachines(v.ownFindings()), func(f Finding) bool {
		return f.cause().isTransient
	}):
		if sleep.For(ctx, surveyPause) == nil {
			v.surveyAt(at[0], ask)
		}
	}
	v.askRelief(at[0], ask)
}

// surveyOutside asks the nodes that are no members for their replicas, which no census has.
func (v *View) surveyOutside(ask AskFunc) {
	v.outside, v.held = map[core.NodeID]directory.Holding{}, map[*Node]directory.Holding{}
	all := v.answered()
	for _, n := range v.Foreign {
		all = append(all, &Replica{ID: n.ID, Node: n})
	}
	for _, r := range all {
		if r.Member != nil {
			continue
		}
		own, err := ask.census(r, directory.Request{Verb: directory.Survey, Stale: true})
		if err == nil && !own.Directory.IsEnabled() { // no node has had a named machine
			own.Nodes = []directory.Holding{{Node: r.ID}}
		}
		if err == nil && len(own.Nodes) == 1 && own.Nodes[0].Node == r.ID && own.Nodes[0].Error == "" {
			v.held[r.Node] = own.Nodes[0]
			if r.Node.Status.Cluster == v.home {
				v.outside[r.ID] = own.Nodes[0]
			}
		}
	}
}

// surveyAt asks one node. A failure leaves the result of an earlier survey.
func (v *View) surveyAt(r *Replica, ask AskFunc) {
	if census, err := ask.census(r, directory.Request{Verb: directory.Survey}); err == nil {
		if v.Leader != nil && slices.ContainsFunc(census.Nodes, func(h directory.Holding) bool {
			return h.Error == "" && !v.isMember(h.Node)
		}) {
			v.census, v.machines, v.byGroup, v.surveyErr = nil, nil, nil, errOutsider
			return
		}
		v.CompleteCensus(census, ask)
		v.setCensus(census)
	} else if v.census == nil {
		v.surveyErr = err
	}
}

// CompleteCensus asks the nodes that answer this client, and are missing in a census, for their own
// replicas. A node that fails to answer again keeps its error.
func (v *View) CompleteCensus(c *directory.Census, ask AskFunc) {
	for i, h := range c.Nodes {
		r := v.find(h.Node)
		if h.Error == "" || r == nil || r.Group == nil {
			continue
		}
		own, err := ask.census(r, directory.Request{Verb: directory.Survey, Stale: true})
		if err != nil {
			c.Nodes[i].Error += fmt.Sprintf("; asked at %s: %v", r.Node.Endpoint, lastError(err))
		} else if len(own.Nodes) == 1 && own.Nodes[0].Node == h.Node {
			c.Nodes[i] = own.Nodes[0]
		}
	}
}

// census sends a survey to a node, and decodes the reply.
func (ask AskFunc) census(r *Replica, survey directory.Request) (*directory.Census, error) {
	var census directory.Census
	reply, err := ask(r.Node.Endpoint, directory.Encode(survey))
	if err == nil {
		err = json.Unmarshal(reply, &census)
	}
	if err == nil && (census.Directory == nil || slices.Contains(census.Directory.Groups, nil)) {
		err = errors.New("the reply has no list of machines")
	}
	return &census, err
}

// machine is a machine that is Ready, as a cluster of its own.
type machine struct {
	*View
	group *directory.Group
	// closed has, for each answering node whose replica is not open, that replica.
	closed map[core.NodeID]*directory.Replica
	// isUnknown means that no leader has answered, but a running node may be the leader.
	isUnknown bool
}

// replicaID identifies a replica in a census.
type replicaID struct {
	group core.GroupID
	node  core.NodeID
}

// setCensus makes a machine of each group that is Ready, in the order of their names.
func (v *View) setCensus(c *directory.Census) {
	v.census, v.surveyErr, v.machines = c, nil, nil
	byGroup := map[core.GroupID]*machine{}
	v.byGroup, v.surveyed = byGroup, map[replicaID]*directory.Replica{}
	for _, g := range c.Directory.Groups {
		if g.State == directory.Ready {
			byGroup[g.ID] = &machine{
				View: &View{cluster: v}, group: g, closed: map[core.NodeID]*directory.Replica{},
			}
			v.machines = append(v.machines, byGroup[g.ID])
		}
	}
	slices.SortFunc(v.machines, func(a, b *machine) int { return byName(a.group, b.group) })
	for _, h := range c.Nodes {
		for i := range h.Replicas {
			r := &h.Replicas[i]
			v.surveyed[replicaID{r.Group, h.Node}] = r
			switch m := byGroup[r.Group]; {
			case m == nil || !isHolder(m.group, h.Node):
			case r.Error != "":
				m.closed[h.Node] = r
			case r.Role != "removed":
				m.Nodes = append(m.Nodes, v.nodeOf(h.Node, r))
			}
		}
	}
	for _, m := range v.machines {
		m.combine()
		if len(m.Voters) == 0 { // no replica has answered, or none knows the members yet
			for _, id := range m.group.Replicas {
				r := m.replica(id)
				r.Member, m.Voters = &core.MemberStatus{ID: id, Role: "voter"}, append(m.Voters, r)
			}
		}
		m.isUnknown = m.Leader == nil && slices.ContainsFunc(m.Replicas, func(r *Replica) bool {
			return r.isVoter() && !v.isSurveyed(r.ID) && v.Runs(r.ID) && v.isMember(r.ID)
		})
	}
}

func isHolder(g *directory.Group, id core.NodeID) bool {
	return slices.Contains(g.Holders, id) || slices.Contains(g.Replicas, id)
}

// nodeOf returns the answer that a node would give if a replica were its only one.
func (v *View) nodeOf(id core.NodeID, r *directory.Replica) Node {
	g := r.GroupStatus
	g.Group, g.Members = core.DefaultGroup, slices.Clone(g.Members)
	for i := range g.Members { // a leader counts on a node for a while after it has stopped
		m := &g.Members[i]
		m.Alive = m.Alive && (v.isSurveyed(m.ID) || v.Runs(m.ID))
	}
	s := &core.NodeStatus{
		Node: id, Time: v.now(), Groups: []core.GroupStatus{g}, LongCommands: r.LongCommands,
		WaitingConversions: r.WaitingConversions,
		Services:           r.Services, StoppedConversions: r.StoppedConversions, Backup: r.Backup,
		Crashing: r.Crashing, Timers: r.Timers, ScriptWebhooks: r.ScriptWebhooks, HasRoutes: r.HasRoutes,
		TimeZones: r.TimeZones, HasPublicCommands: r.HasPublicCommands,
	}
	for _, m := range g.Members {
		if m.ID == id {
			s.DiskID = m.Disk
		}
	}
	if own := v.find(id); own != nil && own.Group != nil {
		s.Disk = own.Node.Status.Disk
	}
	return Node{ID: id, Status: s}
}

// find returns a replica, or nil.
func (v *View) find(id core.NodeID) *Replica {
	if i := slices.IndexFunc(v.Replicas, func(r *Replica) bool { return r.ID == id }); i >= 0 {
		return v.Replicas[i]
	}
	return nil
}

// Runs reports whether a node answers this client, or another node has heard it.
func (v *View) Runs(id core.NodeID) bool {
	r := v.find(id)
	return r != nil && (r.Group != nil || r.Node.refuses() ||
		v.RemoteLeader != nil && v.isKnownToRun(r) ||
		v.Leader != nil && r.Member != nil && r.Member.Alive)
}

// isCutFromLeader reports whether a member is known not to answer the leader.
func (v *View) isCutFromLeader(id core.NodeID) bool {
	r := v.find(id)
	return v.Leader != nil && r != nil && r != v.Leader && r.Member != nil && !r.Member.Alive
}

// isMember reports whether a node is a member of the cluster.
func (v *View) isMember(id core.NodeID) bool {
	r := v.find(id)
	return r != nil && r.Member != nil
}

// isSurveyed reports whether the census has the replicas of a node.
func (v *View) isSurveyed(id core.NodeID) bool {
	return slices.ContainsFunc(v.census.Nodes, func(h directory.Holding) bool {
		return h.Node == id && h.Error == ""
	})
}

// now returns the time of the log if that is known, else that of a node.
func (v *View) now() int64 {
	if v.Leader != nil && v.Leader.Group.LogTime != 0 {
		return v.Leader.Group.LogTime
	}
	return v.newest.Node.Status.Time
}
