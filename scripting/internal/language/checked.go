package language

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// checkRow raises an error if a map has the option checked, and an encoded row lacks its type.
func (s *interpreter) checkRow(f *lua.Frame, number int, row []byte) {
	if s.Collections[number].IsChecked { // this part is inlined
		s.checkRowType(f, number, row)
	}
}

func (s *interpreter) checkRowType(f *lua.Frame, number int, row []byte) {
	if s.function != "" && s.kind == script.Rollback { // it writes the rows of the previous version
		return
	}
	r := value.NewReader(row)
	steps, misfit := s.RowTypes[number].Check(&r, int(s.Limits().Steps-s.Used().Steps))
	f.Charge(steps, 0)
	if misfit != nil {
		s.lost = nil
		f.Raisef("%s", misfit.In("a row of '"+s.Collections[number].Name+"'"))
	}
}
