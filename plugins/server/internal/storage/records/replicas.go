package records

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// ReadReplicas reads the list of replicas, and compares it with the store. It returns the groups of
// the store that the list lacks. Errors: core.ErrCorrupt.
func (r *Records) ReadReplicas(store core.Store) (unlisted []core.GroupID, err error) {
	stored, err := store.Groups()
	if err != nil {
		return nil, fmt.Errorf("list groups: %w", err)
	}
	listed, err := nodedir.ReplicasOf(r.fs, r.dir, stored)
	if err != nil {
		return nil, err
	}
	r.replicas.Store(&listed)
	return slices.DeleteFunc(stored, func(g core.GroupID) bool {
		return g == core.DefaultGroup ||
			slices.ContainsFunc(listed, func(o nodedir.Replica) bool { return o.Group == g })
	}), nil
}

// Replicas returns the replicas as they were last saved. It does not block.
func (r *Records) Replicas() []nodedir.Replica {
	if list := r.replicas.Load(); list != nil {
		return *list
	}
	return nil
}

// SaveReplicas makes the list of replicas durable, after an identity that earlier versions refuse.
func (r *Records) SaveReplicas(list []nodedir.Replica) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.held.check()
	if owner := r.owner.WithReplicas(); err == nil && owner != r.owner {
		err = r.setOwner(owner)
	}
	if err == nil {
		write := func() error { return nodedir.Replicas{Replicas: list}.Write(r.fs, r.dir) }
		err = r.withRoom(write)
	}
	if err == nil {
		r.replicas.Store(&list)
	}
	return err
}
