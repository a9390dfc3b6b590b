package directory

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// The range of a size limit, in bytes. Every JSON decoder preserves the highest.
const lowestMaxSize, highestMaxSize = 1 << 10, 1<<53 - 1

// CheckMaxSize returns an error unless a machine can have this size limit. Zero is no limit.
func CheckMaxSize(bytes int64) error {
	if bytes != 0 && (bytes < lowestMaxSize || bytes > highestMaxSize) {
		return fmt.Errorf("a size limit must be from 1KiB to less than 8192TiB, or 0 for none; got %d "+
			"bytes", bytes)
	}
	return nil
}

// checkSet checks the name of a Set, and that it sets something.
func (r *Request) checkSet() error {
	switch {
	case r.MaxSize == nil && r.Replicas == 0 && r.Nodes == nil:
		return errors.New("nothing to set: want max_size, replicas or nodes")
	case r.Name != core.DefaultMachine:
		return cmp.Or(CheckName(r.Name), r.checkNodes())
	case r.Replicas != 0 || r.Nodes != nil:
		return fmt.Errorf("every node holds the machine %s; tidelock cluster add and remove change "+
			"the nodes", r.Name)
	}
	return nil
}

// checkNodes checks Request.Nodes.
func (r *Request) checkNodes() error {
	switch n := len(r.Nodes); {
	case r.Nodes == nil:
	case n%2 == 0 || n > MaxReplicas:
		return fmt.Errorf("a machine needs an odd number of nodes from 1 to %d, got %d", MaxReplicas, n)
	case slices.Contains(r.Nodes, 0) || len(union(r.Nodes)) < n:
		return fmt.Errorf("the nodes must be different ids above 0, got %v", r.Nodes)
	case r.Replicas != 0 && r.Replicas != n:
		return fmt.Errorf("%d replicas need as many nodes, got %v", r.Replicas, r.Nodes)
	}
	return nil
}

// resize begins a move that is not in the plan. With OpResize, it only adds replicas, or only
// removes some.
func (d *Directory) resize(c *Change, e *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Ready)
	switch {
	case f != nil:
		return f
	case g.IsMoving() || d.HasLost(g.Replicas) || d.MustWait(c) ||
		slices.ContainsFunc(d.Plan, func(m Move) bool { return m.Group == g.ID }):
		return refusal(CodePending, "machine %s, or one of the nodes, is in another move; wait for "+
			"that, or cancel it", g.Name)
	case c.Epoch != g.Epoch:
		return refusal(CodeOutdated, "a placement after epoch %d, at epoch %d", c.Epoch, g.Epoch)
	case c.Op == OpMove:
	case len(c.Replicas) == len(g.Replicas) ||
		len(union(g.Replicas, c.Replicas...)) != max(len(g.Replicas), len(c.Replicas)):
		return refusal(CodeInvalid, "the replicas %v must only add to %v, or only remove from them",
			c.Replicas, g.Replicas)
	}
	if f := d.checkPlacement(&g, c.Replicas, c.Leader); f != nil {
		return f
	}
	if f := d.checkDrains(c, &g, c.Replicas); f != nil {
		return f
	}
	g.Wanted = min(g.Wanted, len(c.Replicas)) // it stays until the move has ended
	d.begin(g, c, e)
	return nil
}

// accept makes the number of replicas of a group the one that it should have, or the one that it
// should have until the cluster has grown.
func accept(d *Directory, c *Change, _ *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Ready)
	if f != nil {
		return f
	}
	if c.Epoch != g.Epoch {
		return refusal(CodeOutdated, "machine %s was placed again meanwhile", g.Name)
	}
	g.Wanted, g.WantedLater, g.Grows = c.Wanted, c.Wanted != 0, false
	d.set(g)
	return nil
}

// WantedReplicas returns the number of replicas that the machine should have. It is odd, although
// a recovery during a move can leave the machine with an even number.
func (g *Group) WantedReplicas() int {
	return max(g.Wanted, min(max(len(g.Replicas)-1, 0)|1, MaxReplicas))
}

// checkWanted checks Request.Wanted.
func (r *Request) checkWanted() error {
	switch {
	case r.Wanted == 0:
	case r.Verb != Restore && (r.Verb != Set || r.Replicas == 0):
		return fmt.Errorf("the verb %.64q takes no wanted_replicas", r.Verb)
	case r.Wanted%2 != 1 || r.Wanted > MaxReplicas:
		return fmt.Errorf("wanted_replicas must be odd and from 1 to %d, got %d", MaxReplicas, r.Wanted)
	}
	return nil
}
