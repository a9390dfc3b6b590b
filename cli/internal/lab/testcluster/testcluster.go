// Package testcluster runs clusters of raft-node processes for package e2e and for the programs
// chaos, churn and scale. Ports and Hosts choose addresses, and Launch starts a Node at each Place.
// Leader and Agree compare the status of the nodes. Verdicts collect the results of checks.
package testcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Patience is the timeout of Await.
const Patience = 2 * time.Minute

const (
	pause   = 50 * time.Millisecond // between two checks of a condition
	silence = time.Second           // timeout of a request for the status of a node
)

// Sleep sleeps, and reports whether ctx has not ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Await waits until a condition holds.
func Await(ctx context.Context, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for !holds() {
		if !Sleep(ctx, pause) {
			return fmt.Errorf("%s: not within %v", what, Patience)
		}
	}
	return nil
}

// Asker returns the status of the node at an address. *client.Client implements it.
type Asker interface {
	Status(ctx context.Context, address string) (core.NodeStatus, error)
}

// Status returns the status of the group of a node.
func Status(a Asker, n *Node) (core.GroupStatus, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), silence)
	defer cancel()
	s, err := a.Status(ctx, n.API)
	if err != nil || len(s.Groups) == 0 {
		return core.GroupStatus{}, false
	}
	return s.Groups[0], true
}

// Leader returns the leader in the newest term and its status, or nil.
func Leader(a Asker, nodes []*Node) (leader *Node, status core.GroupStatus) {
	for _, n := range nodes {
		if s, ok := Status(a, n); ok && s.Role == "leader" && s.Term >= status.Term {
			leader, status = n, s
		}
	}
	return leader, status
}

// Agree waits until all nodes have applied all committed entries, up to the same index, and
// compares their states and machines. It returns the status of one of them.
func Agree(ctx context.Context, a Asker, nodes []*Node) (core.GroupStatus, error) {
	var list []core.GroupStatus
	if err := Await(ctx, "all nodes at the same index", func() bool {
		list = list[:0]
		for _, n := range nodes {
			if s, ok := Status(a, n); ok && s.AppliedIndex == s.CommitIndex {
				list = append(list, s)
			}
		}
		return len(list) == len(nodes) && !slices.ContainsFunc(list, func(s core.GroupStatus) bool {
			return s.AppliedIndex != list[0].AppliedIndex
		})
	}); err != nil {
		return core.GroupStatus{}, err
	}
	for _, s := range list {
		if s.Digest != list[0].Digest || s.Digest == 0 || s.Machine != list[0].Machine {
			return s, fmt.Errorf("at index %d: digests %x and %x, machines %s and %s",
				s.AppliedIndex, s.Digest, list[0].Digest, s.Machine, list[0].Machine)
		}
	}
	return list[0], nil
}
