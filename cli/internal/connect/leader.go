package connect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// findSource returns the status of Options.Target, or else as findLeader does. While no node
// answers, it tries again until Options.Timeout.
func (s *Session) findSource(ctx context.Context) (status core.NodeStatus, at string, err error) {
	for end := time.Now().Add(s.options.Timeout); ; {
		if at = s.options.Target; at == "" {
			status, at, err = s.findLeader(ctx)
		} else {
			status, err = s.client.Status(ctx, at)
		}
		if !errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrSplit) ||
			core.IsDenied(err) || time.Until(end) < catchUpPause {
			return status, at, err
		}
		if sleep.For(ctx, catchUpPause) != nil {
			return status, at, err
		}
	}
}

// findLeader asks all endpoints concurrently and returns the status of the leader in the newest
// term. If there is no leader, it returns that of the node with the newest term. It ignores nodes
// that do not belong to the cluster that most answers name. If no endpoint knows a leader, it also
// asks the other members: the endpoints may be cut off or removed.
func (s *Session) findLeader(ctx context.Context) (core.NodeStatus, string, error) {
	return s.leaderAmong(ctx, s.askEndpoints(ctx))
}

// Zones is Status, with the zones of the nodes that have one and answer.
func (s *Session) Zones(ctx context.Context) (core.NodeStatus, map[core.NodeID]string, error) {
	nodes := s.askEndpoints(ctx)
	best, _, err := s.leaderAmong(ctx, nodes)
	hasZone := func(n diagnose.Node) bool { return n.Status != nil && n.Status.Zone != "" }
	if err != nil || best.Zone == "" && !slices.ContainsFunc(nodes, hasZone) {
		return best, nil, err
	}
	zones := map[core.NodeID]string{}
	for _, n := range diagnose.Search(ctx, s.client, nodes) {
		if hasZone(n) && !n.IsGateway() && originOf(*n.Status).Fits(originOf(best)) {
			zones[n.Status.Node] = n.Status.Zone
		}
	}
	return best, zones, nil
}

// Drained returns the drained nodes among some, in ascending order. It needs no quorum.
func (s *Session) Drained(ctx context.Context, among []core.NodeID) (ids []core.NodeID, _ error) {
	list := directory.Request{Verb: directory.List, Stale: true}
	reply, err := s.administer(ctx, core.RequestDirectory, list)
	if err != nil {
		return nil, err
	}
	var d directory.Directory
	if err := json.Unmarshal(reply.Value, &d); err != nil {
		return nil, fmt.Errorf("decode answer of %s: %w", reply.Endpoint, err)
	}
	for _, n := range d.Nodes {
		if n.Draining && slices.Contains(among, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids, nil
}

func (s *Session) askEndpoints(ctx context.Context) []diagnose.Node {
	return s.options.askAt(ctx, s.client, s.options.Endpoints)
}

// leaderAmong is findLeader with the answers of the endpoints.
func (s *Session) leaderAmong(
	ctx context.Context, nodes []diagnose.Node,
) (core.NodeStatus, string, error) {
	if err := noMachine(nodes); err != nil {
		return core.NodeStatus{}, "", err
	}
	var origins []client.Origin
	var err error
	for _, n := range nodes {
		if n.Err == nil {
			origins = append(origins, originOf(*n.Status))
		} else if !core.IsDenied(err) { // which says more than a node that is down
			err = n.Err
		}
	}
	ours, lead := client.Prevailing(origins)
	switch {
	case len(origins) == 0:
		return core.NodeStatus{}, "", exit.Mark(err, client.ErrUnavailable)
	case lead == 0:
		return core.NodeStatus{}, "", fmt.Errorf("%w; choose one with --cluster", client.ErrSplit)
	}
	best := highest(nodes, ours)
	if g := best.Group(); g != nil && (g.Leader == 0 || g.Role == "removed") {
		best = highest(diagnose.Search(ctx, s.client, nodes), ours)
	} else if g != nil && g.Role != "leader" && best.Status.Discovery != nil {
		best = highest(append(nodes, s.askLeader(ctx, g)...), ours) // one name may stand for all
	}
	return *best.Status, best.Endpoint, nil
}

// leaderTime bounds the request to a leader that is none of the endpoints.
const leaderTime = time.Second

// askLeader asks the leader of a group at the client address in its membership, if it has one.
func (s *Session) askLeader(ctx context.Context, g *core.GroupStatus) []diagnose.Node {
	at := slices.IndexFunc(g.Members, func(m core.MemberStatus) bool { return m.ID == g.Leader })
	if at < 0 || g.Members[at].API == "" || s.options.Target != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTime)
	defer cancel()
	return diagnose.Ask(ctx, s.client, []diagnose.Node{{Endpoint: g.Members[at].API, ID: g.Leader}})
}

// highest returns the first answer of the highest rank among those of an origin.
func highest(nodes []diagnose.Node, ours client.Origin) (best diagnose.Node) {
	for _, n := range nodes {
		if n.Err == nil && originOf(*n.Status).Fits(ours) &&
			(best.Status == nil || rankOf(*n.Status).above(rankOf(*best.Status))) {
			best = n
		}
	}
	return best
}

// originOf returns the cluster and history of a node.
func originOf(s core.NodeStatus) client.Origin {
	o := client.Origin{Cluster: s.Cluster, Name: s.ClusterName}
	if s.History != nil {
		o.History = *s.History
	}
	return o
}

// rank orders nodes by how recent their knowledge of the default group is.
type rank struct {
	leads bool
	term  core.Term
}

func (r rank) above(o rank) bool {
	if r.leads != o.leads {
		return r.leads
	}
	return r.term > o.term
}

func rankOf(s core.NodeStatus) rank {
	g, _ := s.Group(core.DefaultGroup)
	return rank{g.Role == "leader", g.Term}
}
