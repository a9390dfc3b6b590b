package records

import (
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

func (r *Records) forget(g core.GroupID) error {
	r.written.replace(g)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(r.runs.Written, func(e nodedir.Written) bool { return e.Group == g }) {
		return nil
	}
	next := r.runs
	next.Written = r.written.list()
	if err := r.save(next); !vfs.IsFull(err) {
		return err
	}
	// The batch makes room, and extend tries again. A crash before that looks like a loss.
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
