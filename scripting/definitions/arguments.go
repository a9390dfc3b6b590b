package definitions

import (
	"errors"

	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// CheckOf returns valuetype.Type.Check as nodes do it from version 13 of the language on, which
// looks into classes and aliases. It is for a client that must know which of many calls is wrong.
func CheckOf(t *valuetype.Type) func(name string, r *value.Reader) error {
	compiled, err := new(rowtype.Compiler).Compile(t)
	return func(name string, r *value.Reader) error {
		if err != nil || !r.More() {
			return t.Check(name, r)
		}
		if _, misfit := compiled.Check(r, maxCheckSteps); misfit != nil {
			return errors.New(misfit.Of(name))
		}
		return nil
	}
}

// maxCheckSteps exceeds the steps that any script allows for its arguments.
const maxCheckSteps = 64 << 20
