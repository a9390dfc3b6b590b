package faults

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// flipSmallFile flips a bit in a small file of any node. That must cost no vote, and stop no node.
func (r *rot) flipSmallFile(w *whole.World) bool {
	id := w.Shuffled()[0]
	r.begin(fmt.Sprint("flip a bit in a small file of node ", id), core.DefaultMachine)
	r.end(id)
	name := whole.Pick(w, slices.Concat(filesOf(w, id, "*.json"), filesOf(w, id, "reserve*"))...)
	DamageFiles(w, id, Damages[0], name)
	j, found := r.judge(), readSmallFiles(w.Host(id).Dir())
	w.Note("  %v", found)
	isNoticed := errors.Is(found, core.ErrCorrupt)
	switch name {
	case nodedir.HeardName: // its reader corrects it
		_, err := nodedir.ReadHeard(vfs.OS(), w.Host(id).Dir())
		isNoticed = err == nil
	case nodedir.BackupsName: // likewise
		_, err := nodedir.ReadBackups(vfs.OS(), w.Host(id).Dir())
		isNoticed = err == nil
	case "reserve", "reserve.start": // nothing reads them
		isNoticed = true
	}
	j.Holds("checksums", isNoticed, "a flipped bit in %s passes", name)
	r.start(id)
	w.Pass(time.Second) // the digests are written again, in the background
	j.Succeeds("corrected files", readSmallFiles(w.Host(id).Dir()))
	return true
}

// readSmallFiles returns the errors of the small files that a data directory has.
func readSmallFiles(dir string) error {
	_, identity := nodedir.ReadIdentity(vfs.OS(), dir)
	_, runs := nodedir.ReadRuns(vfs.OS(), dir)
	_, audit := nodedir.ReadAudit(vfs.OS(), dir)
	_, replicas := nodedir.ReadReplicas(vfs.OS(), dir)
	if errors.Is(replicas, fs.ErrNotExist) {
		replicas = nil
	}
	_, digests := nodedir.ReadDigests(vfs.OS(), dir)
	if errors.Is(digests, fs.ErrNotExist) {
		digests = nil
	}
	return errors.Join(identity, runs, audit, replicas, digests)
}
