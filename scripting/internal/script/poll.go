package script

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// Poll is the state of a command that runs on a view, to find out whether it waits.
type Poll struct {
	IsOn       bool
	HasWaited  bool // the command has called wait
	NeedsEntry bool // it attempted something that needs a log entry, even within pcall
}

// RunPoll runs a command on a view. It returns what the command waits for, or else its result. ok
// is false unless the command would do the same as an entry of the log, and change nothing.
func (s *Script) RunPoll(
	v *state.View, request []byte, from Caller, mayWait bool,
) (result core.Result, wait *batch.Wait, ok bool) {
	printer := s.Printer
	defer func() {
		s.Caller, s.IsQuery, s.Poll, s.Printer = Caller{}, false, Poll{}, printer
		s.MayWait, s.Wait = false, nil
	}()
	s.Caller, s.IsQuery, s.Poll, s.Printer = from, true, Poll{IsOn: true}, nil
	s.Entry, s.Space, s.View, s.MayWait = nil, nil, v, mayWait
	s.Clock.Now() // which also varies the seed
	s.Seed(s.Clock.Seed, true)
	c, err := OpenCall(request)
	result = s.Answer(Command, &c, err)
	f := result.Failure // the leader is to log a crash, and a limit may be this node's alone
	hasCrashed := s.Wait == nil && f != nil && (f.Code == Error || f.Code == Limit)
	return result, s.Wait, s.Poll.HasWaited && !s.Poll.NeedsEntry && !hasCrashed
}
