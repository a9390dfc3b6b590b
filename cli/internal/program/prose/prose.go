// Package prose words an error for a person at a terminal: what has happened, and then the next
// step if one is known. It goes by types and codes. Package exit has the form for programs.
package prose

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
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
	if r, ok := errors.AsType[*refusal](err); ok {
		what = strings.Replace(err.Error(), r.Error(), r.reason, 1)
		return what + "\n  - " + strings.Join(r.steps, "\n  - "), ""
	}
	if r, ok := errors.AsType[*reworded](err); ok {
		return strings.Replace(err.Error(), r.Error(), r.what, 1), r.step
	}
	if f, ok := errors.AsType[*core.Failure](err); ok {
		return describeFailure(err, f, c), failureSteps[f.Code]
	}
	what, step = err.Error(), outcomeSteps[exit.BodyOf(err).Error]
	if unknown, ok := errors.AsType[*client.UnknownOutcome](err); ok {
		what = strings.Replace(what, unknown.Error(), describeUnknown(unknown), 1)
	} else if attempts := attemptsIn(err); attempts != nil {
		var summary string
		wasSent := errors.Is(err, client.ErrNoAnswer)
		summary, step = describeAttempts(attempts.Unwrap()[1:], c.Endpoints, wasSent)
		what = strings.Replace(what, attempts.Error(), summary, 1)
		what = strings.Replace(what, " ("+client.ErrNoAnswer.Error()+")", "", 1)
	} else if refused, ok := errors.AsType[*client.NotLeader](err); ok && refused.Leader != 0 {
		summary := fmt.Sprintf("the node at %s is not the leader", refused.Endpoint)
		what = strings.Replace(what, refused.Error(), summary, 1)
		step = fmt.Sprintf("Node %d is.", refused.Leader)
	}
	return packageName.ReplaceAllString(what, "$1"), step
}

// packageName matches the name of a package, with which the errors of this module begin.
var packageName = regexp.MustCompile(`(^|[:;] |\()(?:(?:api|client|core|directory|engine|link|` +
	`moment|plugins|raft|scripting|secure|server|session|vfs|wire): )+`)

// describeFailure ends with the code, by which programs and the manual know the failure.
func describeFailure(err error, f *core.Failure, c Context) string {
	message := exit.BodyOf(err).Message
	if !c.IsOfScript {
		message = packageName.ReplaceAllString(message, "$1")
	}
	if message == "" {
		message = "the request was refused"
	}
	return fmt.Sprintf("%s (%s)", strings.Replace(err.Error(), f.Error(), message, 1), f.Code)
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

// Refusal returns a *core.Failure whose message is a reason and the steps that a user can take. A
// person gets each step on a line of its own.
func Refusal(code, reason string, steps ...string) error {
	message := reason + "; " + strings.Join(steps, "; ")
	return &refusal{&core.Failure{Code: code, Message: message}, reason, steps}
}

// refusal is the result of Refusal.
type refusal struct {
	error
	reason string
	steps  []string
}

func (r *refusal) Unwrap() error { return r.error }

// Reword returns err, for which a person gets other words, because the command knows more.
func Reword(err error, what, step string) error { return &reworded{err, what, step} }

// reworded is the result of Reword.
type reworded struct {
	error
	what, step string
}

func (r *reworded) Unwrap() error { return r.error }
