package requests

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Source is the text of a script and the name of its file.
type Source struct {
	Name string // the file name, for messages
	Text []byte // the file, or its bundle.Bundle with the modules that it requires
}

// A plan is @push or @upgrade with PlanMark added to the version of the language. It replaces the
// script on the real state, reports what happened, and always rolls back. It ignores the hash.
//
// A plan has no name of its own: a log of an earlier release may hold any name, whose result has to
// stay unknown_command, and the machine cannot see the feature level. No such log continues past a
// plan, because to these releases it names an unknown language, at which their replicas stop. Needs
// reports planLanguage or more, so that no leader proposes a plan beside them.
const (
	PlanMark     = 1 << 16
	planLanguage = 7 // the first version of the language that a plan may name
)

// Planned returns the version of the language that an argument of a reserved command names, and
// whether it makes the command a plan.
func Planned(name string, argument uint32) (language uint32, isPlan bool) {
	language = argument - PlanMark
	if name != names.Install && language >= planLanguage && installed.KnowsLanguage(language) {
		return language, true
	}
	return argument, false
}

// A call brings an earlier version of the running script if earlierMark is added to its version of
// the language. It is then about a rollback to that version; see ReadChange. Release 0.9 had two
// other commands, which are only replayed:
//
//	@push(file, text, earlierMark + language, hash, seed)             adds it to the history
//	@push(file, text, earlierMark + PlanMark + language, hash, skips, [text, language, ...])
//	                                                                  plans a rollback to it
//
// These commands have no names of their own; see PlanMark. To earlier releases they name an unknown
// language, which Admit refuses. Needs reports EarlierNeeds for them, whatever language the scripts
// have, so that no leader proposes one beside these releases.
const (
	earlierMark  = 1 << 17
	EarlierNeeds = 12
)

// Earlier is a version of a script that a rollback can return to.
type Earlier struct {
	Source
	Language  uint32               // the version that it runs in
	Libraries []core.LibraryStatus // those that are not built in
}

// Mark returns the argument language by which a call is about a rollback to e.
func (e Earlier) Mark() uint32 { return earlierMark + e.Language }

// EarlierLanguage undoes Earlier.Mark.
func EarlierLanguage(argument uint32) (language uint32, ok bool) {
	return argument - earlierMark, installed.KnowsLanguage(argument - earlierMark)
}

// BringsEarlier reports whether a command is a @push with an earlier version.
func BringsEarlier(name string, a Arguments) bool {
	if name != names.Push {
		return false
	}
	_, language := a.Source()
	_, ok := EarlierLanguage(language &^ PlanMark)
	return ok
}

// ReadTarget reads the script of a @push of any form, and returns the arguments of
// takeover.LoadTarget for it.
func ReadTarget(a *Arguments) (src Source, argument uint32) {
	src, argument = a.Source()
	if _, ok := EarlierLanguage(argument &^ PlanMark); ok {
		return src, argument &^ PlanMark
	}
	argument, _ = Planned(names.Push, argument)
	return src, argument
}

// PrepareLanguage is the first version of the language that @prepare may name, after the file, the
// text and the hash of the running script. Without a text, @prepare is for a rollback.
const PrepareLanguage = 8

// ReadPreparedLanguage reads the version of the language that may end a @prepare, or its
// Earlier.Mark. It returns zero, and leaves the argument, for anything else.
func ReadPreparedLanguage(a *Arguments) uint32 {
	rest := *a
	language := rest.Whole()
	if _, isEarlier := EarlierLanguage(language); isEarlier ||
		language >= PrepareLanguage && installed.KnowsLanguage(language) {
		*a = rest
		return language
	}
	return 0
}
