package requests

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// MinReportedSteps is the number of steps below which a call costs less than its request does.
const MinReportedSteps = 8192

// SeedOf returns the seed of the random numbers of a command.
func SeedOf(e *core.Entry, salt uint64) uint64 {
	return (uint64(e.Index)+salt<<48)*0x9e3779b97f4a7c15 ^ uint64(e.Term)<<32 ^ uint64(e.Time)
}

// QueryRoute runs the query @route in an interpreter.
func QueryRoute(s *script.Script, v *state.View, c *script.Call) core.Result {
	routed, f := s.OpenRoute(script.Query, c)
	if f != nil {
		s.Reset()
		return core.Result{Failure: f}
	}
	return s.QueryRoute(v, routed, c)
}

// Reply encodes a result.
func Reply(v any) core.Result {
	data, err := value.FromAny(nil, v)
	if err != nil {
		return script.Failed(script.Error, err.Error())
	}
	return core.Result{Value: data}
}

// ReplyWith is Reply for a struct of package deploy.
func ReplyWith(answer any) core.Result {
	fields, err := deploy.Fields(answer)
	if err != nil {
		return script.Failed(script.Error, err.Error())
	}
	return Reply(fields) // which sorts them
}
