package records

import (
	"errors"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// SaveBackups replaces nodedir.BackupsName, unless another directory has taken the place of this
// one.
func (r *Records) SaveBackups(b nodedir.Backups) error {
	return r.replaceInPlace(func() error { return nodedir.WriteBackups(r.fs, r.dir, b) })
}

// replaceInPlace calls write, which replaces a file that the node can do without.
func (r *Records) replaceInPlace(write func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held.check() != nil { // the caller of Present repairs that, or ends the node
		return errors.New("files of the data directory were removed or replaced")
	}
	return write()
}
