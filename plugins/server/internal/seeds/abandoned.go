package seeds

import (
	"errors"
	"time"
)

// idleTime is how long an upload must have had no piece to give its place to another.
const idleTime = 5 * time.Second

// removeAbandoned removes the uploads of a user that are not being read, and have had no piece
// after a time. A restore that was interrupted thus yields to its repetition. The caller holds
// uploadMu.
func (k *Keeper) removeAbandoned(user string, after time.Time) (errs error) {
	for stream, u := range k.uploads {
		if u.user == user && u.readers == 0 && u.touched.Before(after) {
			errs = errors.Join(errs, k.remove(stream))
		}
	}
	return errs
}
