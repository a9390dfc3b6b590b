package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/cli/internal/calls"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/eval"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/scripting"
)

// player replays a log on its own machine.
type player struct {
	log     source.Log
	machine *moment.Player
	plugin  string // the plugin name of machine
	state   core.State
	ranges  []core.LogRange   // from which the node can replay
	from    core.SnapshotMeta // the snapshot before the first entry
	to      core.Index

	description func() (core.Description, error)

	committed core.Index // the commit index known to the node
	missing   string     // with --salvage, what the damage has cost; empty: nothing
}

// newPlayer returns a player whose machine has the state of the snapshot, if that is not after
// --to. The caller closes the machine. The default of --to is the end of the log or, with
// onlyCommitted, the last entry known to be committed.
func newPlayer(o Options, h source.Log, onlyCommitted bool) (*player, error) {
	p := &player{log: h}
	var retained []core.LogRange
	var err error
	if p.state, retained, err = h.State(); err != nil {
		return nil, fmt.Errorf("read state: %w", err)
	}
	p.committed = max(p.state.Hard.Commit, p.state.Snapshot.Index)
	if p.to = o.To; p.to == 0 && onlyCommitted {
		p.to = p.committed
	} else if p.to == 0 {
		p.to = p.state.Last.Index
	}
	p.ranges = source.Ranges(p.state, retained, p.state.Last.Index)
	if err := p.chooseBase(o); err != nil {
		return nil, err
	}
	if o.salvage {
		p.keepIntact(h.(stopped)) // replay reads no running node
	}
	if p.plugin, err = machineOf(o, h); err != nil {
		return nil, err
	}
	group, err := h.Group()
	if err != nil {
		return nil, fmt.Errorf("read the group: %w", err)
	}
	if p.machine, err = moment.NewPlayer(p.plugin, o.Machine.Options, group); err != nil {
		return nil, err
	}
	p.description = func() (d core.Description, _ error) {
		if m, ok := p.machine.Inner().(core.Describer); ok {
			d = m.Describe()
		}
		return d, nil
	}
	var body func() (io.ReadCloser, error)
	if p.from.Size > 0 {
		body = func() (io.ReadCloser, error) { return h.Body(p.from) }
	}
	if err := p.machine.Begin(p.from, body); err != nil {
		return nil, errors.Join(err, p.machine.Close())
	}
	return p, nil
}

// chooseBase sets from to the newest snapshot whose entries reach to.
func (p *player) chooseBase(o Options) error {
	if p.to > p.state.Last.Index {
		return exit.Usagef("--to %d: the log ends at %d", p.to, p.state.Last.Index)
	}
	var ok bool
	if p.from, ok = baseOf(p.ranges, p.to, o.skipsBase); ok {
		return nil
	}
	if len(p.ranges) == 1 {
		return exit.Usagef("--to %d: the log begins at %d, and its snapshot is at %d", p.to,
			p.state.Start.Index+1, p.state.Snapshot.Index)
	}
	return exit.Usagef("--to %d: the node retains the states after the entries %s", p.to,
		listIntervals(intervalsOf(p.ranges, 0)))
}

// baseOf returns the newest snapshot whose entries reach an index. With isEarlier, that is not the
// snapshot at the index.
func baseOf(ranges []core.LogRange, to core.Index, isEarlier bool) (_ core.SnapshotMeta, ok bool) {
	for _, r := range slices.Backward(ranges) {
		if i := r.Snapshot.Index; (i < to || i == to && !isEarlier) && to <= r.Last {
			return r.Snapshot, true
		}
	}
	return core.SnapshotMeta{}, false
}

// machineOf returns the plugin that is to replay a log. Another machine than that of a directory
// would show a state that no node had.
func machineOf(o Options, h source.Log) (string, error) {
	if o.OnMachine != "" { // always a script, whatever --machine the nodes have
		return defaults.Machine, nil
	}
	dir, ok := h.(stopped)
	if !ok || dir.Machine == "" {
		return cmp.Or(o.Machine.Name, defaults.Machine), nil
	}
	if o.Machine.Name != "" && o.Machine.Name != dir.Machine {
		return "", exit.Usagef("the data of %s belong to machine %s, but --machine is %s", o.Dir,
			dir.Machine, o.Machine.Name)
	}
	if err := plugins.Validate(plugins.Machine, dir.Machine, o.Machine.Options); err != nil {
		return "", fmt.Errorf("the data of %s belong to machine %s; use the program of its nodes: %w",
			o.Dir, dir.Machine, err)
	}
	return dir.Machine, nil
}

