package replay

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// Selection names the calls that an undo takes back. A push, a rollback and a step of a conversion
// are no calls: the data must keep the migrations of the running script.
type Selection struct {
	From, To core.Index // both included
	Command  string     // only calls of this function; empty: all
	User     string     // only calls of this user; empty: all
	Keep     []string   // collections that stay as they are
	Force    bool       // the undo may break the invariant
}

// String returns the name by which a repeated undo knows its own entries.
func (s Selection) String() string {
	name := fmt.Sprint(s.From)
	if s.To != s.From {
		name += fmt.Sprint("-", s.To)
	}
	if s.Command != "" {
		name += " --command " + s.Command
	}
	if s.User != "" {
		name += " --by " + s.User
	}
	return name
}

// selectionOf is the inverse of Selection.String. For another text, the result selects nothing.
func selectionOf(name string) (s Selection) {
	rest, user, _ := strings.Cut(name, " --by ")
	rest, command, _ := strings.Cut(rest, " --command ")
	first, last, isRange := strings.Cut(rest, "-")
	if !isRange {
		last = first
	}
	from, _ := strconv.ParseUint(first, 10, 64) // the comparison below finds an error
	to, _ := strconv.ParseUint(last, 10, 64)
	s = Selection{From: core.Index(from), To: core.Index(to), Command: command, User: user}
	if s.String() != name {
		return Selection{}
	}
	return s
}

func (s *Selection) selects(w *writer) bool { return w.isCall() && s.covers(w) }

// covers reports whether a writer is in the range, and passes the filters.
func (s *Selection) covers(w *writer) bool {
	return s.From <= w.index && w.index <= s.To && (s.Command == "" || s.Command == w.function) &&
		(s.User == "" || s.User == w.user)
}

// keptByKV are the collections of the built-in kv that are never undone. A fencing token must not
// be given out twice, and a lock must not return to an owner that has lost it.
var keptByKV = []string{"locks", "tokens", "since"}

// Undo finds the rows that some calls have changed, follows what happens to them later, and makes
// the commands that restore them. The caller plays every entry from Selection.From on, and calls
// Next before each.
type Undo struct {
	follower
	selection Selection
	running   *installed.Script
	script    *script.Script // of running
	entry     core.Entry     // the last one, without its data
	forms     forms

	targets map[journal.Row]*target
	ordered []*target                // as they were found
	trails  map[journal.Touch]*trail // all by which a target may conflict
	inner   int                      // see maxInner
	seed    maphash.Seed             // see sumOf
	clock   uint64                   // counts the events

	pending []*event // since the last commit; a transaction may fail
	seen    position // up to which the journal has been read

	// These wait for the end of their entry, when the script may run and a new one is known.
	migrations []*event
	unchecked  []*target   // found during a conversion; see checkConverted
	before     *state.View // of the rows before the entry, if unchecked may need it

	report  Plan                 // the parts that are counted while entries are played
	calls   map[caller]int       // the selected ones that have written
	wholes  []whole              // those of them that have changed several rows
	kept    map[journal.Row]bool // rows that they have changed, and that stay
	omitted []Omission           // of rows that are no targets
	isCut   bool                 // the last step in the log is that of another undo

	invariant invariant

	queue    []*target // see Guard
	step     []*target // guarded
	isAtomic bool      // the queue of the plan fits one entry
	pieces   pieces

	entryRows, stepRows int // the most rows of an atomic undo, and of a step of another
}

// target is a row that a selected call has changed.
type target struct {
	journal.Row
	journal.Content                 // before the first such call; the row returns to it
	by              *writer         // that call
	sum             uint64          // of Content; see Undo.sumOf
	script          *script.Script  // that has run then
	isUnconverted   bool            // Content was still waiting for a conversion of that script
	*trail                          // of its Value
	conflicts       []journal.Touch // all that may apply; see undo.Conflicts
	inner           map[*trail]bool // the rows within it that others have written since

	obstacle string // why it cannot be written; empty: it can
	attempts int
}

// whole is the rows that a selected call has changed.
type whole struct {
	targets   []*target
	hasOthers bool // that stay
}

