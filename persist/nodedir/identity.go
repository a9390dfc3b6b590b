package nodedir

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// The formats of an Identity.
const (
	identityFormat             = 1
	identityFormatWithReplicas = 2
)

// Identity records whose data a directory holds, so that a node never uses the vote or the log of
// another one. It is the first file that a node writes. Earlier versions write neither Disk nor
// History, and keep them.
type Identity struct {
	Format  int         `json:"format"`
	Node    core.NodeID `json:"node"`
	Cluster string      `json:"cluster"`
	Store   string      `json:"store"` // a different store would find an empty log and vote again

	// UnusedStore is a store whose directory is to be deleted: the target of a conversion until its
	// commit, and then the source; see Source.Convert. Earlier versions ignore it, and drop it when
	// they write the file.
	UnusedStore string `json:"unused_store,omitempty"`

	// Machine is the plugin whose commands and snapshots the directory holds. It is empty until a
	// machine has read the data of an earlier version.
	Machine string `json:"machine,omitempty"`

	Disk         core.DiskID `json:"disk,omitzero"`
	core.History             // of the log, once it is known

	// Lost records that the node has lost its log: see raft.Config. It is cleared by the next
	// history.
	Lost bool `json:"lost,omitzero"`

	// Removed records that the node has heard of its removal from the cluster. A recovery clears it.
	// Earlier versions ignore it, and drop it when they write the file.
	Removed bool `json:"removed,omitzero"`

	// Forming records that the node belongs to a cluster that init or restore has begun, and that has
	// yet to commit three voters. A recovery clears it. Earlier versions ignore it, and drop it when
	// they write the file.
	Forming bool `json:"forming,omitzero"`

	// RestoredLevel is the feature level of the backup that the directory was made from.
	RestoredLevel core.FeatureLevel `json:"restored_level,omitzero"`
	// RestoredIndex is the last entry in that backup. A recovery or a rejoin clears it, because
	// the log may then be another one.
	RestoredIndex core.Index `json:"restored_index,omitzero"`

	// CopyOf is the cluster whose directories this one was copied from, to run beside it.
	CopyOf core.ClusterID `json:"copy_of,omitzero,string"`

	// PeerTLS says which transports had TLS at the last start; empty: none. Earlier versions ignore
	// it, and drop it when they write the file.
	PeerTLS Coverage `json:"peer_tls,omitzero"`

	// MovedTo is STORE:DIR, with an absolute path, if a version up to 0.10 has moved the node there.
	// No node starts on this directory then; see CheckNotMoved.
	MovedTo string `json:"moved_to,omitempty"`
}

// Coverage says how many of the transports of a node have TLS.
type Coverage string

// The coverages other than none.
const (
	SomeTransports Coverage = "some"
	AllTransports  Coverage = "all"
)

// NewIdentity returns the identity of a new data directory.
func NewIdentity(node core.NodeID, cluster, store string) Identity {
	return Identity{
		Format: identityFormat, Node: node, Cluster: cluster, Store: store, Disk: NewDisk(),
	}
}

// NewDisk returns a random id for a data directory.
func NewDisk() core.DiskID { return core.DiskID(max(random()>>1, 1)) }

// NewHistory returns a random id for a history.
func NewHistory() core.HistoryID { return core.HistoryID(max(random(), 1)) }

// random returns a random number from the system. Clones of a virtual machine get different ones.
func random() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:])
}

// ReadIdentity reads the identity of a data directory. Errors: fs.ErrNotExist, core.ErrCorrupt.
func ReadIdentity(fsys vfs.FS, dir string) (found Identity, err error) {
	path := filepath.Join(dir, IdentityName)
	if err := readJSON(fsys, path, &found); err != nil {
		return found, err
	}
	switch {
	case found.Format != identityFormat && found.Format != identityFormatWithReplicas:
		return found, fmt.Errorf("%s: format %d, want %d or %d: written by another version",
			path, found.Format, identityFormat, identityFormatWithReplicas)
	case found.Node == 0 || found.Cluster == "" || found.Store == "":
		return found, &core.CorruptError{Path: path, Offset: -1, Err: errors.New("a field is missing")}
	case found.UnusedStore == found.Store || strings.ContainsAny(found.UnusedStore, `./\`):
		return found, &core.CorruptError{Path: path, Offset: -1,
			Err: fmt.Errorf("unused_store is %q, want another store", found.UnusedStore)}
	}
	return found, nil
}

// CheckNotMoved returns an error with the next step if the node has left dir, whose identity is i.
//
// A move has marked its target, then its source, and then cleared the mark of the target. If it
// has ended in between, two equal directories name each other, and either may be used. The caller
// then writes the identity without MovedTo, so that the other one stays refused.
func (i Identity) CheckNotMoved(dir string) error {
	if i.MovedTo == "" || i.isHalfMoved(dir) {
		return nil
	}
	store, target, _ := strings.Cut(i.MovedTo, ":")
	return fmt.Errorf("%s is no longer in use: node %d was moved, and starts with --store %s --data "+
		"%s", dir, i.Node, quote.Shell(store), quote.Shell(target))
}

// isHalfMoved reports whether the directory in MovedTo names dir in turn, and neither has run since
// one was copied from the other.
func (i Identity) isHalfMoved(dir string) bool {
	fsys := Corrected(vfs.OS())
	_, target, _ := strings.Cut(i.MovedTo, ":")
	other, err := ReadIdentity(fsys, target)
	_, back, _ := strings.Cut(other.MovedTo, ":")
	own, ownErr := ReadRuns(fsys, dir)
	others, othersErr := ReadRuns(fsys, target)
	if errors.Join(err, ownErr, othersErr) != nil {
		return false
	}
	other.Store, other.MovedTo = i.Store, i.MovedTo
	return other == i && own.Last == others.Last && isSame(back, dir) && !isSame(target, dir)
}

// isSame reports whether two paths lead to one file.
func isSame(a, b string) bool {
	first, err := os.Stat(a)
	second, secondErr := os.Stat(b)
	return err == nil && secondErr == nil && os.SameFile(first, second)
}

// Write makes the identity of a data directory durable.
func (i Identity) Write(fsys vfs.FS, dir string) error {
	content, err := json.MarshalIndent(i, "", "  ")
	if err != nil {
		return fmt.Errorf("encode identity: %w", err)
	}
	return vfs.WriteFile(fsys, filepath.Join(dir, IdentityName), fileOf(content))
}
