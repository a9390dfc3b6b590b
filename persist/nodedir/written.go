package nodedir

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// MaxWritten bounds Runs.Written. A store loses no update without all later ones, so the newest
// shows a loss in any group. The others stand in for it if its group is removed.
const MaxWritten = 4

// Written is an entry that was written durably to the log of a group other than core.DefaultGroup.
// It need not be committed, but only the leader of a later term replaces it.
type Written struct {
	Group core.GroupID `json:"group"`
	Term  core.Term    `json:"term"`
	Index core.Index   `json:"index"`
}

// CheckWritten checks that a store still holds the entries r.Written. Errors: core.ErrCorrupt, and
// those of the store.
func (r Runs) CheckWritten(store core.Store, dir string, owner Identity) error {
	for _, w := range r.Written {
		found, err := w.compare(store)
		if err != nil {
			return fmt.Errorf("read the log of group %d: %w", w.Group, err)
		}
		if found != "" {
			r.Reach = &Reach{Term: w.Term, Index: w.Index}
			return r.Missing(dir, owner, fmt.Sprintf("the log of group %d %s", w.Group, found), false)
		}
	}
	return nil
}

// compare returns what the log holds instead of w; empty: nothing is missing.
func (w Written) compare(store core.Store) (found string, err error) {
	state, err := store.State(w.Group)
	switch {
	case errors.Is(err, core.ErrNoGroup):
		return "is gone", nil
	case errors.Is(err, core.ErrCorrupt): // it is there, and the node will not open it
		return "", nil
	case err != nil, state.Hard.Term > w.Term, w.Index < state.Start.Index:
		return "", err
	case state.Last.Index < w.Index:
		return fmt.Sprintf("ends at %v", state.Last), nil
	}
	term, err := store.Term(w.Group, w.Index)
	if err != nil || term == w.Term {
		return "", err
	}
	return fmt.Sprintf("holds %v", core.Position{Term: term, Index: w.Index}), nil
}
