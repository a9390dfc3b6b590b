// Package bundle handles the text of scripts for all versions of the language: it joins a script
// and its modules into one source, cleans up typed text, and reports errors by file and line.
//
// It neither parses nor runs Lua. Bundles and the errors of Unbundle are replicated, so they must
// not change.
package bundle

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The bounds of a script.
const (
	MaxSource     = 256 << 10 // bytes of all its files together
	MaxModules    = 256
	MaxModuleName = lua.MaxModuleName
)

// File is one of the files that make a program.
type File struct {
	Module string // its name for require; empty: the main script
	Text   []byte
}

// Magic begins a source that is more than one file:
//
//	-- tidelock bundle 1
//	-- main LENGTH
//	the script, LENGTH bytes, and a line feed
//	-- module NAME LENGTH         as often as there are modules, by ascending name
//	its text, and a line feed
//
// The same files make the same bytes, and nothing else reads as them.
const Magic = "-- tidelock bundle 1\n"

// Bundle makes one source of a script, which comes first, and the modules that it requires. A
// script without modules is its own source.
func Bundle(files []File) []byte {
	if len(files) == 1 && !bytes.HasPrefix(files[0].Text, []byte(Magic)) {
		return files[0].Text
	}
	modules := slices.SortedFunc(slices.Values(files[1:]), func(a, b File) int {
		return strings.Compare(a.Module, b.Module)
	})
	b := fmt.Appendf([]byte(Magic), "-- main %d\n%s\n", len(files[0].Text), files[0].Text)
	for _, m := range modules {
		b = fmt.Appendf(b, "-- module %s %d\n%s\n", m.Module, len(m.Text), m.Text)
	}
	return b
}

// Unbundle is the inverse of Bundle: the script, and then its modules by ascending name, which
// share the memory of text. The error says what is wrong, for people.
func Unbundle(text []byte) ([]File, error) { return UnbundleWith(text, lua.IsModule) }

// UnbundleWith is Unbundle for a version of the language that allows only some names of modules.
func UnbundleWith(text []byte, isModule func(name string) bool) ([]File, error) {
	if !bytes.HasPrefix(text, []byte(Magic)) {
		return []File{{Text: text}}, nil
	}
	var files []File
	for rest := text[len(Magic):]; len(rest) > 0; {
		head, body, _ := bytes.Cut(rest, []byte("\n"))
		words := strings.Split(string(head[:min(len(head), 2*MaxModuleName)]), " ")
		size, err := strconv.Atoi(words[len(words)-1])
		if err != nil || size < 0 || size >= len(body) || len(files) > MaxModules {
			return nil, fmt.Errorf("the bundle is damaged at byte %d", len(text)-len(rest))
		}
		f := File{Text: body[:size]}
		if len(words) == 4 {
			f.Module = words[2]
		}
		if (len(files) == 0) != (f.Module == "") || f.Module != "" && !isModule(f.Module) ||
			len(files) > 1 && f.Module <= files[len(files)-1].Module {
			return nil, fmt.Errorf("the bundle has no business with '%s' at byte %d", f.Module,
				len(text)-len(rest))
		}
		files, rest = append(files, f), body[size+1:]
	}
	if len(files) == 0 || !bytes.Equal(Bundle(files), text) {
		return nil, fmt.Errorf("the bundle is not in its canonical form")
	}
	return files, nil
}

// IsModule reports whether a module may have this name without lua.Rules.DottedModules: names of
// small letters, digits and _, with slashes between them.
func IsModule(name string) bool {
	if len(name) > MaxModuleName {
		return false
	}
	for _, part := range strings.Split(name, "/") {
		if part == "" || strings.Trim(part, "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
			return false
		}
	}
	return true
}
