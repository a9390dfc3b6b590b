package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// LanguageOf returns the newest version of the language that all nodes of a group know.
func LanguageOf(g core.GroupStatus) uint32 {
	if g.Placed { // nodes of earlier versions report no feature level
		return languageAt(max(g.FeatureLevel, core.FeatureLevel2))
	}
	return OldestLanguage
}

// languageAt returns the newest version of the language that a feature level allows.
func languageAt(level core.FeatureLevel) uint32 {
	switch {
	case level >= core.LevelLanguage12:
		return 12
	case level >= core.LevelLanguage11:
		return 11
	case level >= core.LevelLanguage10:
		return 10
	case level >= core.LevelLanguage9:
		return 9
	case level >= core.LevelLanguage8:
		return 8
	case level >= core.LevelLanguage7:
		return 7
	case level == core.FeatureLevel2:
		return 6
	}
	return OldestLanguage
}

// upgrade executes @upgrade.
func (m *Machine) upgrade(e *core.Entry, a *arguments) (core.Result, error) {
	language := a.whole()
	from := a.hash()
	running := m.installed.Load()
	failure := a.end()
	switch {
	case failure != nil:
		return core.Result{Failure: failure}, nil
	case !installed.KnowsLanguage(language):
		return core.Result{}, installed.LanguageError(language)
	}
	if failure = running.CheckRunning(from); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	next, s, failure := running.LoadUpgraded(language)
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	return m.replaceScript(e, next, s, running.History(), nil)
}

// Needs returns the version of the language that all replicas must have to apply a command, or zero
// for a command that installs no script.
func Needs(command []byte) (language uint32) {
	name, a, ok := reserved(command)
	switch {
	case ok && (name == installCommand || name == pushCommand):
		_, language = a.source()
	case ok && name == upgradeCommand:
		language = a.whole()
	case ok && name == prepareCommand:
		_, _, language = a.file(), a.hash(), readPreparedLanguage(a)
	}
	if ok && !a.IsValid() {
		return 0 // it will be refused
	}
	if _, isEarlier := earlierLanguage(language &^ planMark); isEarlier && name == pushCommand {
		return earlierNeeds
	}
	language, _ = planned(name, language)
	return language
}

// Admit returns why a leader must not propose a command, or nil. Nodes stop at a command that needs
// a version of the language or a library which they do not have. If the running script has
// TypesDirective, Admit also checks the types of the arguments. It refuses a request that was
// matched by other routes than those of that script. It may be called from any goroutine.
func (m *Machine) Admit(data []byte) *core.Failure {
	if language := Needs(data); language != 0 && !installed.KnowsLanguage(language) {
		return script.Failed(Refused, installed.LanguageError(language).Error()).Failure
	}
	if f := admitLibraries(m.installed.Load(), data); f != nil {
		return f
	}
	if f := admitRoute(m.installed.Load(), data); f != nil {
		return f
	}
	return m.installed.Load().CheckCommand(data)
}

// AdmitAt returns why a command needs a higher feature level than the group has, or nil. A leader
// calls it after Admit.
func (m *Machine) AdmitAt(level core.FeatureLevel, data []byte) *core.Failure {
	if languageAt(level) == NewestLanguage {
		return nil
	}
	if language := Needs(data); language > languageAt(level) {
		return script.Failed(Refused, fmt.Sprintf("a script in version %d of the language stops nodes "+
			"of earlier versions, which the cluster can have until raft-client cluster upgrade has run",
			language)).Failure
	}
	return nil
}

// AdmitBesideEarlier is AdmitAt for core.FeatureLevel1.
func (m *Machine) AdmitBesideEarlier(data []byte) *core.Failure {
	return m.AdmitAt(core.FeatureLevel1, data)
}
