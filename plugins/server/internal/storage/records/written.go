package records

import (
	"fmt"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// written holds what becomes nodedir.Runs.Written with the next Records.extend. It has its own
// mutex, so that no write of the log waits for a write of that file.
type written struct {
	mu   sync.Mutex
	last []nodedir.Written
}

func (w *written) list() []nodedir.Written {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.last)
}

// replace removes the entry of a group, and puts next first.
func (w *written) replace(g core.GroupID, next ...nodedir.Written) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = slices.DeleteFunc(w.last, func(e nodedir.Written) bool { return e.Group == g })
	w.last = slices.Insert(w.last, 0, next...)
	w.last = w.last[:min(len(w.last), nodedir.MaxWritten)]
}

// beforeWrite forgets the entries of the logs that a batch empties, durably.
func (r *Records) beforeWrite(batch []core.Update) error {
	for i := range batch {
		if u := &batch[i]; u.Group != core.DefaultGroup && (u.Remove || u.Install != nil) {
			if err := r.forget(u.Group); err != nil {
				return err
			}
		}
	}
	return nil
}

// forget takes back the entry of a group. On a full disk it removes the mark of the entry instead
// of replacing the file, because the batch may be what makes room. Errors: core.ErrFull if not even
// that is possible.
func (r *Records) forget(g core.GroupID) error {
	r.written.replace(g)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.named[g] {
		return nil
	}
	// No later write of the file may bring the entry back.
	r.runs.Written = slices.DeleteFunc(slices.Clone(r.runs.Written),
		func(e nodedir.Written) bool { return e.Group == g })
	next := r.runs
	next.Written = r.written.list()
	if err := r.save(next); !vfs.IsFull(err) {
		return err
	}
	r.isUnmarked = true
	err := nodedir.Unmark(r.fs, r.dir, g)
	if vfs.IsFull(err) {
		return fmt.Errorf("%w: %w", core.ErrFull, err)
	}
	if err == nil {
		delete(r.named, g)
	}
	return err
}

// mark creates the marks of the file that was just written. It returns only errors for which
// IsFatal holds, because extend tries again. The caller holds mu.
func (r *Records) mark() error {
	err := r.runs.Mark(r.fs, r.dir)
	r.isUnmarked = err != nil
	if IsFatal(err) {
		return err
	}
	return nil
}

// afterWrite notes the last entries of a batch that is durable, unless a later update of the batch
// has emptied their log.
func (r *Records) afterWrite(batch []core.Update) {
	for i := range batch {
		if u := &batch[i]; len(u.Entries) == 0 && (u.Remove || u.Install != nil) {
			r.written.replace(u.Group)
		} else if u.Group != core.DefaultGroup && len(u.Entries) > 0 {
			last := u.Entries[len(u.Entries)-1].Position
			r.written.replace(u.Group, nodedir.Written{Group: u.Group, Term: last.Term, Index: last.Index})
		}
	}
}