// NewUndo returns the undo of some calls, for a machine in the state before the first.
func NewUndo(m *scripting.Machine, s Selection) *Undo {
	u := &Undo{
		selection: s, targets: map[journal.Row]*target{}, trails: map[journal.Touch]*trail{},
		calls: map[caller]int{}, kept: map[journal.Row]bool{}, seed: maphash.MakeSeed(),
		forms: forms{used: map[string][]string{}}, entryRows: undo.MaxRows, stepRows: stepRows,
	}
	u.machine = m.Tap()
	u.running, u.script = u.machine.Running()
	u.forms.learn(u.script)
	u.machine.Listen(undoing{u})
	return u
}

// Next prepares for an entry.
func (u *Undo) Next(e *core.Entry) {
	u.followScript()
	if real := u.real(); e.Index <= u.selection.To && isConverting(real) {
		u.before = real.space.View()
	}
	u.entry = core.Entry{Position: e.Position, Time: max(e.Time, u.entry.Time)}
}

// addSelected adds the targets of a selected event.
func (u *Undo) addSelected(e *event) {
	if e.isEmpty() {
		return
	}
	u.calls[caller{cut(e.by.function), e.by.user}]++
	u.report.Events += len(e.Events)
	u.report.Requests += len(e.requests)
	u.report.Timers += len(e.Timers)
	u.report.Cancelled += len(e.Cancelled)
	var w whole
	for _, c := range e.rows {
		if c.Before == c.After {
			continue
		}
		if t := u.addTarget(e.by, c); t != nil {
			w.targets = append(w.targets, t)
		} else if u.kept[c.Row] {
			w.hasOthers = true
		}
	}
	if n := len(w.targets); n > 1 || n == 1 && w.hasOthers {
		u.wholes = append(u.wholes, w)
	}
}

// addTarget returns the target of a row that a selected call has changed, or nil if the row stays.
func (u *Undo) addTarget(by *writer, c journal.Change) *target {
	switch t := u.targets[c.Row]; {
	case t != nil || u.script.Number(c.Collection) < 0:
		return t
	case u.isKept(c.Collection):
		u.kept[c.Row] = true
		return nil
	}
	t := &target{Row: c.Row, Content: c.Before, by: by, sum: u.sumOf(c.Before), script: u.script}
	u.targets[c.Row], u.ordered = t, append(u.ordered, t)
	u.follow(t)
	if u.before != nil && t.Value != "" {
		u.unchecked = append(u.unchecked, t)
	}
	return t
}

func (u *Undo) isKept(collection string) bool {
	s := u.script
	if of := s.Collections[s.Number(collection)].Of; of > 0 && u.isKept(s.Collections[of-1].Name) {
		return true
	}
	return slices.Contains(u.selection.Keep, collection) ||
		s.Name == "kv" && slices.Contains(keptByKV, collection)
}

// follow watches the conflicts of a row after a write. An owner whose time passes is deleted, so
// it gets those of a deletion too.
func (u *Undo) follow(t *target) {
	t.conflicts = undo.Conflicts(u.script, &undo.Row{Row: t.Row})
	for _, touch := range t.conflicts {
		u.watch(touch, t.by)
	}
	t.trail = u.trails[t.conflicts[0]]
}

// counts reports whether the selected writes that stand have left the row changed.
func (t *target) counts() bool {
	return t.selected != nil && t.selected.clock >= t.by.clock && (t.left != t.sum || t.isMixed)
}

// isOpen reports whether the row counts, and is not restored.
func (t *target) isOpen() bool { return t.counts() && t.restored == nil }

// wanted returns what a row is to become: its earlier content, unless that, or its owner's, would
// have expired by now.
func (u *Undo) wanted(t *target) undo.Row {
	if u.hasExpired(t) {
		return undo.Row{Row: t.Row}
	}
	return undo.Row{Row: t.Row, Content: t.Content}
}

func (u *Undo) hasExpired(t *target) bool {
	if t.Expires != 0 && t.Expires <= u.entry.Time/1e6 {
		return true
	}
	if t.Owner == "" || t.Value == "" {
		return false
	}
	owner := u.targets[t.conflicts[1].Row]
	return owner != nil && owner.counts() && u.hasExpired(owner) && !u.isChanged(owner)
}
