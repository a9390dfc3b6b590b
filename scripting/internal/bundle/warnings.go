package bundle

import (
	"bytes"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
)

var ignore = quote.Pattern(
	`--+ *tidelock: *ignore(-file)?(?: +([a-z0-9-]+(?: *, *[a-z0-9-]+)*)|\s*$|\s+[^a-z0-9\s])`)

// Warn returns a warning. Its message ends with its name in brackets.
func Warn(name, file string, line int, message string) *ScriptError {
	return &ScriptError{file, line, message + " [" + name + "]", name, false}
}

// NameOf returns the name of a warning, or an empty string for an error.
func NameOf(e *ScriptError) string { return e.name }

// Ignores has the comments "-- tidelock: ignore NAME" of a script. One silences the warning in its
// line or, if it is in a line of comments, in the next line of code. With ignore-file it silences
// it in the whole file, and without a name all warnings there.
type Ignores struct {
	main    string
	modules map[string]bool
	set     map[ScriptError]bool // without Message; File is empty for the main file
	files   map[ScriptError]bool // likewise, and without Line; an empty name stands for all
}

// IgnoresOf reads the comments of a script whose main file has a name.
func IgnoresOf(file string, text []byte) Ignores {
	g := Ignores{file, map[string]bool{}, map[ScriptError]bool{}, map[ScriptError]bool{}}
	files, _ := Unbundle(text)
	for i, f := range files {
		name := ""
		if i > 0 {
			name = f.Module + ".lua"
			g.modules[name] = true
		}
		g.read(name, f.Text)
	}
	return g
}

// read adds the comments of a file.
func (g Ignores) read(file string, text []byte) {
	var open []string
	for n, line := range bytes.Split(text, []byte("\n")) {
		if found := ignore().FindSubmatch(line); found != nil {
			names := strings.Fields(strings.ReplaceAll(string(found[2]), ",", " "))
			open = append(open, names...)
			if isOfFile := len(found[1]) > 0; isOfFile {
				g.addFile(file, names)
			}
		}
		if bytes.HasPrefix(bytes.TrimSpace(line), []byte("--")) {
			continue
		}
		for _, warning := range open {
			g.set[ScriptError{File: file, Line: n + 1, name: warning}] = true
		}
		open = nil
	}
}

func (g Ignores) addFile(file string, names []string) {
	if len(names) == 0 {
		g.files[ScriptError{File: file}] = true
	}
	for _, warning := range names {
		g.files[ScriptError{File: file, name: warning}] = true
	}
}

// Silences reports whether a comment silences a warning.
func (g Ignores) Silences(w *ScriptError) bool {
	key := ScriptError{Line: w.Line, name: w.name}
	if g.modules[w.File] {
		key.File = w.File
	}
	return g.set[key] || g.files[ScriptError{File: key.File, name: w.name}] ||
		g.files[ScriptError{File: key.File}]
}

// Unknown returns a warning for each name in a comment that no warning has.
func (g Ignores) Unknown() (warnings []*ScriptError) {
	for key := range g.set {
		if key.File == "" {
			key.File = g.main
		}
		if _, ok := Severities[key.name]; !ok {
			warnings = append(warnings, Warn("unknown-ignore", key.File, key.Line, "no warning is named "+
				key.name+", so the comment silences nothing; use the name in brackets"))
		}
	}
	return warnings
}
