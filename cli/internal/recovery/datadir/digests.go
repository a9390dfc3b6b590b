package datadir

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Accepted is the result of AcceptReplay.
type Accepted struct {
	Node     core.NodeID
	Machines []string // whose digests were discarded, ascending
}

// AcceptReplay discards the digest that a stopped node has kept of a machine, or those of all if
// the name is empty. The next start then serves the state that its replay gives. Errors:
// exit.ErrUsage.
func AcceptReplay(dir, machine string) (done Accepted, err error) {
	fsys := vfs.OS()
	owner, err := readOwner(fsys, dir)
	if err != nil {
		return done, err
	}
	held, err := lock(fsys, dir)
	if err != nil {
		return done, err
	}
	defer func() { err = closeAll(err, held) }()
	replicas, err := readReplicas(dir)
	if err != nil {
		return done, err
	}
	replicas = append(replicas, nodedir.Replica{Group: core.DefaultGroup, Name: core.DefaultMachine})
	replicas = slices.DeleteFunc(replicas, func(r nodedir.Replica) bool {
		return machine != "" && r.Name != machine
	})
	if len(replicas) == 0 {
		return done, exit.Usagef("%s has no replica of the machine %s", dir, machine)
	}
	done.Node = owner.Node
	list, err := nodedir.ReadDigests(fsys, dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, core.ErrCorrupt) {
		return done, nil // the next start compares nothing
	} else if err != nil {
		return done, err
	}
	for _, r := range replicas {
		i := slices.IndexFunc(list, func(d nodedir.Digest) bool { return d.Group == r.Group })
		if i >= 0 {
			list, done.Machines = slices.Delete(list, i, i+1), append(done.Machines, r.Name)
		}
	}
	slices.Sort(done.Machines)
	err = nodedir.WriteDigests(fsys, dir, list)
	if vfs.IsFull(err) && machine == "" {
		err = errors.Join(fsys.Remove(filepath.Join(dir, nodedir.DigestsName)), fsys.SyncDir(dir))
	}
	return done, err
}
