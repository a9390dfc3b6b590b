package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Selection names the calls that an undo takes back.
type Selection struct {
	From, To core.Index // both included
	Command  string     // only calls of this function; empty: all
	User     string     // only calls of this user; empty: all
	Keep     []string   // collections that stay as they are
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

	targets     map[journal.Row]*target
	ordered     []*target                    // as they were found
	touches     map[journal.Touch]laterTouch // all by which a target may conflict
	collections map[string]bool              // of the targets
	clock       uint64                       // counts the calls and commits

	unchecked []*target // found during a conversion; checkForm runs the script, so it waits for Next

	pending []func() // what the calls since the last commit have done; a transaction may fail
	seen    position // up to which the journal has been read

	report  Plan                 // the parts that are counted while entries are played
	calls   map[caller]int       // the selected ones that have written
	kept    map[journal.Row]bool // rows that they have changed, and that stay
	refusal error

	queue    []*target // see Guard
	step     []*target // guarded
	isAtomic bool      // the queue of the plan fits one entry

	entryRows, stepRows int // the most rows of an atomic undo, and of a step of another
}

// target is a row that a selected call has changed.
type target struct {
	undo.Row                  // with its content before the first selected call
	conflicts []journal.Touch // all that may apply; see undo.Conflicts
	found     uint64          // Undo.clock then

	isSame     bool // the selected calls have left it as it was
	exists     bool // after them
	isRestored bool
	restoredAt uint64 // Undo.clock then
	isLapsed   bool   // it is restored by a deletion, as its earlier content had expired
	obstacle   string // why it cannot be written; empty: it can
	attempts   int
}

// laterTouch is the last write by another call that has touched something.
type laterTouch struct {
	clock    uint64
	index    core.Index
	isExpiry bool
}

// caller is a function and who has called it.
type caller struct{ function, user string }

// NewUndo returns the undo of some calls, for a machine in the state before the first.
func NewUndo(m *scripting.Machine, s Selection) *Undo {
	u := &Undo{
		selection: s, targets: map[journal.Row]*target{}, touches: map[journal.Touch]laterTouch{},
		collections: map[string]bool{}, calls: map[caller]int{}, kept: map[journal.Row]bool{},
		entryRows: undo.MaxRows, stepRows: stepRows,
	}
	u.machine = m.Tap()
	u.running, u.script = u.machine.Running()
	u.machine.Listen(undoing{u})
	return u
}

// Next prepares for an entry.
func (u *Undo) Next(e *core.Entry) {
	u.followScript()
	u.entry = core.Entry{Position: e.Position, Time: max(e.Time, u.entry.Time)}
}

// undoing is the listener of an Undo.
type undoing struct{ *Undo }

func (u undoing) BeginCall(*tap.Call) {
	u.readTouches("")
	u.began = u.seen
}

func (u undoing) EndCall(call *tap.Call, r core.Result) {
	real := u.real()
	if r.Failure != nil {
		return
	}
	switch {
	case u.isSelected(call, real.s.Caller.User):
		w, from := real.since(u.began), caller{functionOf(call), real.s.Caller.User}
		u.pending = append(u.pending, func() { u.addCall(from, w) })
	case call.Undo != nil && call.Undo.Name == u.selection.String():
		u.noteRestored(call.Undo.Rows, true)
		u.report.First, u.report.Last = cmp.Or(u.report.First, call.Entry.Index), call.Entry.Index
	case call.Undo != nil: // it may have taken this undo back
		u.noteRestored(call.Undo.Rows, false)
		u.readTouches("")
	default:
		u.readTouches("")
	}
	u.seen = real.position()
}

func (u undoing) Abort() { u.pending, u.seen = u.pending[:0], position{} }

func (u undoing) Commit(cause string) {
	u.readTouches(cause)
	for _, do := range u.pending {
		u.clock++
		do()
	}
	clear(u.pending)
	u.pending, u.seen = u.pending[:0], position{}
}

func (u *Undo) isSelected(call *tap.Call, user string) bool {
	s, index := u.selection, call.Entry.Index
	return s.From <= index && index <= s.To && (s.User == "" || s.User == user) &&
		(s.Command == "" || s.Command == script.Text(call.Name))
}

