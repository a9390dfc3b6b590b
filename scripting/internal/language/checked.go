package language

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxIdleReads bounds the capacity of keptFields.read between two calls.
const maxIdleReads = 256

// keptFields are the undeclared fields that the current call may write; see lua.Rules.KeptFields.
// They are sought only after a write has failed its check, so other calls pay nothing for them.
type keptFields struct {
	rowtype.Kept
	read []readRow // the rows of checked maps that the call has read, and Kept does not cover yet
}

type readRow struct {
	number int
	val    string
}

// reset prepares for the next call.
func (k *keptFields) reset() {
	clear(k.read)
	if cap(k.read) > maxIdleReads {
		k.read = nil
	}
	k.Kept, k.read = rowtype.Kept{}, k.read[:0]
}

// noteRead records a row that the script gets, because it may store the row under another key.
func (s *interpreter) noteRead(number int, val string) {
	if s.Space != nil && s.Collections[number].IsChecked && s.Rules.KeptFields && !s.converting {
		s.kept.read = append(s.kept.read, readRow{number, val})
	}
}

// checkRow raises an error if a map is checked, and an encoded row lacks its type. The
// row replaces the one under key.
func (s *interpreter) checkRow(f *lua.Frame, number int, key, row []byte) {
	if s.Collections[number].IsChecked { // this part is inlined
		s.checkRowType(f, number, key, row)
	}
}

func (s *interpreter) checkRowType(f *lua.Frame, number int, key, row []byte) {
	if s.function != "" && s.kind == script.Rollback || s.isMigrating() { // rows of other versions
		return
	}
	misfit := s.misfitOf(f, number, row)
	if misfit != nil && s.Rules.KeptFields && s.keepFieldsOf(f, s.replacedRow(f, number, key)) {
		misfit = s.misfitOf(f, number, row)
	}
	if read := s.kept.read; misfit != nil {
		s.kept.read = nil
		if s.keepFieldsOf(f, read...) {
			misfit = s.misfitOf(f, number, row)
		}
	}
	if misfit != nil {
		s.lost = nil
		what := "a row of '"
		if s.Collections[number].Single {
			what = "the value '"
		}
		f.Raisef("%s", misfit.In(what+s.Collections[number].Name+"'"))
	}
}

func (s *interpreter) misfitOf(f *lua.Frame, number int, row []byte) *rowtype.Misfit {
	r := value.NewReader(row)
	steps, misfit := s.RowTypes[number].CheckKeeping(&r, s.stepsLeft(), &s.kept.Kept)
	f.Charge(steps, 0)
	return misfit
}

// replacedRow returns the row under a key as the script would read it. A conversion must leave the
// encoded row that is being written, and what was lost from it.
func (s *interpreter) replacedRow(f *lua.Frame, number int, key []byte) readRow {
	f.Charge(script.KeySteps(len(key)), 0)
	val, _ := s.View.Get(number, key)
	buf, lost, nulls := s.Buf, s.lost, s.nullState
	defer func() { s.Buf, s.lost, s.nullState = buf, lost, nulls }()
	s.Buf, s.lost = nil, nil
	return readRow{number, s.current(f, number, script.Text(key), val)}
}

// keepFieldsOf lets the call write the undeclared fields of rows, and reports whether any is new.
func (s *interpreter) keepFieldsOf(f *lua.Frame, rows ...readRow) bool {
	had := s.kept.Len()
	for _, r := range rows {
		f.Charge(s.kept.Add(s.RowTypes[r.number], script.Raw(r.val), s.stepsLeft()), 0)
	}
	return s.kept.Len() > had
}

func (s *interpreter) stepsLeft() int { return int(s.Limits().Steps - s.Used().Steps) }
