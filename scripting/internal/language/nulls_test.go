package language

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A copy would hash the key, and the write that then fails pays nothing for its bytes.
func TestRowWithTooLongAKeyIsNotCopied(t *testing.T) {
	s := newInterpreter(lua.RulesOf(11))
	s.source, s.target, s.isPaid = originOf(0), originOf(0), true
	for length, wantsCopy := range map[int]bool{value.MaxKey: true, value.MaxKey + 1: false} {
		row, names := lua.Map(1), lua.Map(1)
		s.vm.Fill(row, lua.String(strings.Repeat("k", length)), lua.Bool(true))
		s.vm.Fill(names, lua.String("a"), lua.Bool(true))
		s.remember(row, names, true)
		if got, err := s.withNulls(row); err != nil || (got != row) != wantsCopy {
			t.Errorf("a key of %d bytes: got copied = %t, %v", length, got != row, err)
		}
	}
}
