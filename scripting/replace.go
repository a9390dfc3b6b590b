package scripting

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// replaceScript migrates the state to next and runs it from now on, with s as its writer. After a
// failure, script and state are as before the entry.
func (m *Machine) replaceScript(
	e *core.Entry, next *installed.Script, s *script.Script, past []installed.Past, seed []byte,
) (core.Result, error) {
	s.Printer, s.Group = m.writer.Printer, m.group // for migrate
	room := m.room()
	bound, restore := m.boundMigration(s)
	defer restore()
	undo, failure := takeState(s, e, m.writer, m.space, m.effects, seed, bound)
	if failure == nil {
		failure = m.exceedsUnder(s, room)
		undoesUpgrade := m.writer.Rules.KeptFields && !s.Rules.KeptFields
		if failure == nil && !isRollback(s, m.writer) && !undoesUpgrade {
			failure = checkSmallMaps(s, m.space.Live())
		}
		if failure != nil {
			undo()
		}
	}
	if failure != nil {
		m.space.Rollback(0)
		m.effects.Rollback(0)
		return core.Result{Failure: failure}, m.reloadBroken(e.Index)
	}
	if s.Rules.ChecksInvariant && m.writer.Version != 0 && s.Doubt == "" {
		if f := invariantOf(s, m.space.Live()); f != nil && f.Code != Limit {
			s.Doubt = outcomeOf(f)
		}
	}
	m.observers.Observe(e, m.writer, m.space)
	m.space.Commit()
	m.effects.Commit()
	m.SetHadRows(m.HadRows() || countsAsUsed(m.writer))
	m.activate(next.InstallAt(e.Index, past), s, m.space)
	if err := followZoneRules(&m.active, e.Time/1e6); err != nil {
		return core.Result{}, fmt.Errorf("move the schedules at index %d: %w", e.Index, err)
	}
	if err := m.timers.adopt(e.Time/1e6, m.nextTime); err != nil {
		return core.Result{}, fmt.Errorf("replace the script at index %d: %w", e.Index, err)
	}
	m.timers.reportSkipped(e)
	answer := next.Summary()
	if s.Doubt != "" {
		answer["invariant"] = s.Doubt
	}
	return reply(answer), m.reloadBroken(e.Index)
}

// takeState arranges a space for the collections of s, which replaces the script other. Collections
// keep their rows, and migrate changes them if s is the newer version. The caller commits, or rolls
// back: after a failure, or after it has called undo.
func takeState(
	s *script.Script, e *core.Entry, other *script.Script, space *state.Space, fx *effects.Store,
	seed []byte, bound migrationBound,
) (undo func(), _ *core.Failure) {
	undo, failure := arrangeState(s, e, other, space, seed, bound)
	if failure != nil || !migrates(s, other) {
		return undo, failure
	}
	if failure := migrate(s, e, space, fx, other.Version, bound); failure != nil {
		undo()
		return nil, failure
	}
	return undo, nil
}

// migrates reports whether migrate runs when s replaces the script other.
func migrates(s, other *script.Script) bool {
	return s.Has(script.Migrate) && !s.IsFirst && other.Version != 0 && other.Version < s.Version
}

