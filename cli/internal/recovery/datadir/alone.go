package datadir

import (
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// ServedAlone returns the named machines that may have acknowledged writes on a stopped node
// without any other, ascending. These include the machines whose members cannot be read.
func ServedAlone(dir string, stores Stores) ([]string, error) {
	replicas, err := readReplicas(dir)
	if len(replicas) == 0 {
		return nil, err
	}
	d, err := Open(context.Background(), dir, stores)
	if err != nil {
		return nil, err
	}
	return d.servedAlone(replicas), d.Close()
}

func (d *Data) servedAlone(replicas []nodedir.Replica) []string {
	return namesOf(slices.DeleteFunc(slices.Clone(replicas), func(r nodedir.Replica) bool {
		members, err := newestMembers(d.Store, r.Group)
		return err == nil && !slices.Equal(members.With(core.Voter|core.Outgoing), []core.NodeID{d.Node})
	}))
}

// newestMembers is nodedir.NewestMembers for any group.
func newestMembers(store core.Store, g core.GroupID) (core.Membership, error) {
	state, err := store.State(g)
	if err != nil {
		return core.Membership{}, err
	}
	return nodedir.NewestMembers(groupStore{store, g}, state)
}

// groupStore reads the entries of one group, whichever group is asked for.
type groupStore struct {
	core.Store
	group core.GroupID
}

// Entries implements core.Store.
func (s groupStore) Entries(
	dst []core.Entry, _ core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	return s.Store.Entries(dst, s.group, lo, hi, maxBytes)
}
