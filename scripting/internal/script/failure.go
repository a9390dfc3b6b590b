package script

import (
	"errors"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// The codes of failures that the machine reports. Scripts may use those that IsCode accepts.
const (
	UnknownCommand = "unknown_command" // the script has no such command
	UnknownQuery   = "unknown_query"   // the script has no such query
	BadArguments   = "bad_arguments"   // the call cannot be read, or has too many arguments
	Error          = "error"           // an error in the script, with file and line
	Limit          = "limit"           // too many steps, too much memory, or too deep
	NoScript       = "no_script"       // the log has not installed a script yet
	Duplicate      = "duplicate"       // a write would give a unique index two equal rows
	Returned       = "failed"          // a command has returned nil or false with a message
)

// The maximum lengths of the code and the message of a failure.
const (
	MaxCode    = 32
	maxMessage = 1 << 10
)

// ErrLimit is wrapped by errors that become failures with the code Limit.
var ErrLimit = errors.New("scripting: more than a call may use")

// Failed returns a failure. It copies code and message, which may point into the state.
func Failed(code, message string) core.Result {
	return core.Result{Failure: &core.Failure{
		Code: strings.Clone(code), Message: strings.Clone(Clip(message, maxMessage)),
	}}
}

// FailedBy returns a failure for an error. Its code is Limit if the error wraps ErrLimit.
func FailedBy(code string, err error) core.Result {
	if errors.Is(err, ErrLimit) {
		code = Limit
	}
	return Failed(code, err.Error())
}

// Clip returns at most the first n bytes of s.
func Clip(s string, n int) string { return s[:min(len(s), n)] }

// IsCode reports whether scripts may use a code.
func IsCode(s string) bool {
	if s == "" || len(s) > MaxCode {
		return false
	}
	if s == Error || s == Limit || s == UnknownCommand || s == UnknownQuery {
		return false
	}
	for i, c := range []byte(s) {
		if (c < 'a' || c > 'z') && (i == 0 || c != '_' && (c < '0' || c > '9')) {
			return false
		}
	}
	return true
}

// NotInstalled returns the failure of calls while no script is installed.
func NotInstalled() core.Result {
	return Failed(NoScript, "the log has not brought a script yet")
}

// Full is the code of a command that would grow the state beyond its size limit.
const Full = "machine-full"

// HoldsTimer reports whether a failure with this code holds the timer whose command has had it.
func HoldsTimer(code string) bool {
	switch code {
	case Error, Limit, UnknownCommand, BadArguments, Duplicate, OutboxFull, Full:
		return true
	}
	return false
}
