package script

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file has what lua.Rules.EnforcedTypes adds. The check of arguments is a part of the call, so
// it holds for timers too, and by the script that runs the call.

// ArgumentTypes are the enforced types of the arguments of a function. They are immutable.
type ArgumentTypes struct {
	rowtype.Parameters
	Usage string // the parameters with their types, in brackets
}

// Check returns why the arguments of a function do not have their types, or an empty text; for
// first and count, see rowtype.Parameters.Check. One step for each byte is free, which is enough
// for all but unions of tables. Check returns the steps beyond those, at most limit.
func (t *ArgumentTypes) Check(
	function string, r value.Reader, first, count, limit int,
) (steps int, problem string) {
	steps, problem = t.Parameters.Check(r, first, count, limit+r.Len())
	if problem != "" {
		problem += "; usage: " + function + t.Usage
	}
	return min(max(steps-r.Len(), 0), limit), problem
}

// CheckArguments checks the arguments of a call that has used nothing yet, and charges for that.
// The first argument of a callback is not checked, because the machine has made it.
func (s *Script) CheckArguments(t *ArgumentTypes, c *Call) *core.Failure {
	r, first := c.R, 0
	if s.IsCallback && !s.IsQuery && r.Skip() == nil {
		first = 1
	}
	steps, problem := t.Check(Text(c.Name), r, first, c.Arguments, int(s.Limits().Steps))
	if steps > 0 {
		s.Take(steps, 0)
	}
	if problem != "" {
		return Failed(BadArguments, problem).Failure
	}
	return nil
}

// EnforceTypes makes a script with lua.Rules.EnforcedTypes check the rows of each collection that
// has one of RowTypes. It keeps the Stores and Lookups that take any string, because they do not
// check. It is called once, after RowTypes and Signature.Types are set.
func (s *Script) EnforceTypes() {
	if !s.Rules.EnforcedTypes {
		return
	}
	for number := range s.Collections {
		c := &s.Collections[number]
		c.IsChecked = c.IsChecked || s.RowType(number) != nil && !c.IsUnchecked
	}
	for name, store := range s.Stores {
		isChecked := s.Collections[store.Number].IsChecked
		if !s.Commands[name].takesTexts() || isChecked && !s.RowTypes[store.Number].TakesTexts() {
			delete(s.Stores, name)
		} else if isChecked {
			store.Steps++
		}
	}
	for name := range s.Lookups {
		if !s.Queries[name].takesTexts() {
			delete(s.Lookups, name)
		}
	}
}

func (g Signature) takesTexts() bool { return g.Types == nil || g.Types.TakesTexts() }
