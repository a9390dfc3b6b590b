package purge

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

// pollEvery is the time between two looks at the progress of a purge.
const pollEvery = 50 * time.Millisecond

// Purger removes the past of replicas. NeededFrom may be nil; the other fields are required.
type Purger struct {
	Store     core.Store
	Snapshots core.Snapshots // with the bodies that are retained
	Eraser    *Eraser

	Status     func(core.GroupID) core.GroupStatus
	NeededFrom func(core.GroupID) core.Index // as in engine.Config
	Compact    func(engine.Purge)            // see node.Node.Purge
	// DropRetained removes the retained log of a group before an index.
	DropRetained func(core.GroupID, core.Index) error
}

// Purge returns nil once the node's files have no entry of a group up to an index, and no state
// before it. If ctx ends first, the error says what is left. The call can be repeated.
func (p *Purger) Purge(ctx context.Context, g core.GroupID, through core.Index) error {
	err := await(ctx, func() (string, error) { return p.compact(g, through) })
	if err != nil {
		return err
	}
	if err := p.DropRetained(g, through); err != nil {
		return fmt.Errorf("remove the retained log: %w", err)
	}
	if err := await(ctx, func() (string, error) { return p.oldBody(g, through) }); err != nil {
		return err
	}
	if err = p.Eraser.Erase(ctx); err != nil && ctx.Err() != nil {
		return errors.New("the store has not finished erasing its files")
	}
	return err
}

// await calls step until it fails or names no obstacle. If ctx ends first, it returns the obstacle.
func await(ctx context.Context, step func() (obstacle string, err error)) error {
	for {
		obstacle, err := step()
		if err != nil || obstacle == "" {
			return err
		}
		if ctx.Err() != nil {
			return errors.New(obstacle)
		}
		_ = sleep.For(ctx, pollEvery)
	}
}

// compact asks for the removal of entries from the store, and returns why they are still there.
func (p *Purger) compact(g core.GroupID, through core.Index) (obstacle string, _ error) {
	state, err := p.Store.State(g)
	switch {
	case err != nil:
		return "", err
	case p.isArchiving(g, min(through, state.Snapshot.Index)):
		// The retained log may have the only copy, and a further snapshot could remove the store's.
		return "the scheduled backups have not archived the entries yet", nil
	case state.Start.Index >= through:
		return "", nil
	}
	s := p.Status(g)
	if s.Quarantined != nil {
		return "", errors.New("the replica is quarantined, because its state has diverged; run " +
			"tidelock cluster why")
	}
	if s.AppliedIndex < through {
		return fmt.Sprintf("the replica has applied entry %d, want %d", s.AppliedIndex, through), nil
	}
	p.Compact(engine.Purge{Group: g, Index: through})
	switch {
	case state.Snapshot.Index < through && s.SnapshotFailure != nil:
		return "no snapshot can be taken: " + s.SnapshotFailure.Error, nil
	case state.Snapshot.Index < through:
		return "the new snapshot is not finished, or not confirmed by a majority", nil
	}
	return "the entries are kept for a replica that is behind", nil
}

func (p *Purger) isArchiving(g core.GroupID, through core.Index) bool {
	if p.NeededFrom == nil {
		return false
	}
	from := p.NeededFrom(g)
	return from != 0 && from <= through
}

// oldBody describes a snapshot before an index that the node has yet to remove.
func (p *Purger) oldBody(g core.GroupID, before core.Index) (obstacle string, _ error) {
	held, err := p.Snapshots.List(g)
	if err != nil {
		return "", err
	}
	for _, at := range held {
		if at.Index < before {
			return fmt.Sprintf("the snapshot at %d is in use, or cannot be removed", at.Index), nil
		}
	}
	return "", nil
}
