package scripting

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The reserved calls that install, replace and describe scripts.
const (
	installCommand  = names.Install
	pushCommand     = names.Push
	rollbackCommand = names.Rollback
	upgradeCommand  = names.Upgrade
	scriptQuery     = names.Script
	rehearseQuery   = names.Rehearse
)

// The codes of failures of these calls, and NoScript of all others while there is none.
const (
	NoScript  = script.NoScript     // nothing is installed yet
	Installed = "installed"         // another script is installed already
	Refused   = installed.Refused   // the script cannot be run, or not on this state
	Version   = installed.Version   // the version is not higher than the one that runs
	Outdated  = installed.Outdated  // another script runs than the one that was to be replaced
	NoHistory = installed.NoHistory // there is nothing to return to
)

// maxFile bounds the name of a script's file, in bytes.
const maxFile = 256

// ErrLanguage is returned by Apply and Restore for a script that needs another version of the
// language than this program has. Going on would make replicas differ: install the program that the
// others run.
var ErrLanguage = installed.ErrLanguage

// EncodeInstall makes the command that installs the first script of a group. It succeeds without
// effect if this very script runs already.
func EncodeInstall(src Source) ([]byte, error) {
	return EncodeInstallIn(src, OldestLanguage)
}

// EncodeInstallIn is EncodeInstall for a script that is to run in this version of the language. All
// nodes have to know it. If the script uses state.random, the command has a new Seed.
func EncodeInstallIn(src Source, language uint32) ([]byte, error) {
	return encodeInstalling(installCommand, src, language)
}

// EncodePush makes the command that lets a script take over from the one with this hash. It keeps
// the language version of the running script.
func EncodePush(src Source, from [sha256.Size]byte) ([]byte, error) {
	return EncodePushIn(src, from, OldestLanguage)
}

// EncodePushIn is EncodePush for a script that is to run in this version of the language at least.
// All nodes have to know it. If the script uses state.random, the command has a new Seed.
func EncodePushIn(src Source, from [sha256.Size]byte, language uint32) ([]byte, error) {
	return encodeInstalling(pushCommand, src, language, from[:])
}

// EncodeRollback makes the command that returns from the script with this hash to the one before.
func EncodeRollback(from [sha256.Size]byte) ([]byte, error) {
	return EncodeCall(rollbackCommand, from[:])
}

// EncodeRollbackSkipping is EncodeRollback without a call of the function rollback. The script has
// to run in version 7 of the language or later.
func EncodeRollbackSkipping(from [sha256.Size]byte) ([]byte, error) {
	return EncodeCall(rollbackCommand, from[:], true)
}

// EncodeUpgrade makes the command that moves the script with this hash to a newer version of the
// language, with the same text. All nodes have to know the version. A rollback returns from it.
func EncodeUpgrade(from [sha256.Size]byte, language uint32) ([]byte, error) {
	return EncodeCall(upgradeCommand, language, from[:])
}

// EncodeScript makes the query that describes the script which runs: a map of name, version, hash
// (in hexadecimal), index, language, source, and history, an array of maps of version, hash, index
// and language, the one that a rollback returns to first. It also has those arrays of
// EncodeProgress that are not empty. A script with libraries that are not built in has them as
// libraries, an array of maps of name, version and hash.
func EncodeScript() ([]byte, error) { return EncodeCall(scriptQuery) }

// EncodeRehearse makes the query that tries a push on a copy of state and timers, with ctx as of
// the last entry applied. It returns a map of name, version, hash, from (the version that runs),
// replaces (its hash), steps, memory, and of the maps before, after and hidden: how many items the
// collections have, by name; hidden ones are kept, out of reach of the new script. The command of
// EncodePlan needs no copy.
func EncodeRehearse(src Source) ([]byte, error) {
	return EncodeRehearseIn(src, OldestLanguage)
}

// EncodeRehearseIn is EncodeRehearse for another version of the language.
func EncodeRehearseIn(src Source, language uint32) ([]byte, error) {
	return EncodeCall(rehearseQuery, src.Name, src.Text, language)
}

