package directory

import (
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
	case r.MaxSize == nil && r.Replicas == 0:
		return errors.New("nothing to set: want max_size or replicas")
	case r.Name != core.DefaultMachine:
		return CheckName(r.Name)
	case r.Replicas != 0:
		return fmt.Errorf("every node holds the machine %s; raft-client cluster add and remove change "+
			"the nodes", r.Name)
	}
	return nil
}

// resize begins a move that only adds replicas, or only removes some.
func (d *Directory) resize(c *Change, e *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Ready)
	switch {
	case f != nil:
		return f
	case g.IsMoving() || d.HasLost(g.Replicas) || d.IsBusy(g.ID, g.Replicas, c.Replicas) ||
		slices.ContainsFunc(d.Plan, func(m Move) bool { return m.Group == g.ID }):
		return refusal(CodePending, "machine %s, or one of the nodes, is in another move; wait for "+
			"that, or cancel it", g.Name)
	case c.Epoch != g.Epoch:
		return refusal(CodeOutdated, "a placement after epoch %d, at epoch %d", c.Epoch, g.Epoch)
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
	d.begin(g, c, e)
	return nil
}
