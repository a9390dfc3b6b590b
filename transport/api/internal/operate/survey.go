package operate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// maxSurveys bounds the surveys under way, each of which connects to all nodes.
const maxSurveys = 16

// Surveyor collects the status of all nodes of a cluster. A nil Surveyor asks no other node.
type Surveyor struct {
	statusAt  api.StatusFunc
	endpoints []diagnose.Node
	running   chan struct{} // semaphore: one element per running survey
}

// NewSurveyor returns a Surveyor, or nil if statusAt is nil. A gateway gives the addresses of its
// nodes as endpoints, with their ids or zero. A node gives none, and begins with its own status.
func NewSurveyor(statusAt api.StatusFunc, endpoints map[string]core.NodeID) *Surveyor {
	if statusAt == nil {
		return nil
	}
	s := &Surveyor{statusAt: statusAt, running: make(chan struct{}, maxSurveys)}
	for _, address := range slices.Sorted(maps.Keys(endpoints)) {
		s.endpoints = append(s.endpoints, diagnose.Node{Endpoint: address, ID: endpoints[address]})
	}
	return s
}

// view asks all nodes. A node that does not answer is part of the result, not an error.
func (s *Surveyor) view(ctx context.Context, local core.Service) (*diagnose.View, error) {
	if s == nil {
		return diagnose.NewView(self(local)), nil
	}
	select {
	case s.running <- struct{}{}:
		defer func() { <-s.running }()
	default:
		return nil, fmt.Errorf("%w: %d requests for the status of all nodes are under way",
			core.ErrBusy, maxSurveys)
	}
	nodes := diagnose.Ask(ctx, s.statusAt, s.endpoints)
	if len(nodes) == 0 {
		nodes = self(local)
	} else {
		nodes = append(nodes, diagnose.Ask(ctx, s.statusAt, successors(local, nodes))...)
	}
	nodes = diagnose.Complete(ctx, s.statusAt, nodes)
	if len(s.endpoints) > 0 {
		if own := local.Status(); own.History != nil {
			return diagnose.NewViewOf(nodes, own.Cluster, own.History.ID), ctx.Err()
		}
	}
	return diagnose.NewView(nodes), ctx.Err()
}

// successors returns the members that a gateway knows, if none of them is among the nodes that have
// answered: those that it was given have been replaced, or a name has led to another node.
func successors(local core.Service, nodes []diagnose.Node) (members []diagnose.Node) {
	own := local.Status()
	g, _ := own.Group(core.DefaultGroup)
	for _, m := range g.Members {
		at := slices.IndexFunc(nodes, func(n diagnose.Node) bool {
			return n.ID == m.ID && !isStranger(n.Status, own) || n.Endpoint == m.API
		})
		switch {
		case at >= 0 && nodes[at].Status != nil:
			return nil
		case at < 0 && m.API != "":
			members = append(members, diagnose.Node{Endpoint: m.API, ID: m.ID})
		}
	}
	return members
}

// isStranger reports whether a status, which may be nil, is of another history than own.
func isStranger(s *core.NodeStatus, own core.NodeStatus) bool {
	return s != nil && s.History != nil && own.History != nil && s.History.ID != own.History.ID
}

// self returns the answer of the local node.
func self(local core.Service) []diagnose.Node {
	began := time.Now()
	status := local.Status()
	n := diagnose.Node{Endpoint: status.API, ID: status.Node, Status: &status}
	n.Doubt = time.Since(began) / 2
	n.Skew = time.Unix(0, status.Time).Sub(began.Add(n.Doubt).Round(0))
	return []diagnose.Node{n}
}
