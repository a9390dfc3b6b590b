package language

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// returnedFailure returns the failure of a function whose first result was nil or false, if its
// second result is a message or a table; see lua.Rules.FailingReturns. A table may have the fields
// code and message, as that of pcall does. A query has nothing to undo, so it returns its nil.
func (s *interpreter) returnedFailure() (_ core.Result, ok bool) {
	if !s.Rules.FailingReturns || s.kind == script.Query && !s.isRoute {
		return core.Result{}, false
	}
	second := s.vm.SecondResult()
	code, message := script.Returned, s.function+" has returned an error without a message"
	switch t := second.Table(); {
	case second.IsString():
		message = second.Text()
	case t == nil:
		return core.Result{}, false
	default:
		if c := t.Field("code"); c.IsString() && script.IsCode(c.Text()) {
			code = c.Text()
		}
		if m := t.Field("message"); m.IsString() {
			message = m.Text()
		}
	}
	result := script.Failed(code, message)
	if r, ok := (blamer{s}).find(second); ok {
		return blamer{s}.refused(r, result.Failure), true
	}
	s.Choose(code)
	return result, true
}