// arrangeState is takeState without migrate.
func arrangeState(
	s *script.Script, e *core.Entry, other *script.Script, space *state.Space, seed []byte,
	bound migrationBound,
) (undo func(), _ *core.Failure) {
	had := space.Names()
	s.Succeed(other, false)
	if s.IsFirst {
		forgetValues(other, space)
		had, other = nil, installed.Blank(OldestLanguage)
	}
	for _, c := range s.Collections {
		if i := other.Number(c.Name); i >= 0 && other.Collections[i].Single != c.Single {
			return nil, script.Failed(Refused, otherKind(c.Name)).Failure
		}
	}
	if why := misreadsHidden(s, other, space); why != "" {
		return nil, script.Failed(Refused, why).Failure
	}
	if why := orphans(s, other, space); why != "" {
		return nil, script.Failed(Refused, why).Failure
	}
	if why := unconverted(s, other, space); why != "" {
		return nil, script.Failed(Refused, why).Failure
	}
	if _, err := unknownZone(s, zoneRulesIn(space.Live())); err != nil {
		return nil, script.Failed(Refused, err.Error()).Failure
	}
	if failure := judgeOrders(s, other, space.Live(), bound.Room()); failure != nil {
		return nil, failure
	}
	forgetCompanions(s, space)
	forgetBuilds(space)
	unarrange, err := space.Arrange(s.Names())
	if err != nil {
		return nil, script.Failed(Refused, err.Error()).Failure
	}
	unsort := space.Reorder(s.Orders())
	undo = func() {
		unsort()
		unarrange()
	}
	if failure := indexFault(s, space); failure != nil {
		undo()
		return nil, failure
	}
	for i, c := range s.Collections {
		if !slices.Contains(had, c.Name) {
			space.Set(i, s.Single, c.Initial)
		}
	}
	beginConversions(s, other, space)
	beginOutbox(s, space, e.Index)
	if failure := beginRandom(s, space, seed); failure != nil {
		undo()
		return nil, failure
	}
	return undo, nil
}

// failsAfterMigrate begins the message of a refusal. Entries return it, so it must never change.
const failsAfterMigrate = "the invariant fails after migrate: "

// migrate calls that function, and then the invariant if it has written. An invariant that exceeds
// the limits of a call refuses nothing here, since no script could then migrate a large state. For
// that case, the client sends the query @invariant first.
func migrate(
	s *script.Script, e *core.Entry, space *state.Space, fx *effects.Store, from int,
	bound migrationBound,
) *core.Failure {
	mark := space.Mark()
	r := callWithin(bound, s, e, space, fx, script.Migrate, from)
	s.Migration, s.MigrationMark = s.Used(), mark
	if r.Failure != nil || !s.Rules.ChecksInvariant || space.Mark() == mark {
		return r.Failure
	}
	if f := invariantOf(s, space.Live()); f != nil && f.Code == Limit {
		s.Doubt = outcomeOf(f)
	} else if f != nil {
		return script.Failed(Refused, failsAfterMigrate+f.Message+"; nothing has changed").Failure
	}
	return nil
}

// outcomeOf describes the result of invariantOf for the answer to a plan or push.
func outcomeOf(f *core.Failure) string {
	switch {
	case f == nil:
		return "holds"
	case f.Code == Limit:
		return "is not checked: " + f.Message
	}
	return "fails: " + f.Message
}

// invariantOf is Machine.Invariant for any script and state.
func invariantOf(s *script.Script, v *state.View) *core.Failure {
	if !s.Has(script.Invariant) {
		return nil
	}
	r := s.CheckInvariant(v)
	if r.Failure == nil && slices.Equal(r.Value, value.AppendBool(nil, false)) {
		return script.Failed(Error, "the invariant returned false").Failure
	}
	return r.Failure
}

// callWithVersion calls migrate or rollback with a version. The caller commits or rolls back.
func callWithVersion(
	s *script.Script, e *core.Entry, space *state.Space, fx *effects.Store, kind script.Kind,
	version int,
) core.Result {
	s.Entry, s.Space, s.View, s.Effects = e, space, space.Live(), fx
	s.Seed(seedOf(e, 0), true)
	s.Reset()
	name := map[script.Kind]string{script.Migrate: "migrate", script.Rollback: "rollback"}[kind]
	argument := value.NewReader(value.AppendNumber(nil, float64(version)))
	r := s.Migrate(kind, name, &script.Call{R: argument, Arguments: 1})
	s.Release()
	s.Effects = nil
	if r.Failure != nil {
		return script.Failed(r.Failure.Code, name+": "+r.Failure.Message)
	}
	return r
}

