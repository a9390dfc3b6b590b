package moment

import (
	"cmp"
	"fmt"
	"io"
	"runtime"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Player applies a log to a machine of its own, as a replica does. Close closes the machine.
type Player struct {
	*session.Machine
	// At has the position, the time and the membership of the state.
	At core.SnapshotMeta

	plugin  string
	results []core.Result
	lua     *scripting.Machine // the inner machine; nil: that is another
}

// NewPlayer returns a player with an empty machine of a plugin, for the log of a group.
func NewPlayer(plugin string, options map[string]string, g core.GroupID) (*Player, error) {
	inner, err := plugins.OpenMachine(plugin, plugins.Env{}, options)
	if err != nil {
		return nil, err
	}
	lua, ok := inner.(*scripting.Machine)
	if ok {
		lua.UseGroup(g)
	}
	return &Player{Machine: session.Wrap(inner), plugin: plugin, lua: lua}, nil
}

// Begin gives the machine the state of a snapshot. open is nil if that has no body.
func (p *Player) Begin(base core.SnapshotMeta, open func() (io.ReadCloser, error)) error {
	p.At = core.SnapshotMeta{Position: base.Position, Time: base.Time, Membership: base.Membership}
	p.SetLevel(base.Membership.FeatureLevel())
	if open == nil {
		return nil
	}
	body, err := open()
	if err != nil {
		return err
	}
	defer body.Close() // it is only read
	in := &recording{Reader: body}
	if err = p.Restore(in); err == nil {
		_, err = io.Copy(io.Discard, in) // a checksum may follow the state
	}
	if err != nil {
		err = cmp.Or(in.err, err) // a machine may take a timeout for damage
		return fmt.Errorf("restore snapshot %v in machine %s: %w", base.Position, p.plugin, err)
	}
	p.SetLevel(base.Membership.FeatureLevel())
	contract := session.ContractOf(p.Inner())
	if m := contract.Placed; m != nil {
		m.Place(base.Position)
	}
	if m := contract.Timed; m != nil {
		m.Resume(base.Time)
	}
	return nil
}

// Free is Close that frees the memory of the state at once. Nothing may read the state afterwards.
func (p *Player) Free() error {
	if p.lua != nil {
		p.lua.Discard()
	}
	defer runtime.GC()
	return p.Close()
}

// recording keeps the first error of a reader, other than io.EOF.
type recording struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (r *recording) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != io.EOF {
		r.err = cmp.Or(r.err, err)
	}
	return n, err
}

// Play applies the next entry.
func (p *Player) Play(e *core.Entry) (err error) {
	switch e.Kind {
	case core.EntryCommand, core.EntrySession:
		if p.lua != nil && p.lua.NeedsCompaction() { // or deleted rows keep their memory
			p.lua.Compact()
		}
		clear(p.results)
		p.results, err = p.Apply(p.results[:0], []core.Entry{*e})
	case core.EntryMembership:
		if p.At.Membership, _, err = core.DecodeMembership(e.Data); err == nil {
			err = p.ApplyMembership(e)
		}
	}
	p.At.Position, p.At.Time = e.Position, max(p.At.Time, e.Time)
	if err != nil {
		return fmt.Errorf("apply entry %v: %w", e.Position, err)
	}
	return nil
}

// Results returns the results of the last command that was played. The next one overwrites them.
func (p *Player) Results() []core.Result { return p.results }

// Describe returns m with what the state says of itself, for WriteBackup.
func (p *Player) Describe(m backup.Meta) backup.Meta {
	m.Snapshot = p.At
	if named, ok := p.Inner().(fmt.Stringer); ok {
		m.Machine = named.String()
		m.Machine = m.Machine[:min(len(m.Machine), backup.MaxNameBytes)]
	}
	return m
}

// WriteBackup writes the state as a backup file.
func (p *Player) WriteBackup(to io.Writer, m backup.Meta) error {
	state, err := p.Snapshot()
	if err != nil {
		return err
	}
	defer state.Release()
	w, err := backup.NewWriter(to, m)
	if err != nil {
		return err
	}
	if _, err := state.WriteTo(w); err != nil {
		return err
	}
	return w.Close()
}
