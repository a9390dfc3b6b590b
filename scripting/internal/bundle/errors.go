package bundle

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ScriptError is why a script is refused: what is wrong at which line, and what to do instead.
type ScriptError struct {
	File    string
	Line    int // zero: the whole script
	Message string

	name      string // of a warning; see Warn
	isInDoubt bool   // see Doubt
}

// Error reads file:line: message.
func (e *ScriptError) Error() string {
	if e.Line == 0 {
		return e.File + ": " + e.Message
	}
	return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Message)
}

// Refusals is the error of a script with more than one thing wrong with it.
type Refusals []*ScriptError

// Error has a line for each.
func (r Refusals) Error() string {
	lines := make([]string, len(r))
	for i, e := range r {
		lines[i] = e.Error()
	}
	return strings.Join(lines, "\n")
}

// Unwrap lists them: errors.As finds the first.
func (r Refusals) Unwrap() []error {
	list := make([]error, len(r))
	for i, e := range r {
		list[i] = e
	}
	return list
}

// Problems lists what an error of compiling or loading says; none for nil.
func Problems(err error) []*ScriptError {
	var one *ScriptError
	var many Refusals
	switch {
	case errors.As(err, &many):
		return many
	case errors.As(err, &one):
		return []*ScriptError{one}
	}
	return nil
}

// Join combines problems into one error, without duplicates. It returns nil if there are none.
func Join(problems []*ScriptError) error {
	seen := map[ScriptError]bool{}
	problems = slices.DeleteFunc(problems, func(e *ScriptError) bool {
		twice := seen[*e]
		seen[*e] = true
		return twice
	})
	switch len(problems) {
	case 0:
		return nil
	case 1:
		return problems[0]
	}
	return Refusals(problems)
}