// play applies the entries after the snapshot.
func (p *player) play() error { return each(p.log, p.from.Index+1, p.to, p.machine.Play) }

// played is the result of replay in JSON.
type played struct {
	Index       core.Index             `json:"index"`
	Committed   bool                   `json:"committed"` // known to be committed
	Machine     string                 `json:"machine"`
	Digest      uint64                 `json:"digest,string"`
	Sessions    int                    `json:"sessions"`
	Collections []scripting.Collection `json:"collections,omitempty"`
	LostKeys    []scripting.LostKeys   `json:"lost_keys,omitempty"`
	Missing     string                 `json:"missing,omitempty"` // with --salvage
}

func replay(o Options, h source.Log) error {
	if err := checkSave(o); err != nil {
		return err
	}
	source, err := eval.Source(o.Options, o.eval)
	if err != nil {
		return err
	}
	p, err := newPlayer(o, h, !o.toEnd && !o.salvage)
	if err != nil {
		return err
	}
	defer p.machine.Close()
	var lost []scripting.LostKeys
	if lua, ok := p.machine.Inner().(*scripting.Machine); ok {
		lua.OnLostKeys(func(l scripting.LostKeys) { lost = append(lost, l) })
	}
	if err := p.play(); err != nil {
		return err
	}
	if o.save != "" {
		if err := p.save(o); err != nil {
			return fmt.Errorf("save the state: %w", err)
		}
	}
	if p.missing != "" {
		quote.Fprintf(o.Err, "warning: the state lacks %s\n", p.missing)
	}
	p.warnOfLeftOut(o)
	if o.Query != "" {
		return p.ask(o)
	}
	if o.eval != "" {
		return eval.RunOn(p.machine, o.Options, source)
	}
	r := played{
		Index: p.to, Committed: p.to <= p.committed, Digest: p.machine.Digest(),
		Sessions: p.machine.Len(), LostKeys: lost, Missing: p.missing,
	}
	if named, ok := p.machine.Inner().(fmt.Stringer); ok {
		r.Machine = named.String()
	}
	if lua, ok := p.machine.Inner().(*scripting.Machine); ok {
		r.Collections = lua.Collections()
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, r)
	}
	quote.Fprintf(o.Out, "index=%d committed=%s machine=%q digest=%d sessions=%d\n", r.Index,
		known(r.Committed), r.Machine, r.Digest, r.Sessions)
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	for _, c := range r.Collections {
		quote.Fprintf(table, "  %s\titems=%d\tbytes=%d\n", c.Name, c.Items, c.Bytes)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	return printLostKeys(o.Out, lost)
}

// warnOfLeftOut counts the entries after the last one that was known to be committed.
func (p *player) warnOfLeftOut(o Options) {
	// Programs of earlier releases compare both streams of a replay that saves nothing.
	isRead := o.save != "" || program.IsTerminal(o.Err)
	if skipped := p.state.Last.Index - p.to; skipped > 0 && isRead && o.To == 0 && !o.salvage {
		fmt.Fprintf(o.Err, "warning: entries after %d are left out, since the log does not show that "+
			"they were committed: %d. They may be acknowledged writes; --to-end includes them\n", p.to,
			skipped)
	}
}

// printLostKeys prints a line for each table that has lost keys.
func printLostKeys(w io.Writer, lost []scripting.LostKeys) error {
	for _, l := range lost {
		into := strings.TrimSpace(l.Into + " " + l.Collection + " " + l.Key)
		if _, err := quote.Fprintf(w, "lost keys: index=%d %s, %s: %s\n", l.Index, l.Place, into,
			strings.Join(l.Fields, " ")); err != nil {
			return err
		}
	}
	return nil
}

// ask runs the query and prints its result.
func (p *player) ask(o Options) error {
	return calls.Try(o.Err, connect.Query(o.Query), o.Args, p.description,
		func(c connect.Call) error { return p.query(o, c) })
}

func (p *player) query(o Options, c connect.Call) error {
	d, _ := p.description() // a machine without one gets the plain form
	request, err := scripting.EncodeCallIn(d.Language, c.Name, c.Args...)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	r := p.machine.Query(request)
	if r.Failure != nil {
		return r.Failure
	}
	value, err := scripting.DecodeValue(r.Value)
	if err != nil {
		return fmt.Errorf("decode the result: %w", err)
	}
	return connect.PrintValue(o.Out, o.JSON, value)
}
