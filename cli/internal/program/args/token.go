package args

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
)

// TokenError is the refusal of a misplaced token. It is an exit.ErrUsage, and has no part of the
// value.
type TokenError struct {
	Setting  string // with its source: --user, RAFT_USER
	NextStep string // empty: remove the token
}

// Error names the setting and the next step.
func (e *TokenError) Error() string {
	return e.Setting + " is not kept secret, so it must not contain a token; " +
		cmp.Or(e.NextStep, "remove the token from it")
}

// Unwrap returns exit.ErrUsage.
func (e *TokenError) Unwrap() error { return exit.ErrUsage }

// Check returns a *TokenError if text contains a token or a JWT, unless f is from Data. Settings
// appear in logs and reports, and host names cross the network in clear. f is nil for a setting
// that has no flag.
func Check(f cli.Flag, setting, text string) error {
	if IsData(f) || access.FindTokens(text) == nil {
		return nil
	}
	return &TokenError{Setting: setting}
}

// checkArguments is Check for the arguments of the command, unless it is from DataArguments.
func (s *sorter) checkArguments() error {
	if s.command.Args {
		return nil
	}
	return Check(nil, "an argument", strings.Join(s.rest, " "))
}

// CheckVariable is Check for the environment variable of a flag that Read has not seen.
func CheckVariable(f cli.Flag, lookup func(string) (string, bool)) error {
	variable, text, _ := variableOf(f, lookup)
	return Check(f, variable, text)
}

// WithNextStep sets the next step of an error that Check has returned, and returns the error.
func WithNextStep(err error, step string) error {
	if e, ok := err.(*TokenError); ok {
		e.NextStep = step
	}
	return err
}

// placeOfToken returns the step that gives the command a token, or "" if it takes none.
func (s *sorter) placeOfToken() string {
	switch {
	case find(s.command.Flags, "token-stdin") != nil:
		return "give the token with --token-stdin"
	case slices.ContainsFunc(s.command.Flags, readsToken):
		return "move the token to RAFT_TOKEN, or to a file that --token-file names"
	}
	return ""
}

// readsToken tells the flag --token-file of a client from that of init, which writes the file.
func readsToken(f cli.Flag) bool {
	doc, ok := f.(cli.DocGenerationFlag)
	return ok && slices.Contains(doc.GetEnvVars(), "RAFT_TOKEN_FILE")
}
