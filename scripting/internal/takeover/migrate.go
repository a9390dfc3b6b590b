package takeover

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Migrates reports whether migrate runs when s replaces the script other.
func Migrates(s, other *script.Script) bool {
	return s.Has(script.Migrate) && !s.IsFirst && other.Version != 0 && other.Version < s.Version
}

// GuardsMigrate reports whether the invariant must hold if migrate writes when s replaces other.
func GuardsMigrate(s, other *script.Script) bool {
	return s.Rules.ChecksInvariant && s.Has(script.Invariant) && Migrates(s, other)
}

// FailsAfterMigrate begins the message of a refusal. Entries return it, so it must never change.
const FailsAfterMigrate = "the invariant fails after migrate: "

// migrate calls that function, and then the invariant if it has written. An invariant that exceeds
// the limits of a call refuses nothing here, since no script could then migrate a large state. For
// that case, the client sends the query @invariant first.
func migrate(
	s *script.Script, e *core.Entry, space *state.Space, fx *effects.Store, from int,
	bound current.MigrationBound,
) *core.Failure {
	mark := space.Mark()
	r := CallWithin(bound, s, e, space, fx, script.Migrate, from)
	s.Migration, s.MigrationMark = s.Used(), mark
	if r.Failure != nil || !s.Rules.ChecksInvariant || space.Mark() == mark {
		return r.Failure
	}
	if f := InvariantOf(s, space.Live()); f != nil && f.Code == script.Limit {
		s.Doubt = OutcomeOf(f)
	} else if f != nil {
		return script.Failed(installed.Refused,
			FailsAfterMigrate+f.Message+"; nothing has changed").Failure
	}
	return nil
}

// Row identifies a row of a space.
type Row struct{ collection, key string }

// Overwritten examines the migrate that ChangeCopy has run, before the commit. lost describes a
// field that it has changed or removed, or rows that it has deleted; it is empty if there are none.
//
// If it has changed a scalar, disturbed has other values for the scalars that it has written, and
// for the Misses of the space. A changed scalar is to be deleted, and the others get a number.
func (t *Trial) Overwritten(space *state.Space) (lost string, disturbed map[Row][]byte) {
	for _, w := range MigrationWrites(t.s, space) {
		if w.Deleted > 0 {
			return "deletes rows of " + describeCollection(w.Collection), nil
		}
		for _, f := range append(w.Fields, w.Others) {
			if f.Changed+f.Removed > 0 {
				return "overwrites " + cmp.Or(f.Field, "fields") + " in " +
					describeCollection(w.Collection), nil
			}
		}
	}
	disturbed, hasChanged := map[Row][]byte{}, false
	for _, w := range space.Misses() {
		disturbed[Row{w.Collection, w.Key}] = value.AppendNumber(nil, 1)
	}
	for _, w := range writesSince(space, space.Writes, t.s.MigrationMark) {
		switch r := (Row{w.Collection, strings.Clone(w.Key)}); {
		case t.s.Number(w.Collection) < 0 || !IsScalar(w.Before):
			delete(disturbed, r)
		case w.now != w.Before:
			disturbed[r], hasChanged = nil, true
		default:
			disturbed[r] = value.AppendNumber(nil, headOf(w.Before).Number+1)
		}
	}
	maps.DeleteFunc(disturbed, func(r Row, _ []byte) bool {
		return !hasChanged || t.s.Number(r.collection) < 0
	})
	return "", disturbed
}

// IsScalar reports whether a stored value is there, and is no table.
func IsScalar(stored string) bool {
	kind := headOf(stored).Kind
	return stored != "" && kind != value.Map && kind != value.Array
}

func headOf(stored string) value.Token {
	r := value.NewReader(script.Raw(stored))
	head, _ := r.Next() // what is stored has been checked
	return head
}

// MigrateAgain sets some rows of a copy that ChangeCopy has changed, and runs migrate once more,
// with the same time and randomness. It names something that is not as it was before the call, or
// returns an empty string.
func (t *Trial) MigrateAgain(
	e *core.Entry, space *state.Space, fx *effects.Store, disturbed map[Row][]byte,
) (changed string, f *core.Failure) {
	t.s.ContinueDraws(t.old) // which has drawn nothing
	mark, timers := space.Mark(), fx.TimerBytes()
	for r, val := range disturbed {
		space.Set(t.s.Number(r.collection), script.Raw(r.key), val)
	}
	if f := callWithVersion(t.s, e, space, fx, script.Migrate, t.old.Version).Failure; f != nil {
		return "", f
	}
	switch changes := changesSince(space, space.Writes, mark); {
	case len(changes) > 0:
		return describeCollection(changes[0].Collection), nil
	case fx.TimerBytes() != timers:
		return "the timers", nil
	case fx.MadeBytes() > 0:
		return "the events", nil
	}
	return "", nil
}

// written is the first write to a row since a mark.
type written struct {
	state.Write
	now string // the present value of the row
}

// journal is Space.Writes or Space.WritesWithoutCuts.
type journal func(mark int, f func(state.Write))

func writesSince(space *state.Space, writes journal, mark int) (all []written) {
	names, isSeen := space.Names(), map[Row]bool{}
	writes(mark, func(w state.Write) {
		if r := (Row{w.Collection, w.Key}); !isSeen[r] {
			isSeen[r] = true
			now, _ := space.Live().Get(slices.Index(names, w.Collection), script.Raw(w.Key))
			all = append(all, written{w, now})
		}
	})
	return all
}

// changesSince is writesSince without the rows that have the value that they had at mark.
func changesSince(space *state.Space, writes journal, mark int) []written {
	isSame := func(w written) bool { return w.now == w.Before }
	return slices.DeleteFunc(writesSince(space, writes, mark), isSame)
}

// describeCollection names a collection of a space in the terms of a script.
func describeCollection(name string) string {
	if name == script.OutboxName {
		return "the outside calls"
	}
	declared, _, _ := strings.Cut(name, script.CompanionMark)
	return "'" + declared + "'"
}

// CallWithin is callWithVersion, which fails if it exceeds a bound.
func CallWithin(
	bound current.MigrationBound, s *script.Script, e *core.Entry, space *state.Space,
	fx *effects.Store, kind script.Kind, version int,
) core.Result {
	return bound.Judge(s, space, fx, kind, func() core.Result {
		return callWithVersion(s, e, space, fx, kind, version)
	})
}

// callWithVersion calls migrate or rollback with a version. The caller commits or rolls back.
func callWithVersion(
	s *script.Script, e *core.Entry, space *state.Space, fx *effects.Store, kind script.Kind,
	version int,
) core.Result {
	s.Entry, s.Space, s.View, s.Effects = e, space, space.Live(), fx
	s.Seed(requests.SeedOf(e, 0), true)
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

// InvariantOf is Machine.Invariant for any script and state.
func InvariantOf(s *script.Script, v *state.View) *core.Failure {
	if !s.Has(script.Invariant) {
		return nil
	}
	r := s.CheckInvariant(v)
	if r.Failure == nil && slices.Equal(r.Value, value.AppendBool(nil, false)) {
		return script.Failed(script.Error, "the invariant returned false").Failure
	}
	return r.Failure
}

// OutcomeOf describes the result of InvariantOf for the answer to a plan or push.
func OutcomeOf(f *core.Failure) string {
	switch {
	case f == nil:
		return names.InvariantHolds
	case f.Code == script.Limit:
		return "is not checked: " + f.Message
	}
	return "fails: " + f.Message
}