func (u *Undo) noteRestored(rows []undo.Row, isRestored bool) {
	for _, r := range rows {
		if t := u.targets[r.Row]; t != nil {
			t.isRestored = isRestored // a step is in no transaction
			t.restoredAt = u.clock
			t.isLapsed = r.Value == "" && t.Value != ""
		}
	}
}

// readTouches notes the writes that have not been read yet as those of another call. cause is that
// of a commit, or empty.
func (u *Undo) readTouches(cause string) {
	real, index := u.real(), u.entry.Index
	var touched []journal.Touch
	if len(u.targets)+len(u.pending) > 0 {
		u.journal.Touches(real.space, u.seen.rows, u.seen.misses, real.s.Owners, func(t journal.Touch) {
			// The targets of a transaction are not known before its commit.
			if _, ok := u.touches[t]; ok || len(u.pending) > 0 {
				t.Owner, t.Key = strings.Clone(t.Owner), strings.Clone(t.Key)
				touched = append(touched, t)
			}
			if changesScript(cause) {
				u.checkMigration(t.Collection, index)
			} else if cause == script.Converting {
				u.checkConverted(real.s, t)
			}
		})
	}
	u.seen = real.position()
	if touched == nil {
		return
	}
	u.pending = append(u.pending, func() {
		for _, t := range touched {
			if _, ok := u.touches[t]; ok {
				u.touches[t] = laterTouch{u.clock, index, cause == reserved.Expiry}
			}
		}
	})
}

// addCall adds what a selected call has written.
func (u *Undo) addCall(from caller, w writes) {
	if w.isEmpty() {
		return
	}
	u.calls[from]++
	u.report.Events += len(w.Events)
	u.report.Requests += len(w.requests)
	u.report.Timers += len(w.Timers)
	u.report.Cancelled += len(w.Cancelled)
	real := u.real()
	for _, c := range w.rows {
		t := u.targets[c.Row]
		switch {
		case t != nil:
		case c.Before == c.After:
			continue
		case u.isKept(real.s, c.Collection):
			u.kept[c.Row] = true
			continue
		default:
			t = u.addTarget(real, c)
		}
		t.exists = c.After.Value != ""
		t.isSame = t.Content == c.After && u.laterWrite(t) == 0
	}
}

func (u *Undo) isKept(s *script.Script, collection string) bool {
	if of := s.Collections[s.Number(collection)].Of; of > 0 && u.isKept(s, s.Collections[of-1].Name) {
		return true
	}
	return slices.Contains(u.selection.Keep, collection) ||
		s.Name == "kv" && slices.Contains(keptByKV, collection)
}

func (u *Undo) addTarget(real side, c journal.Change) *target {
	t := &target{Row: undo.Row{Row: c.Row, Content: c.Before}, found: u.clock}
	u.follow(real.s, t)
	if isUnconverted(real, c.Collection) {
		u.unchecked = append(u.unchecked, t)
	}
	u.targets[c.Row], u.ordered, u.collections[c.Collection] = t, append(u.ordered, t), true
	return t
}

// follow makes readTouches note the conflicts of a row. An owner whose time passes is deleted, so
// it gets those of a deletion too.
func (u *Undo) follow(s *script.Script, t *target) {
	t.conflicts = undo.Conflicts(s, &undo.Row{Row: t.Row.Row})
	for _, touch := range t.conflicts {
		if _, ok := u.touches[touch]; !ok {
			u.touches[touch] = laterTouch{}
		}
	}
}

// laterWrite returns an entry that has written a row since the first selected call did, or zero.
func (u *Undo) laterWrite(t *target) (index core.Index) {
	for _, touch := range t.conflicts {
		if later := u.touches[touch]; later.clock > t.found &&
			(touch.Aspect != journal.Inner || u.wanted(t).Value == "") {
			index = cmp.Or(index, later.index)
		}
	}
	return index
}

// wanted returns what a row is to become: its earlier content, unless that, or its owner's, would
// have expired by now.
func (u *Undo) wanted(t *target) undo.Row {
	if u.hasExpired(t) {
		return undo.Row{Row: t.Row.Row}
	}
	return t.Row
}

func (u *Undo) hasExpired(t *target) bool {
	if t.Expires != 0 && t.Expires <= u.entry.Time/1e6 {
		return true
	}
	if t.Owner == "" || t.Value == "" {
		return false
	}
	owner := u.targets[t.conflicts[1].Row]
	return owner != nil && !owner.isSame && u.hasExpired(owner) && !u.isChanged(owner)
}
