package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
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
	// Push has begun the conversion that wrote the key. The earlier value is in the state before it.
	Push core.Index `json:"push,omitempty"`

	writer *writer // nil without Entry
}

// search records the last writes of a key.
type search struct {
	options  Options
	log      *source.Log
	from, to core.Index // the snapshot of the earliest part of the log so far, and the last entry
	found    []finding
	row      *exactRow // nil: any key that is printed as the argument

	hasCollection bool // some script has declared Options.Collection
}

func blame(ctx context.Context, o Options, log *source.Log) error {
	d := &search{options: o, log: log}
	if err := d.run(ctx); err != nil {
		return err
	}
	return d.report(ctx)
}

// run replays the log from its newest snapshot. While it has found no write, or a key that was
// written before, it continues with the part between that snapshot and the one before it. It holds
// one state at a time.
func (d *search) run(ctx context.Context) error {
	d.to = cmp.Or(d.options.To, moment.Last(d.log.Spans))
	part, err := chooseSpan(d.options, d.log, d.to)
	if err != nil {
		return err
	}
	options := d.options.replaying()
	options.Meter = progress.New(d.options.Err)
	defer options.Meter.Clear()
	for isNewest, ok := true, true; ok; isNewest = false {
		later := d.mark()
		err := d.replay(ctx, part, options, isNewest)
		if errors.Is(err, moment.ErrTrimmed) && !isNewest { // and so is every earlier part
			d.reset(later)
			break
		}
		if err != nil {
			return err
		}
		if d.from == 0 || len(d.found) > 0 && !d.hasEarlier() {
			break
		}
		part, ok = spanOf(d.log.Spans, d.from-1, d.from)
	}
	return nil
}

// mark is what a search has found in some whole parts of the log.
type mark struct {
	from  core.Index
	found []finding
	moves map[string]core.Index
}

func (d *search) mark() mark {
	m := mark{from: d.from, found: slices.Clone(d.found)}
	if d.row != nil {
		m.moves = maps.Clone(d.row.moves)
	}
	return m
}

// reset forgets the findings since a mark. Those of half a part need not be the last writes.
func (d *search) reset(m mark) {
	d.from, d.found = m.from, m.found
	if d.row != nil {
		d.row.moves = m.moves
	}
}

// hasEarlier reports whether some key was written before the entries that were searched.
func (d *search) hasEarlier() bool {
	return slices.ContainsFunc(d.found, func(f finding) bool { return f.Entry == nil })
}

// further returns a clause that says how to search the entries before those that were searched. It
// is empty if no way is known.
func (d *search) further() string {
	if d.from == 0 {
		return ""
	}
	if advice := d.options.again.inArchive(d.log); advice != "" {
		return advice
	}
	for _, r := range slices.Backward(intervalsOf(d.log.Spans, 0)) {
		if r.last < d.from {
			return fmt.Sprintf("; the log has a gap, and log blame --to %d searches before it", r.last)
		}
	}
	if h := d.log.Spans[0].Meta.History; h.After != 0 && h.From > 0 && d.options.source.IsURL() {
		return fmt.Sprintf("; the machine was restored or recovered, and log blame --to %d searches "+
			"before that", h.From)
	}
	return ""
}

// replay adds the findings of one part of the log, unless a later part has written their keys.
func (d *search) replay(
	ctx context.Context, part moment.Span, options moment.Options, isNewest bool,
) error {
	p, err := moment.Open(ctx, d.log.Spans, part.Base(), options)
	if err != nil {
		return err
	}
	defer p.Close() // nothing of it lasts
	machine, ok := p.Inner().(*scripting.Machine)
	if !ok {
		return exit.Usagef("machine %s does not report which keys a command writes", p.Plugin)
	}
	d.from = p.At.Index
	note := func(f finding) {
		if known := d.of(f.Collection, f.Key); known.Entry == nil || known.Entry.Index <= part.Last {
			*known = f
		}
	}
	machine.Each(func(collection string, key any) {
		if d.matches(collection, key) {
			note(finding{Collection: collection, Key: key, Snapshot: d.from})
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
	options.Meter.Step("searching", int64(part.Last-d.from), progress.Entries)
	err = p.PlayTo(part.Last, func(e *core.Entry) error {
		parts.beginEntry()
		return p.Play(e)
	})
	if err != nil {
		return err
	}
	for _, c := range machine.Collections() {
		d.hasCollection = d.hasCollection || c.Name == d.options.Collection
	}
	if _, ok := machine.Running(); !ok && isNewest { // a running node does not name its machine
		return &core.Failure{Code: "not_found", Message: fmt.Sprintf(
			"no script is installed up to entry %d; only a Lua machine reports which keys it writes", d.to)}
	}
	if d.row != nil && d.hasCollection && isNewest {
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
func (d *search) report(ctx context.Context) error {
	if name := d.options.Collection; len(d.found) == 0 && name != "" && !d.hasCollection {
		return &core.Failure{Code: "not_found", Message: "the script has no collection " + name}
	}
	if len(d.found) == 0 {
		return &core.Failure{Code: "not_found", Message: fmt.Sprintf(
			"no collection has or had the key %s from entry %d to %d%s", d.options.Args[0],
			min(d.from+1, d.to), d.to, d.further())}
	}
	if d.hasEarlier() {
		if further := d.further(); further != "" {
			quote.Fprintf(d.options.Err, "note: the search has ended at entry %d%s\n", d.from+1, further)
		}
	}
	for i := range d.found {
		r := d.found[i].Entry
		if r == nil {
			continue
		}
		e, err := d.log.Entry(ctx, r.Index)
		if err != nil {
			return err
		}
		*r = rowOf(&e, d.log.Committed)
		d.found[i].WrittenBy, d.found[i].Push = d.found[i].writer.within(r), d.found[i].writer.push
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
	if err := table.Flush(); err != nil {
		return err
	}
	o := d.options
	for _, f := range d.found {
		if f.Push == 0 {
			continue
		}
		_, err := quote.Fprintf(o.Out, "before push %d is the value that was converted: "+
			"tidelock export %s --before %d%s\n", f.Push, quote.Shell(f.Collection), f.Push,
			pastSuffix(o.source, o.Options, o.suffix))
		if err != nil {
			return err
		}
	}
	return nil
}
