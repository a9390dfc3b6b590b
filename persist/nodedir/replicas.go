package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const (
	replicasFormat = 1
	// maxReplicasFile is the maximum size of ReplicasName, in bytes.
	maxReplicasFile = 16 << 20
)

// Replicas lists the replicas of a node apart from that of core.DefaultGroup. The file is created
// with the first of them.
type Replicas struct {
	Format   int       `json:"format"`
	Replicas []Replica `json:"replicas"` // ascending by group
}

// Replica describes one replica. It is durable before the store has the group, and until the log
// and the snapshots of the group are removed.
type Replica struct {
	Group   core.GroupID `json:"group"`
	Name    string       `json:"name"`    // of the machine
	History core.History `json:"history"` // of the machine
	Disk    core.DiskID  `json:"disk"`    // the disk that it votes with, regardless of Identity.Disk
	Epoch   uint64       `json:"epoch"`   // of the group when the replica was created

	// Cluster is the last history of the cluster whose directory has listed the replica. Earlier
	// versions record none.
	Cluster core.HistoryID `json:"cluster,omitzero"`
}

// ReadReplicas reads the list of a data directory. Errors: fs.ErrNotExist, core.ErrCorrupt.
func ReadReplicas(fsys vfs.FS, dir string) (found Replicas, err error) {
	path := filepath.Join(dir, ReplicasName)
	if err := readLimited(fsys, path, maxReplicasFile, &found); err != nil {
		return Replicas{}, err
	}
	if found.Format != replicasFormat {
		return Replicas{}, fmt.Errorf("%s: format %d, want %d: written by another version",
			path, found.Format, replicasFormat)
	}
	last := core.DefaultGroup
	for _, r := range found.Replicas {
		if r.Group <= last || r.Name == "" || r.Disk == 0 || r.History.ID == 0 {
			return Replicas{}, &core.CorruptError{Path: path, Offset: -1,
				Err: errors.New("the list of replicas lacks a field or is out of order")}
		}
		last = r.Group
	}
	return found, nil
}

// Write replaces the list of a data directory, atomically and durably. The identity must already be
// a result of Identity.WithReplicas.
func (r Replicas) Write(fsys vfs.FS, dir string) error {
	r.Format, r.Replicas = replicasFormat, append([]Replica{}, r.Replicas...)
	content, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode replicas: %w", err)
	}
	return vfs.WriteFile(fsys, filepath.Join(dir, ReplicasName), fileOf(content))
}

// WithReplicas returns the identity of a directory that may have Replicas. Earlier versions refuse
// its format: they would run their own machine on every group.
func (i Identity) WithReplicas() Identity {
	i.Format = identityFormatWithReplicas
	return i
}
