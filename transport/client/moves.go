package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/internal/ctxerr"
)

// CodeNotAsPlanned is the code of the *core.Failure for moves that have ended with another
// placement than their plan, because they were cancelled or no longer possible.
const CodeNotAsPlanned = "not_as_planned"

// MoveOptions are the options of Rebalance and Drain.
type MoveOptions struct {
	// Plan returns the moves without starting them.
	Plan bool
	// Progress, if set, is called with each machine directory that is read during the wait. moves are
	// the moves of this call, or nil while it waits for earlier ones.
	Progress func(d *directory.Directory, moves []directory.Move)
}

// Rebalance spreads the replicas and leaders of the machines evenly over the zones and nodes. It
// waits for moves that are under way, begins its own, and waits until the placement is as planned.
// It returns the moves once they have begun, also with an error. It does not wait for earlier
// moves that cannot end now, unless it has none of its own.
//
// Errors: those of Machines, ErrUnfinished, and a *core.Failure with CodeNotAsPlanned.
func (c *Client) Rebalance(ctx context.Context, o MoveOptions) ([]directory.Move, error) {
	return c.move(ctx, directory.Request{Verb: directory.Rebalance, Plan: o.Plan}, o)
}

// Drain is Rebalance for moving all replicas away from a node, apart from that of
// core.DefaultMachine. The node gets no new replicas until CancelMoves names it.
func (c *Client) Drain(
	ctx context.Context, node core.NodeID, o MoveOptions,
) ([]directory.Move, error) {
	return c.move(ctx, directory.Request{Verb: directory.Drain, Node: node, Plan: o.Plan}, o)
}

// CancelMoves removes the moves that have not begun, and waits until those under way have returned
// or ended. A node other than zero gets replicas again. Errors: those of Machines, ErrUnfinished.
func (c *Client) CancelMoves(ctx context.Context, node core.NodeID) error {
	c, release := c.cluster()
	defer release()
	asked := directory.Request{Verb: directory.Cancel, Node: node}
	if _, err := c.ask(ctx, "", asked, nil); err != nil {
		return err
	}
	var names []string
	err := c.poll(ctx, func(d *directory.Directory) (bool, error) {
		names = nil
		for _, g := range d.Groups {
			if g.IsMoving() && g.Cancelled {
				names = append(names, g.Name)
			}
		}
		return len(names) == 0, nil
	})
	return unfinished(err, "the moves are cancelled, but not all have returned: %s",
		strings.Join(first(names), ", "))
}

func (c *Client) move(
	ctx context.Context, r directory.Request, o MoveOptions,
) (moves []directory.Move, err error) {
	c, release := c.cluster()
	defer release()
	if r.Plan {
		_, err := c.ask(ctx, "", r, &moves)
		return moves, err
	}
	if moves, err = c.beginMoves(ctx, r, o); err != nil {
		return moves, err
	}
	last := new(directory.Directory)
	err = c.poll(ctx, func(d *directory.Directory) (bool, error) {
		last = d
		if o.Progress != nil {
			o.Progress(d, moves)
		}
		return haveEnded(d, moves, r.Node), nil
	})
	if err != nil {
		return moves, unfinished(err, "the moves continue: %s", describeMoves(last))
	}
	if names := misplaced(last, moves, r.Node); len(names) > 0 {
		return moves, failure(CodeNotAsPlanned, "the moves have ended, but some were cancelled or no "+
			"longer possible; not placed as planned: %s", strings.Join(first(names), ", "))
	}
	if n, ok := last.Node(r.Node); ok && !n.Draining {
		return moves, failure(CodeNotAsPlanned, "the drain of node %d was cancelled", r.Node)
	}
	return moves, nil
}

