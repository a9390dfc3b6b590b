package bundle

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// WarningNames has the name of each warning about a script. A name never changes its meaning, since
// comments and programs refer to it. Its message says what is wrong, and what to change.
var WarningNames = []string{
	"caught-error", "day-or-weekday", "decimal-compared", "dropped-nulls", "empty-index",
	"entry-as-key", "hidden-rows", "ignored-annotation", "ignored-argument", "kept-delivery",
	"key-type", "late-declaration", "logged-cookie", "lost-change", "lost-cursor",
	"misplaced-option", "missing-field", "moved-webhook", "new-argument", "nil-bound",
	"nil-prefix", "not-a-table", "not-in-query", "not-utf8", "old-zones", "open-route",
	"optional-bound", "partial-index", "public-random", "repeated-key", "repeated-migrate",
	"repeated-rollback", "retried-draw", "same-name", "series-ends", "shared-ids", "shared-webhook",
	"string-field", "true-null", "unapplied-default", "unchecked-types", "undeclared-field",
	"undeclared-value", "undefined-name", "unknown-ignore", "unknown-option", "unused-collection",
	"unused-nulls", "unwritten-field", "wait-returns", "zone-at-load",
}

var ignore = quote.Pattern(`--+ *tidelock: *ignore +([a-z0-9-]+(?: *, *[a-z0-9-]+)*)`)

// Warn returns a warning. Its message ends with its name in brackets.
func Warn(name, file string, line int, message string) *ScriptError {
	return &ScriptError{file, line, message + " [" + name + "]", name}
}

// NameOf returns the name of a warning, or an empty string for an error.
func NameOf(e *ScriptError) string { return e.name }

// Ignores has the comments "-- tidelock: ignore NAME" of a script. One silences the warning in its
// line or, if it is in a line of comments, in the next line of code.
type Ignores struct {
	main    string
	modules map[string]bool
	set     map[ScriptError]bool // without Message; File is empty for the main file
}

// IgnoresOf reads the comments of a script whose main file has a name.
func IgnoresOf(file string, text []byte) Ignores {
	g := Ignores{main: file, modules: map[string]bool{}, set: map[ScriptError]bool{}}
	files, _ := Unbundle(text)
	for i, f := range files {
		name := ""
		if i > 0 {
			name = f.Module + ".lua"
			g.modules[name] = true
		}
		var open []string
		for n, line := range bytes.Split(f.Text, []byte("\n")) {
			if found := ignore().FindSubmatch(line); found != nil {
				open = append(open, strings.Fields(strings.ReplaceAll(string(found[1]), ",", " "))...)
			}
			if bytes.HasPrefix(bytes.TrimSpace(line), []byte("--")) {
				continue
			}
			for _, warning := range open {
				g.set[ScriptError{File: name, Line: n + 1, name: warning}] = true
			}
			open = nil
		}
	}
	return g
}

// Silences reports whether a comment silences a warning.
func (g Ignores) Silences(w *ScriptError) bool {
	key := ScriptError{Line: w.Line, name: w.name}
	if g.modules[w.File] {
		key.File = w.File
	}
	return g.set[key]
}

// Unknown returns a warning for each name in a comment that no warning has.
func (g Ignores) Unknown() (warnings []*ScriptError) {
	for key := range g.set {
		if key.File == "" {
			key.File = g.main
		}
		if !slices.Contains(WarningNames, key.name) {
			warnings = append(warnings, Warn("unknown-ignore", key.File, key.Line, "no warning is named "+
				key.name+", so the comment silences nothing; use the name in brackets"))
		}
	}
	return warnings
}
