package language

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// restore implements script.Script.Restore.
func (s *interpreter) restore(r script.Restored) *core.Failure {
	s.written, s.lost = 0, nil
	s.kept.reset()
	_, err := s.vm.Call(lua.FromNative(func(f *lua.Frame, _ []lua.Value) []lua.Value {
		s.within, s.row = nil, ""
		if r.Owner != "" {
			_, hasOwner := s.View.Get(s.Collections[r.Number].Of-1, script.Raw(r.Owner))
			if !hasOwner && r.Value == "" {
				return nil
			}
			inner := s.of(f, []lua.Value{lua.FromObject(s.declared[r.Number]), keyValue(r.Owner)})
			s.enter(f, inner[0].Object().Value.(*within))
		}
		key := []byte(s.row + r.Key)
		s.noteRead(r.Number, r.Value) // it was stored, with any fields that a rollback has left
		s.write(f, r.Number, key, script.Raw(r.Value))
		if s.Collections[r.Number].Expires && r.Value != "" {
			s.SetExpiry(s.Space, s.Entry, r.Number, key, r.Expires)
		}
		return nil
	}))
	if err != nil {
		return s.failure(err).Failure
	}
	return nil
}
