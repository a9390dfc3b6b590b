package wire

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

// Outcome is the result of a request. The numbers are part of the format.
type Outcome uint8

// The outcomes. All but OK, Failure, Unknown and ReplyTooLarge mean: not carried out.
const (
	OutcomeOK            Outcome = 0
	OutcomeFailure       Outcome = 1 // the state machine refused: code, message
	OutcomeNotLeader     Outcome = 2 // leader and api name the leader, if known
	OutcomeBusy          Outcome = 3
	OutcomeUnknown       Outcome = 4 // the request may have been carried out, or may still be
	OutcomeTooLarge      Outcome = 5
	OutcomeNoGroup       Outcome = 6
	OutcomeClosed        Outcome = 7 // the node is shutting down
	OutcomeInvalid       Outcome = 8 // the server does not support the request
	OutcomeReplyTooLarge Outcome = 9 // carried out, but the value exceeds a limit
	OutcomeQuarantined   Outcome = 10
	// OutcomeOrigin belongs to no request: value is the Origin of the replies that follow.
	OutcomeOrigin Outcome = 11
	// OutcomeChannel belongs to no request: index is the channel of the replies that follow.
	OutcomeChannel Outcome = 12
)

// outcomes lists the names of outcomes and the errors of core that they represent.
var outcomes = [...]struct {
	outcome Outcome
	name    string
	err     error
}{
	{OutcomeOK, "ok", nil},
	{OutcomeFailure, "failure", nil},
	{OutcomeNotLeader, "not leader", core.ErrNotLeader},
	{OutcomeBusy, "busy", core.ErrBusy},
	{OutcomeUnknown, "unknown", core.ErrUnknownOutcome},
	{OutcomeTooLarge, "too large", core.ErrTooLarge},
	{OutcomeNoGroup, "no group", core.ErrNoGroup},
	{OutcomeClosed, "closed", core.ErrClosed},
	{OutcomeInvalid, "invalid", nil},
	{OutcomeReplyTooLarge, "reply too large", nil},
	{OutcomeQuarantined, "quarantined", core.ErrQuarantined},
	{OutcomeOrigin, "origin", nil},
	{OutcomeChannel, "channel", nil},
}

// Valid reports whether o is an outcome that this version knows.
func (o Outcome) Valid() bool { return int(o) < len(outcomes) }

// String returns the name of the outcome.
func (o Outcome) String() string {
	if o.Valid() {
		return outcomes[o].name
	}
	return fmt.Sprintf("outcome(%d)", uint8(o))
}

// Err returns the error of core that o represents, or nil.
func (o Outcome) Err() error {
	if o.Valid() {
		return outcomes[o].err
	}
	return nil
}

// SetResult sets all fields of r but ID and API from the reply of a node. An error without an
// outcome of its own becomes OutcomeUnknown, because the request may have been carried out.
func (r *Reply) SetResult(from core.Reply) {
	r.Leader, r.Index, r.Value = from.Leader, from.Index, from.Result.Value
	r.Outcome, r.Code, r.Message = OutcomeOK, "", ""
	switch failure := from.Result.Failure; {
	case from.Err != nil:
		r.setError(from.Err)
	case failure != nil:
		r.Outcome, r.Code, r.Message = OutcomeFailure, failure.Code, failure.Message
	}
}

func (r *Reply) setError(err error) {
	r.Outcome, r.Value = OutcomeUnknown, nil
	for _, o := range outcomes {
		if o.err != nil && errors.Is(err, o.err) {
			r.Outcome = o.outcome
			break
		}
	}
	if errors.Is(err, core.ErrNoMachine) && !errors.Is(err, core.ErrUnknownOutcome) {
		r.Outcome = OutcomeNoGroup
	}
	if err != r.Outcome.Err() {
		r.Message = err.Error()
	}
	if errors.Is(err, access.ErrQuota) {
		r.Code = CodeQuota
	} else if _, ok := errors.AsType[login.NoKeysError](err); ok {
		r.Code = CodeNoKeys
	}
	if r.Outcome == OutcomeBusy {
		r.Index = core.Index((core.RetryAfter(err) + time.Millisecond - 1) / time.Millisecond)
	}
	var notLeader *core.NotLeaderError
	if errors.As(err, &notLeader) && notLeader.Leader != 0 {
		r.Leader = notLeader.Leader
	}
}
