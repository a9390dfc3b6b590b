package scripting

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/lint"
)

const (
	// vettedLanguage is the first version of the language in which a bundle.Mistake is an error.
	vettedLanguage = 13
	// maxMistakes is the number of errors that Vet lists, so that they fit in a core.Failure.
	maxMistakes = 4
)

// Vet returns the errors of CheckIn that have a name, or nil. These are the lines that give wrong
// data, in a script that loads. A node refuses to push such a script, and to create a machine or a
// cluster with it. New and Apply do not, because a later release may find more of them. The error
// wraps a *ScriptError, and ends with the comment that exempts a line.
func Vet(src Source, language uint32) (err error) {
	defer func() { // the script of a client must not stop a node
		if cause := recover(); cause != nil {
			err = &ScriptError{File: src.Name, Message: fmt.Sprint("the checker has failed: ", cause)}
		}
	}()
	isBuiltIn := func(b builtIn) bool {
		return src.Name == b.name+".lua" && bytes.Equal(src.Text, b.newest().Text)
	}
	if language < vettedLanguage || slices.ContainsFunc(builtIns(), isBuiltIn) {
		return nil
	}
	var mistakes []*ScriptError
	for _, f := range CheckIn(src, language) {
		if !f.Warning && f.Name() != "" && len(mistakes) < maxMistakes {
			mistakes = append(mistakes, f.ScriptError)
		}
	}
	if mistakes == nil {
		return nil
	}
	return fmt.Errorf("%w\n%s", bundle.Join(mistakes), Exemption(bundle.NameOf(mistakes[0])))
}

// Exemption returns the sentence that says how to exempt a line from the error with a name.
func Exemption(name string) string {
	return "if a line is right, end it with the comment -- tidelock: ignore " + name +
		"; the line -- tidelock: ignore-file exempts a whole file, such as a library"
}

// Notes returns the lines of a script that are right, but have had another meaning in an earlier
// version of the language. Each is a warning that CheckIn leaves out. A script that does not load
// in the given version has none.
func Notes(src Source, language uint32) (notes []Finding) {
	_, s, err := loadLocal(src, language, 1)
	if err != nil {
		return nil
	}
	ignores := bundle.IgnoresOf(src.Name, src.Text)
	for _, note := range lint.Notes(lint.Subject{Script: s, Text: src.Text}, src.Name) {
		if !ignores.Silences(note) {
			notes = append(notes, Finding{note, true})
		}
	}
	return notes
}
