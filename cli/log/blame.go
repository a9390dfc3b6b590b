package log

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// finding is the last write of a key in a collection, in JSON.
type finding struct {
	Collection string     `json:"collection"`
	Key        any        `json:"key"`
	Deleted    bool       `json:"deleted,omitempty"`
	Entry      *row       `json:"entry,omitempty"`    // nil: no entry after the snapshot
	Snapshot   core.Index `json:"snapshot,omitempty"` // without Entry: an upper bound of the index
	// WrittenBy is the part of Entry that wrote the key; empty: Entry says it.
	WrittenBy string `json:"written_by,omitempty"`

	writer *writer // nil without Entry
}

// search records the last writes of a key.
type search struct {
	options Options
	player  *player // of the earliest part of the log so far
	to      core.Index
	found   []finding
	row     *exactRow // nil: any key that is printed as the argument

	hasCollection bool // some script has declared Options.Collection
}

func blame(o Options, h source.Log) error {
	d := &search{options: o}
	if err := d.run(h); err != nil {
		return err
	}
	return d.report()
}

// run replays the log from its newest snapshot. While it has found no write, or a key that was
// written before, it continues with the part between that snapshot and the one before it.
func (d *search) run(h source.Log) error {
	for o := d.options; ; {
		if err := d.replay(o, h); err != nil {
			return err
		}
		p := d.player
		d.to = max(d.to, p.to)
		isEarlier := func(f finding) bool { return f.Entry == nil }
		if len(d.found) > 0 && !slices.ContainsFunc(d.found, isEarlier) {
			return nil
		}
		isBefore := func(r core.LogRange) bool {
			return r.Snapshot.Index < p.from.Index && p.from.Index <= r.Last
		}
		if !slices.ContainsFunc(p.ranges, isBefore) {
			return nil
		}
		o.To, o.skipsBase = p.from.Index, true
	}
}

// replay adds the findings of one part of the log, unless a later part has written their keys.
func (d *search) replay(o Options, h source.Log) error {
	p, err := newPlayer(o, h, false)
	if err != nil {
		return err
	}
	defer p.machine.Close()
	machine, ok := p.machine.Inner().(*scripting.Machine)
	if !ok {
		return exit.Usagef("machine %s does not report which keys a command writes", p.plugin)
	}
	d.player = p
	note := func(f finding) {
		if known := d.of(f.Collection, f.Key); known.Entry == nil || known.Entry.Index <= p.to {
			*known = f
		}
	}
	machine.Each(func(collection string, key any) {
		if d.matches(collection, key) {
			note(finding{Collection: collection, Key: key, Snapshot: p.from.Index})
		}
	})
	parts := writers{matches: d.matches, calls: map[rowKey]writer{}}
	defer rerun.OnParts(machine, parts.add)()
	machine.Observe(func(e *core.Entry, writes []scripting.Write) {
		parts.beginCommit()
		for _, w := range writes {
			if d.row != nil && !d.row.observe(e.Index, w) {
				continue
			}
			if d.matches(w.Collection, w.Key) {
				note(finding{
					Collection: w.Collection, Key: w.Key, Deleted: w.Value == nil,
					Entry: &row{Index: e.Index, Term: e.Term}, writer: parts.of(w.Collection, w.Key),
				})
			}
		}
	})
	err = each(p.log, p.from.Index+1, p.to, func(e *core.Entry) error {
		parts.beginEntry()
		return p.machine.Play(e)
	})
	if err != nil {
		return err
	}
	for _, c := range machine.Collections() {
		d.hasCollection = d.hasCollection || c.Name == o.Collection
	}
	if _, ok := machine.Running(); !ok && !o.skipsBase { // a running node does not name its machine
		return &core.Failure{Code: "not_found", Message: fmt.Sprintf(
			"no script is installed up to entry %d; only a Lua machine reports which keys it writes", p.to)}
	}
	if d.row != nil && d.hasCollection && !o.skipsBase {
		return d.row.findOwners(machine)
	}
	return nil
}

// matches reports whether a key is the one in the arguments. A state.value has no key; the name of
// its collection stands for it.
func (d *search) matches(collection string, key any) bool {
	if name := d.options.Collection; name != "" && name != collection {
		return false
	}
	if d.row != nil {
		return key == d.row.key
	}
	wanted := d.options.Args[0]
	return fmt.Sprint(key) == wanted || key == "" && collection == wanted
}

// of returns the finding for a key, and adds one if there is none.
func (d *search) of(collection string, key any) *finding {
	for i := range d.found {
		if d.found[i].Collection == collection && d.found[i].Key == key {
			return &d.found[i]
		}
	}
	d.found = append(d.found, finding{})
	return &d.found[len(d.found)-1]
}

// report prints the findings. It reads their entries again for the commands.
func (d *search) report() error {
	if name := d.options.Collection; len(d.found) == 0 && name != "" && !d.hasCollection {
		return &core.Failure{Code: "not_found", Message: "the script has no collection " + name}
	}
	if len(d.found) == 0 {
		return &core.Failure{Code: "not_found", Message: fmt.Sprintf(
			"no collection has or had the key %s from entry %d to %d", d.options.Args[0],
			d.player.from.Index+1, d.to)}
	}
	for i := range d.found {
		r := d.found[i].Entry
		if r == nil {
			continue
		}
		err := each(d.player.log, r.Index, r.Index, func(e *core.Entry) error {
			*r = rowOf(e, d.player.state.Hard.Commit)
			d.found[i].WrittenBy = d.found[i].writer.within(r)
			return nil
		})
		if err != nil {
			return err
		}
	}
	slices.SortFunc(d.found, func(a, b finding) int {
		return strings.Compare(a.Collection, b.Collection)
	})
	if d.options.JSON {
		for _, f := range d.found {
			f.Key = value.ToJSON(f.Key)
			if err := connect.PrintJSON(d.options.Out, f); err != nil {
				return err
			}
		}
		return nil
	}
	return d.table()
}

func (d *search) table() error {
	table := tabwriter.NewWriter(d.options.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "COLLECTION\tKEY\tINDEX\tTERM\tTIME\tCOMMITTED\tCLIENT\tCOMMAND")
	for _, f := range d.found {
		key := fmt.Sprint(f.Key)
		if f.Deleted {
			key += " (deleted)"
		}
		if f.Entry == nil {
			quote.Fprintf(table, "%s\t%s\tat most %d\t-\t-\tyes\t-\t%s\n", f.Collection, key, f.Snapshot,
				"in the snapshot; no later entry wrote it")
			continue
		}
		quote.Fprintf(table, "%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s\n", f.Collection, key, f.Entry.Index,
			f.Entry.Term, f.Entry.Time, known(f.Entry.Committed), f.Entry.client(),
			cmp.Or(f.WrittenBy, f.Entry.text()))
	}
	return table.Flush()
}
