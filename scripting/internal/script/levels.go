package script

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The level of a row is the number of Migrations whose convert it has had. While a map is converted
// in the background, rows before the cursor have all, and the others lack Conversion.Lacks. The
// companion Written has the exceptions: rows from the cursor on that were written since. Both count
// from the end of the list, since a later script may drop entries with since from its beginning.

// Migrator runs the functions of Migrations. Each call has the limits of a command.
type Migrator interface {
	// CallMigration calls Migrate or Rollback of a migration, within an entry.
	CallMigration(migration int, kind Kind) core.Result
	// StepRow runs the convert or the revert of a migration on a row, and checks the result.
	StepRow(step RowStep, number int, row state.Pair) (val string, _ *Difference, _ *core.Failure)
	// ConvertRow returns a row of a level as the script reads it.
	ConvertRow(number int, row state.Pair, level int) (val string, _ *core.Failure)
}

// RowStep is a migration and a direction.
type RowStep struct {
	Migration int
	IsBack    bool
	Discards  Discards // the differences that are no loss
	KeepsRank bool     // the row must keep its place in all orders
}

// Level returns the level of a stored row.
func (s *Script) Level(v *state.View, number int, key string) int {
	if s.Migrations == nil || !s.Collections[number].Converts {
		return len(s.Migrations)
	}
	at, _ := s.Companion(number, Converting)
	conversion, ok := v.Get(at, s.Single)
	if !ok {
		return len(s.Migrations)
	}
	at, _ = s.Companion(number, Written)
	mark, _ := v.Get(at, Raw(key))
	return s.LevelBy(conversion, key, mark)
}

// LevelBy is Level, given the stored values of Converting and Written, which may be empty.
func (s *Script) LevelBy(conversion, key, mark string) int {
	r := value.NewReader(Raw(conversion))
	r.Array()
	next, _ := r.Next() // what is stored has been checked
	switch {
	case conversion == "" || key < Text(next.Bytes):
		return len(s.Migrations)
	case mark != "":
		return len(s.Migrations) + 1 - VersionIn(mark)
	}
	_, _ = r.Skip(), r.Skip() // the failure
	lacks, _ := r.Next()
	return len(s.Migrations) - int(lacks.Number)
}

// LevelMark returns the value in Written for a row of a level.
func (s *Script) LevelMark(level int) []byte {
	return value.AppendNumber(nil, float64(len(s.Migrations)+1-level))
}

// CallLevel returns the level at which the running function reads and writes rows.
func (s *Script) CallLevel() int { return len(s.Migrations) - s.Unapplied }

// IsCurrent reports whether the script reads a row as it is stored, in any version of the language.
func (s *Script) IsCurrent(v *state.View, number int, key string) bool {
	if s.Rules.Migrations || !s.Collections[number].Converts {
		return s.Level(v, number, key) >= s.CallLevel()
	}
	next, ok := s.NextToConvert(v, number)
	return !ok || key < next || s.IsWritten(v, number, key)
}

// Current returns a stored row as the script reads it, in any version of the language. It must not
// be used within a call of s.
func (s *Script) Current(v *state.View, number int, row state.Pair) (string, *core.Failure) {
	s.Reset()
	switch {
	case row.Val == "" || s.IsCurrent(v, number, row.Key):
		return row.Val, nil
	case s.Rules.Migrations:
		return s.Migrator.ConvertRow(number, row, s.Level(v, number, row.Key))
	}
	return s.Convert(number, row)
}