// indexFault returns a failure if rows break the rules of an index of s.
func indexFault(s *script.Script, space *state.Space) *core.Failure {
	for i := range s.Collections {
		c := &s.Collections[i]
		shown := func(key string) string { return shownRow(s, space.Live(), i, key) }
		for _, x := range c.Indexes {
			switch keys := space.Fault(state.Order{Number: i, By: x.By}); len(keys) {
			case 1:
				return script.Failed(Refused, fmt.Sprintf("in the row %s, %s", shown(keys[0]),
					script.UnfitMessage(c, &x))).Failure
			case 2:
				return script.Failed(Duplicate, fmt.Sprintf(
					"the rows %s and %s of '%s' have the same fields in the unique index '%s'",
					shown(keys[0]), shown(keys[1]), c.Name, x.Name)).Failure
			}
		}
	}
	return nil
}

// orphans returns why s cannot replace another script: owned rows would lose their owner or get
// another one. It returns an empty string if it can.
func orphans(s, other *script.Script, space *state.Space) string {
	live, declared := space.Live(), map[string]*script.Collection{}
	for i := range s.Collections {
		declared[s.Collections[i].Name] = &s.Collections[i]
	}
	for i, name := range space.Names() {
		c, first := declared[name], live.Page(nil, i, "", "", 1)
		if c != nil && len(first) > 0 && state.IsWithin(first[0].Key) != (c.Of > 0) {
			return "'" + name + "' has rows already, of its own or within others, and cannot change " +
				"that; give it another name"
		}
	}
	for number, c := range other.Collections {
		if c.Of == 0 {
			continue
		}
		owner := other.Collections[c.Of-1].Name
		now := declared[c.Name]
		kept := now != nil && now.Of > 0 && s.Collections[now.Of-1].Name == owner
		ids, _ := other.Companion(c.Of-1, script.RowIDs)
		switch {
		case kept || declared[owner] == nil || live.Len(ids) == 0:
		case !s.Rules.EmptyInnerMaps && !other.Rules.EmptyInnerMaps:
			return "rows of '" + owner + "' may have rows in '" + c.Name + "'; declare that as before, " +
				"or empty '" + owner + "' first"
		case hasOwnedRows(other, live, number):
			return stillOwned(owner, c.Name)
		}
	}
	return ""
}

func otherKind(name string) string {
	return "'" + name + "' is a map in one version and a value in the other; give it another name"
}

func stillOwned(owner, inner string) string {
	return "rows of '" + owner + "' have rows in '" + inner + "'; declare that as before, " +
		"or delete those rows first"
}

// hasOwnedRows reports whether a map within rows has a row whose owner is not deleted.
func hasOwnedRows(s *script.Script, v *state.View, number int) bool {
	gone, _ := s.Companion(s.Collections[number].Of-1, script.DeletedRows)
	for from := ""; ; {
		first := v.Page(nil, number, from, "", 1)
		if len(first) == 0 {
			return false
		}
		row := script.RowPrefix(first[0].Key)
		if _, isDeleted := v.Get(gone, state.StringKey(nil, row)); !isDeleted {
			return true
		}
		from = row + state.BehindRank
	}
}

// forgetCompanions empties the companions that s no longer declares, because they would not follow
// the changes of rows.
func forgetCompanions(s *script.Script, space *state.Space) {
	names, live := s.Names(), space.Live()
	for i, name := range space.Names() {
		declared, _, isCompanion := strings.Cut(name, script.CompanionMark)
		isDropped := isCompanion && !slices.Contains(names, name) && slices.Contains(names, declared)
		isNeededLater := strings.HasSuffix(name, script.DeletedRows) // to free rows, once declared again
		if !isDropped || isNeededLater {
			continue
		}
		script.Walk(live, i, func(p state.Pair) { space.Set(i, script.Raw(p.Key), nil) })
	}
}

// shownRow formats the key of a row for a message, with its owner. It may read all owners.
func shownRow(s *script.Script, v *state.View, number int, key string) string {
	shown, of := script.ShownKey(key), s.Collections[number].Of
	if of == 0 {
		return shown
	}
	ids, _ := s.Companion(of-1, script.RowIDs)
	owner := "a deleted row whose memory is not freed yet"
	script.Walk(v, ids, func(p state.Pair) {
		if script.RowOf(p.Val) == script.RowPrefix(key) {
			owner = script.ShownKey(p.Key)
		}
	})
	return shown + " within " + owner
}