// beginMoves waits until no earlier move advances, and sends a request for new ones. If the cluster
// refuses it because of those that are left, it waits for a change of the directory, and asks
// again.
func (c *Client) beginMoves(
	ctx context.Context, r directory.Request, o MoveOptions,
) (moves []directory.Move, _ error) {
	last, err := c.Machines(ctx)
	if err != nil {
		return nil, err
	}
	var refused core.Index
	mayBegin := func(d *directory.Directory) (bool, error) {
		last = d
		if o.Progress != nil {
			o.Progress(d, nil)
		}
		return !d.IsMoving() || !d.IsAdvancing() && d.Index > refused, nil
	}
	for ; ; refused = last.Index { // ends with ctx, or with the earlier moves
		if last.IsMoving() && c.poll(ctx, mayBegin) != nil {
			pending := failure(directory.CodePending, "earlier moves are still under way, so no new ones "+
				"were started: %s", describeMoves(last))
			return nil, ctxerr.Mark(pending, ctxerr.Of(ctx))
		}
		_, err := c.ask(ctx, "", r, &moves)
		if f, ok := errors.AsType[*core.Failure](err); !ok || f.Code != directory.CodePending ||
			!last.IsMoving() {
			return moves, err
		}
	}
}

// haveEnded reports whether the moves of a request have ended, and all others that involve the
// drained node or that advance. A rebalance without moves of its own waits for all.
func haveEnded(d *directory.Directory, moves []directory.Move, drained core.NodeID) bool {
	if len(moves) == 0 && drained == 0 {
		return !d.IsMoving()
	}
	isOwn := map[core.GroupID]bool{}
	for _, m := range moves {
		isOwn[m.Group] = true
	}
	return !d.IsAdvancing() && !slices.ContainsFunc(d.Plan, func(m directory.Move) bool {
		return isOwn[m.Group] || drained != 0 && m.From == drained
	}) && !slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
		return g.IsMoving() && (isOwn[g.ID] || slices.Contains(g.Holders, drained))
	})
}

// describeMoves names the moves that have begun, with the nodes that they wait for, and counts the
// others.
func describeMoves(d *directory.Directory) string {
	var moves []string
	for _, g := range d.Groups {
		if !g.IsMoving() {
			continue
		}
		text := "machine " + g.Name
		for _, id := range g.Replicas {
			if len(g.From) > 0 && !slices.Contains(g.From, id) {
				text += fmt.Sprintf(" to node %d", id)
			}
		}
		for _, n := range d.Nodes {
			if n.Down && (slices.Contains(g.Replicas, n.ID) || slices.Contains(g.From, n.ID)) {
				text += fmt.Sprintf(" (node %d is down)", n.ID)
			}
		}
		moves = append(moves, text)
	}
	moves = first(moves)
	if len(d.Plan) > 0 {
		moves = append(moves, fmt.Sprintf("%d not yet started", len(d.Plan)))
	}
	return strings.Join(moves, ", ")
}

// misplaced returns the names of the machines that are not where the moves lead, or that have a
// replica on the drained node. Dropped machines do not count.
func misplaced(d *directory.Directory, moves []directory.Move, drained core.NodeID) []string {
	type replicaKey struct {
		group core.GroupID
		node  core.NodeID
	}
	wanted, leaders := map[replicaKey]bool{}, map[core.GroupID]core.NodeID{}
	for _, m := range moves {
		wanted[replicaKey{m.Group, m.From}], wanted[replicaKey{m.Group, m.To}] = false, m.To != 0
		leaders[m.Group] = m.Leader
	}
	isWrong := map[core.GroupID]bool{}
	for p, is := range wanted {
		if g := d.Group(p.group); g != nil && slices.Contains(g.Replicas, p.node) != is {
			isWrong[g.ID] = true
		}
	}
	var names []string
	for _, g := range d.Groups {
		leader, wasMoved := leaders[g.ID]
		if g.State != directory.Dropped && (isWrong[g.ID] || wasMoved && g.Leader != leader ||
			slices.Contains(g.Replicas, drained)) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return names
}
