package sandbox

import "github.com/tidelock-raft/tidelock/scripting/internal/bundle"

// The names in this file are not frozen: all versions of the language share them.

// The bounds of what a script requires. All its files together are a source of at most MaxSource.
const (
	MaxModules    = bundle.MaxModules
	MaxModuleName = bundle.MaxModuleName
)

// File is one of the files that make a program: its Text, and the Module by which require calls it,
// which is empty for the script itself.
type File = bundle.File

// ScriptError is why a script is refused: a Message about a Line of a File. Line zero stands for
// the script as a whole.
type ScriptError = bundle.ScriptError

// Refusals is the error of a script with more than one thing wrong with it.
type Refusals = bundle.Refusals

// Bundle makes one source of a script, which comes first, and the modules that it requires. A
// script without modules is its own source.
func Bundle(files []File) []byte { return bundle.Bundle(files) }

// Unbundle is the inverse of Bundle: the script, and then its modules by ascending name, which
// share the memory of text.
func Unbundle(text []byte) ([]File, error) { return bundle.Unbundle(text) }

// IsModule reports whether a script may require a module of this name.
func IsModule(name string) bool { return bundle.IsModule(name) }

// Problems lists what an error of Compile or Load says; none for nil.
func Problems(err error) []*ScriptError { return bundle.Problems(err) }

// Join combines problems into one error, without duplicates. It returns nil if there are none.
func Join(problems []*ScriptError) error { return bundle.Join(problems) }

// Typed returns a script that was read from a file as Compile takes it, without a #! line and
// without unusual spaces in its code. A script that Compile takes anyway stays as it is.
func Typed(text []byte) []byte { return bundle.Typed(text) }

// Explain returns the error of Compile with the name of a character that Lua does not know, and
// what to write instead. It is not for errors that are replicated.
func Explain(file string, text []byte, err error) error { return bundle.Explain(file, text, err) }

// Foreign lists the strings of a script with bytes that are not UTF-8, the first of each file.
func Foreign(file string, text []byte) []*ScriptError { return bundle.Foreign(file, text) }
