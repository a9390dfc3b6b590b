package httpapi

import (
	"errors"
	"net/http"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// A proxy or a browser may send a request twice, and pass on only the second answer. So the refusal
// of one copy of a command proves nothing, unless it is the result that its session or its key has
// recorded for all copies. This file tells the two apart.

// The values of outcome in the answer to a call of a batch.
const (
	refused  = "refused"  // no copy of the command was applied, or will be
	declined = "declined" // this copy was not
	applied  = "applied"  // but its result is lost
	unknown  = "unknown"
)

// unrecorded has the failures with which an entry is rejected before its session or key is used.
var unrecorded = map[string]bool{
	session.CodeExpired: true, session.CodeDone: true, session.CodeWindow: true,
	session.CodeHeader: true, session.CodeKeysFull: true, core.CodeUnauthenticated: true,
	access.CodeOutdated: true, access.CodeNotUpgraded: true,
}

// result is the end of a call of a batch.
type result struct {
	call   int
	value  []byte
	index  core.Index  // zero: the call did not reach the machine
	leader core.NodeID // zero: unknown
	err    error

	isWithdrawn bool // reserved.Withdraw has taken the place of the command
	isFinal     bool // nothing is left to try
	isUnstarted bool // the service has not seen the call, and so has not checked its user
}

// unstarted returns the result of a call that will not be submitted.
func unstarted(call int, reason error) result {
	return result{call: call, err: reason, isFinal: true, isUnstarted: true}
}

func resultOf(reply core.Reply, err error) result {
	return result{value: reply.Result.Value, index: reply.Index, leader: reply.Leader, err: err}
}

func failureOf(err error) *core.Failure {
	f, _ := errors.AsType[*core.Failure](err)
	return f
}

// isRecorded reports whether the error of a call is a result that every copy of it gets.
func (r *result) isRecorded(l *line) bool {
	f := failureOf(r.err)
	switch {
	case f == nil || r.index == 0 || unrecorded[f.Code] || session.IsForOtherClaims(f):
		return false
	case l.options.Key != "": // these leave the key free
		return f.Code != core.CodeDiskFull && f.Code != core.CodeMemoryFull
	}
	return true
}

// isEarly reports whether a command has arrived before the one that it must follow.
func (r *result) isEarly(l *line) bool {
	f := failureOf(r.err)
	return l.after != 0 && f != nil && f.Code == session.CodeWindow
}

// needsWithdrawal reports whether a command in a session was refused for a reason that its client
// would not wait out, and nothing has recorded that.
func (r *result) needsWithdrawal(l *line) bool {
	if r.err == nil || l.number == 0 || r.isRecorded(l) || errors.Is(r.err, core.ErrNoMachine) {
		return false
	}
	o := outcomeOf(r.err)
	return o.Carried == api.No && !unrecorded[o.Name] && o.HTTP != http.StatusMisdirectedRequest &&
		(o.HTTP < http.StatusInternalServerError || o.HTTP == http.StatusInsufficientStorage)
}

// outcome says what the error of a call proves.
func (r *result) outcome(l *line) string {
	switch o := outcomeOf(r.err); {
	case l.err != nil: // every copy has the same text
		return refused
	case r.isUnstarted:
		return declined
	case o.Carried == api.Yes && l.kind == commandLine:
		return applied
	case o.Carried == api.Perhaps || o.Name == session.CodeExpired || o.Name == session.CodeDone:
		return unknown
	case r.isWithdrawn || r.isRecorded(l):
		return refused
	}
	return declined
}

// appendFailure appends the members of the answer to a call that has failed.
func (r *result) appendFailure(dst []byte, l *line) []byte {
	err := r.err
	if f := failureOf(err); f != nil {
		ms, waits := api.Waits(f)
		switch {
		case waits:
			err = &core.Failure{Code: "waiting", Message: "the command was not applied, because it " +
				"would have to wait; send await, and then the command again"}
			dst = append(appendName(dst, "waits"), "true"...) // a script may fail with that code too
			if ms > 0 {
				dst = appendNumber(dst, "wait_ms", uint64(ms))
			}
		case f.Code == session.CodeExpired || f.Code == session.CodeDone:
			err = problem(http.StatusGone, f.Code, "%s", f.Message)
			if unapplied := session.UnappliedFor(f); unapplied > 0 {
				dst = appendNumber(dst, "unapplied_ms", uint64(unapplied.Milliseconds()))
			}
		case reserved.IsWithdrawal(f):
			err = &core.Failure{Code: "withdrawn", Message: "the command was withdrawn, and will never " +
				"be applied; to run it, send it as a new call"}
		case l.mayWait:
			err = api.UnlessCannotWait(err)
		}
	}
	return appendText(appendError(dst, err), "outcome", r.outcome(l))
}
