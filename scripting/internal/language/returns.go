package language

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// returnedFailure returns the failure of a function whose first result was nil or false, if its
// second result is a message; see lua.Rules.FailingReturns. A table with the field message, as
// pcall returns it, keeps its code.
func (s *interpreter) returnedFailure() (_ core.Result, ok bool) {
	if !s.Rules.FailingReturns || s.kind == script.Query {
		return core.Result{}, false
	}
	second, code := s.vm.SecondResult(), script.Returned
	message := second
	if t := second.Table(); t != nil {
		if c := t.Field("code"); c.IsString() && script.IsCode(c.Text()) {
			code = c.Text()
		}
		message = t.Field("message")
	}
	if !message.IsString() {
		return core.Result{}, false
	}
	result := script.Failed(code, message.Text())
	if r, ok := (blamer{s}).find(second); ok {
		return blamer{s}.refused(r, result.Failure), true
	}
	s.Choose(result.Failure.Code)
	return result, true
}
