package datadir

import (
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
)

// readMachines returns the ready machines that the default one lists after its last entry. It runs
// no command, and so needs no plugin.
func (d *Data) readMachines() (map[core.GroupID]string, error) {
	log, m := Log{data: d, group: core.DefaultGroup}, session.Wrap(unread{})
	state, err := d.Store.State(log.group)
	if err == nil && state.Snapshot.Size > 0 {
		var body io.ReadCloser
		if body, err = log.Body(state.Snapshot); err == nil {
			err = closeAll(m.Restore(body), body)
		}
	}
	if err != nil {
		return nil, err
	}
	m.SetLevel(state.Snapshot.Membership.FeatureLevel())
	read := func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
		return d.Store.Entries(dst, log.group, lo, hi, pageBytes)
	}
	for e, err := range core.EachEntry(state.Snapshot.Index+1, state.Last.Index+1, read) {
		if err == nil {
			err = applyToDirectory(m, e)
		}
		if err != nil {
			return nil, err
		}
	}
	var names map[core.GroupID]string // nil if it is empty, as after JSON
	for _, g := range m.Directory().Groups {
		if g.State == directory.Ready {
			if names == nil {
				names = map[core.GroupID]string{}
			}
			names[g.ID] = g.Name
		}
	}
	return names, nil
}

// applyToDirectory applies an entry if it changes the directory, or who may do so.
func applyToDirectory(m *session.Machine, e *core.Entry) error {
	if e.Kind == core.EntryMembership {
		return m.ApplyMembership(e)
	}
	if e.Kind != core.EntrySession || !access.IsStamped(e.Data) {
		return nil
	}
	s, _, ok := m.Access().Policy.DecodeStamp(e.Data)
	if !ok || s.Content != access.OfDirectory && s.Content != access.OfChange {
		return nil
	}
	_, err := m.Apply(nil, []core.Entry{*e})
	return err
}

// unread is a machine that can only be restored, and ignores its state.
type unread struct{ core.StateMachine }

// Restore implements core.StateMachine.
func (unread) Restore(io.Reader) error { return nil }
