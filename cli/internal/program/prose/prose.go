// Package prose words an error for a person at a terminal: what has happened, and then the next
// step if one is known. It goes by types and codes. Package exit has the form for programs.
package prose

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Context is what the command knows beside the error.
type Context struct {
	Endpoints []string // that were asked; nil: unknown
	Line      int      // of a batch; zero: none
	// IsOfScript says that a script has written the message of a *core.Failure, which then stays as
	// it is.
	IsOfScript bool
}

// Of returns the lines that describe an error. They have no control character but tabs and ends.
func Of(err error, c Context) string {
	what, step := describe(err, c)
	if errors.Is(err, core.ErrUnknownOutcome) { // whatever has failed afterwards
		step = "The command may have been applied, so check that before you repeat it."
	}
	if c.Line > 0 {
		what = fmt.Sprintf("line %d: %s", c.Line, what)
	}
	if step != "" {
		what = strings.TrimSuffix(what, ".") + ". " + step
	}
	return "error: " + quote.Lines(what) + "\n"
}

// describe returns what has happened, and the next step or "". What the callers of a client have
// added to its error stays.
func describe(err error, c Context) (what, step string) {
	if r, ok := errors.AsType[*reworded](err); ok {
		return retell(err.Error(), r, r.what), r.step
	}
	if f, ok := errors.AsType[*core.Failure](err); ok {
		return describeFailure(err, f, c), failureSteps[f.Code]
	}
	what, step = err.Error(), outcomeSteps[exit.BodyOf(err).Error]
	if unknown, ok := errors.AsType[*client.UnknownOutcome](err); ok {
		what = retell(what, unknown, describeUnknown(unknown))
	} else if attempts := attemptsIn(err); attempts != nil {
		var summary string
		wasSent := errors.Is(err, client.ErrNoAnswer)
		summary, step = describeAttempts(attempts.Unwrap()[1:], c.Endpoints, wasSent)
		what = retell(what, attempts, summary)
		what = strings.Replace(what, " ("+client.ErrNoAnswer.Error()+")", "", 1)
	} else if refused, ok := errors.AsType[*client.NotLeader](err); ok && refused.Leader != 0 {
		what = retell(what, refused, "the node at "+refused.Endpoint+" is not the leader")
		step = fmt.Sprintf("Node %d is.", refused.Leader)
	}
	for _, sentinel := range sentinels {
		if errors.Is(err, sentinel) {
			what = retell(what, sentinel, wire.WithoutPackage(sentinel.Error()))
		}
	}
	return what, step
}

// retell returns the text of an error with other words for an error that it wraps.
func retell(text string, wrapped error, words string) string {
	return strings.ReplaceAll(text, wrapped.Error(), words)
}

// sentinels are the errors of requests. A person gets them without the name of their package.
var sentinels = []error{
	core.ErrBusy, core.ErrClosed, core.ErrCorrupt, core.ErrFull, core.ErrNoGroup, core.ErrNoMachine,
	core.ErrNotLeader, core.ErrQuarantined, core.ErrTooLarge, core.ErrUnknownOutcome,
	client.ErrBackup, client.ErrInvalid, client.ErrNoToken, client.ErrRefused,
	client.ErrReplyTooLarge, client.ErrRestored, client.ErrStranger, client.ErrUnavailable,
}

// describeFailure ends with the code, by which programs and the manual know the failure.
func describeFailure(err error, f *core.Failure, c Context) string {
	message := exit.BodyOf(err).Message
	if !c.IsOfScript {
		message = asTyped(f.Code, wire.WithoutPackage(message))
	}
	message = cmp.Or(message, "the request was refused")
	return fmt.Sprintf("%s (%s)", retell(err.Error(), f, message), f.Code)
}

func describeUnknown(e *client.UnknownOutcome) string {
	if errors.Is(e.Err, client.ErrReplyTooLarge) {
		return "the reply is too large"
	}
	return "the node at " + e.Endpoint + " did not confirm the command"
}

const (
	askWhy      = "Run tidelock cluster why."
	askDescribe = "Run tidelock describe to list the commands and queries."
)

// failureSteps are the next steps after a *core.Failure, by its code.
var failureSteps = map[string]string{
	scripting.UnknownCommand: askDescribe,
	scripting.UnknownQuery:   askDescribe,
	core.CodeUnauthenticated: "Log in with --user or --token-file.",
}

// outcomeSteps are the next steps after other errors, by exit.Body.Error.
var outcomeSteps = map[string]string{
	"busy":        "Try again later.",
	"closed":      "Try again, or ask another node.",
	"restored":    "Recent writes may be lost, so check the data before you repeat the command.",
	"not_leader":  askWhy,
	"quarantined": askWhy,
	"no_machine":  "Run tidelock machine list to list the machines.",
}

// Reword returns err, for which a person gets other words, because the command knows more.
func Reword(err error, what, step string) error { return &reworded{err, what, step} }

// reworded is the result of Reword.
type reworded struct {
	error
	what, step string
}

func (r *reworded) Unwrap() error { return r.error }