// install executes @install.
func (m *Machine) install(e *core.Entry, a *arguments) (core.Result, error) {
	src, language := a.source()
	seed := readSeed(a, language)
	running := m.installed.Load()
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}, nil
	case !installed.KnowsLanguage(language):
		return core.Result{}, installed.LanguageError(language)
	case running.Exists() && running.Hash == sha256.Sum256(src.Text):
		return reply(running.Summary()), nil
	case running.Exists():
		return script.Failed(Installed,
			fmt.Sprintf("%s runs already; push a new version of it", running.Label)), nil
	}
	next, s, err := installed.Load(src.Name, src.Text, language, m.config.Readers, a.Links())
	if err != nil {
		return script.Failed(Refused, err.Error()), nil
	}
	return m.replaceScript(e, next, s, nil, seed)
}

// push executes @push.
func (m *Machine) push(e *core.Entry, a *arguments) (core.Result, error) {
	src, language := a.source()
	from := a.hash()
	seed := readSeed(a, language)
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
	next, s, failure := running.LoadNext(src.Name, src.Text, language, a.Links(), m.isUnused)
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	if s.IsFirst { // there is nothing to roll back to
		return m.replaceScript(e, next, s, nil, seed)
	}
	return m.replaceScript(e, next, s, running.History(), seed)
}

// rollback executes @rollback: the function rollback of the running script may undo its migration,
// and the version before replaces it.
func (m *Machine) rollback(e *core.Entry, a *arguments) (core.Result, error) {
	from := a.hash()
	skips := m.writer.Rules.Additions && a.Left() > 0 && a.next(value.Bool).Bool
	running := m.installed.Load()
	failure := a.end()
	if failure == nil {
		failure = running.CheckRunning(from)
	}
	if failure == nil {
		failure = running.CheckHistory()
	}
	if failure != nil {
		return core.Result{Failure: failure}, nil
	}
	next, s, err := running.LoadPrevious()
	if err != nil {
		return core.Result{}, err
	}
	isLeft := false
	if callsRollback(m.writer, s) && !skips {
		if r := m.callRollback(e, m.writer, s.Version); r.Failure != nil {
			m.space.Rollback(0)
			m.effects.Rollback(0)
			return r, m.reloadBroken(e.Index)
		}
	} else if isLeft, err = staysMigrated(running, m.space.Live(), s.Version); err != nil {
		return core.Result{}, err
	}
	r, err := m.replaceScript(e, next, s, running.Previous[1:], nil)
	if isLeft && err == nil && r.Failure == nil {
		m.recordMigrated(running.Version)
	}
	return r, err
}

// callsRollback reports whether a rollback from s to earlier calls the function rollback.
func callsRollback(s, earlier *script.Script) bool {
	return s.Has(script.Rollback) && s.Version != earlier.Version
}

// callRollback calls the function rollback of s. The caller commits or rolls back.
func (m *Machine) callRollback(e *core.Entry, s *script.Script, to int) core.Result {
	s.Group = m.group
	bound, restore := m.boundMigration(s)
	defer restore()
	return callWithin(bound, s, e, m.space, m.effects, script.Rollback, to)
}

// AllowSameVersion lets a push replace the script by one of the same version, without migrate. It
// is called before the machine is used. It changes what entries do, so it is only for a throwaway
// cluster, all of whose machines call it.
func (m *Machine) AllowSameVersion() { m.installed.Load().AllowsSameVersion = true }

// reply encodes a result.
func reply(v any) core.Result {
	data, err := value.FromAny(nil, v)
	if err != nil {
		return script.Failed(Error, err.Error())
	}
	return core.Result{Value: data}
}

// script answers the query @script.
func (v *view) script(a *arguments) core.Result {
	if a.Left() == 1 {
		return v.keptSource(a)
	}
	failure := a.end()
	switch {
	case failure != nil:
		return core.Result{Failure: failure}
	case !v.installed.Exists():
		return script.NotInstalled()
	}
	answer := describeLibraries(v.installed.Summary(), v.installed.Links.List())
	answer["language"], answer["source"] = v.installed.Language, v.installed.Text
	past := []any{}
	for _, e := range v.installed.Previous {
		sum := sha256.Sum256(e.Text)
		past = append(past, describeLibraries(map[string]any{
			"version": e.Version, "hash": hex.EncodeToString(sum[:]), "index": uint64(e.Index),
			"language": e.Language,
		}, e.Libraries))
	}
	answer["history"] = past
	addProgress(answer, v.v, shownFailure)
	return reply(answer)
}
