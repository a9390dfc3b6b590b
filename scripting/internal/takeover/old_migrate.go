package takeover

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file only replays the entries of release 0.9 and earlier, and serves a cluster that has not
// run cluster upgrade. Its results must never change. change.go has the present rules.

// TakeState arranges a space for the collections of s, which replaces the script other. Collections
// keep their rows, and migrate changes them if s is the newer version. After a failure the caller
// rolls back. Otherwise it either commits, or calls undo and rolls back.
func TakeState(
	s *script.Script, e *core.Entry, other *script.Script, space *state.Space, fx *effects.Store,
	seed []byte, bound current.MigrationBound,
) (undo func(), _ *core.Failure) {
	undo, failure := arrangeState(s, e, other, space, seed, bound)
	if failure != nil || !Migrates(s, other) {
		return undo, failure
	}
	if failure := migrate(s, e, space, fx, other.Version, bound); failure != nil {
		undo()
		return nil, failure
	}
	return undo, nil
}

// arrangeState is TakeState without migrate.
func arrangeState(
	s *script.Script, e *core.Entry, other *script.Script, space *state.Space, seed []byte,
	bound current.MigrationBound,
) (undo func(), _ *core.Failure) {
	had, undo, failure := arrange(s, other, space, bound)
	if failure != nil {
		return nil, failure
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
	BeginOutbox(s, space, e.Index)
	if failure := beginRandom(s, space, seed); failure != nil {
		undo()
		return nil, failure
	}
	return undo, nil
}

// Migrates reports whether migrate runs when s replaces the script other.
func Migrates(s, other *script.Script) bool {
	return s.Has(script.Migrate) && !s.IsFirst && other.Version != 0 && other.Version < s.Version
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
	r := s.Invoke(kind, name, &script.Call{R: argument, Arguments: 1})
	s.Release()
	s.Effects = nil
	if r.Failure != nil {
		return script.Failed(r.Failure.Code, name+": "+r.Failure.Message)
	}
	return r
}
