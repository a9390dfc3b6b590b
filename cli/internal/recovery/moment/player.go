package moment

import (
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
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
	// Plugin is the name of the machine's plugin.
	Plugin string

	results []core.Result
	lua     *scripting.Machine // the inner machine; nil: that is another
}

// NewPlayer returns a player with an empty machine of a plugin, for the log of a group.
func NewPlayer(plugin string, g core.GroupID) (*Player, error) {
	return Load(machineplugin.Choice{Name: plugin}, backup.Meta{Group: g}, nil)
}

// Load returns a player with the state of a snapshot, in the plugin that the state belongs to. body
// is nil if the snapshot has none. Errors: those of machineplugin.Choice.Load.
func Load(c machineplugin.Choice, meta backup.Meta, body io.Reader) (*Player, error) {
	base, p := meta.Snapshot, new(Player)
	p.At = core.SnapshotMeta{Position: base.Position, Time: base.Time, Membership: base.Membership}
	m, err := c.Load(meta, body, plugins.Env{}, func(m *session.Machine) {
		if p.lua, _ = m.Inner().(*scripting.Machine); p.lua != nil {
			p.lua.UseGroup(max(meta.Group, core.DefaultGroup))
		}
		m.SetLevel(base.Membership.FeatureLevel())
	})
	if errors.Is(err, machineplugin.ErrNoPlugin) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("restore snapshot %v: %w", base.Position, err)
	}
	p.Machine, p.Plugin = m.Machine, m.Plugin
	if body == nil {
		return p, nil
	}
	p.SetLevel(base.Membership.FeatureLevel())
	contract := session.ContractOf(p.Inner())
	if m := contract.Placed; m != nil {
		m.Place(base.Position)
	}
	if m := contract.Timed; m != nil {
		m.Resume(base.Time)
	}
	return p, nil
}

// Free is Close that frees the memory of the state at once. Nothing may read the state afterwards.
func (p *Player) Free() error {
	if p.lua != nil {
		p.lua.Discard()
	}
	defer runtime.GC()
	return p.Close()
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
	m.Snapshot, m.Plugin = p.At, p.Plugin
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
