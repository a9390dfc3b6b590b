package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/lint"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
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
func Vet(src Source, language uint32) error {
	if language < vettedLanguage {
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
// has none.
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

// admitScript refuses a push or an upgrade, their plans, and the builds for a push, if Vet refuses
// the script. It admits a rollback and @install, which also copies an installed script.
func admitScript(running *installed.Script, command []byte) (f *core.Failure) {
	name, a, ok := requests.OpenReserved(command)
	if !ok {
		return nil
	}
	src, language := Source{Name: running.Name + ".lua", Text: running.Text}, uint32(0)
	switch {
	case name == names.Push && !requests.BringsEarlier(name, *a):
		src, language = requests.ReadTarget(a)
	case name == names.Prepare:
		src, _, language = a.File(), a.Hash(), requests.ReadPreparedLanguage(a)
	case name == names.Upgrade:
		language, _ = requests.Planned(name, a.Whole())
	default:
		return nil
	}
	if !a.IsValid() || len(src.Text) == 0 || name == names.Upgrade && language <= running.Language {
		return nil
	}
	defer func() { // the text of a client must not stop the leader
		if cause := recover(); cause != nil {
			f = script.Failed(Refused, fmt.Sprint("the checker has failed on the script: ", cause)).Failure
		}
	}()
	if err := Vet(src, max(language, running.Language)); err != nil {
		return script.Failed(Refused, err.Error()).Failure
	}
	return nil
}
