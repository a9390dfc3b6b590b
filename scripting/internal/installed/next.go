package installed

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The codes of failures when a script is replaced. Package scripting explains them.
const (
	Refused   = "refused"
	Version   = "version"
	Outdated  = "outdated"
	NoHistory = "no_history"
)

// CheckRunning returns a failure unless the script with this hash runs.
func (i *Script) CheckRunning(from [sha256.Size]byte) *core.Failure {
	switch {
	case i.program == nil:
		return script.NotInstalled().Failure
	case i.Hash != from:
		return script.Failed(Outdated, fmt.Sprintf("%s runs, not %x", i.Label, from[:6])).Failure
	}
	return nil
}

// CheckHistory returns a failure unless there is a script to return to.
func (i *Script) CheckHistory() *core.Failure {
	if len(i.Previous) == 0 {
		return script.Failed(NoHistory, "nothing is kept from before "+i.Label).Failure
	}
	return nil
}

// LoadNext loads a new version of the script. The version of the language never decreases, because
// clients of release 0.1 always ask for OldestLanguage.
//
// If isUnused reports that the machine has stored nothing, it also takes a script of another name
// or of a lower version, whose IsFirst it sets.
func (i *Script) LoadNext(
	file string, text []byte, language uint32, k *Links, isUnused func() bool,
) (*Script, *script.Script, *core.Failure) {
	if i.program == nil {
		return nil, nil, script.NotInstalled().Failure
	}
	next, s, err := Load(file, text, max(language, i.Language), i.readers, k)
	switch {
	case err != nil:
		return nil, nil, i.refuseNext(err)
	case s.Rules.AnyFirstScript && (next.Name != i.Name || next.Version < i.Version) && isUnused():
		s.IsFirst = true
	case next.Name != i.Name:
		return nil, nil, script.Failed(Refused, fmt.Sprintf(
			"%s: this machine is %s, the one that runs is %s", file, next.Name, i.Name)).Failure
	case next.Version < i.Version, next.Version == i.Version && !i.AllowsSameVersion:
		return nil, nil, script.Failed(Version, fmt.Sprintf(
			"%s: version %d, want one above %d, which runs", file, next.Version, i.Version)).Failure
	}
	return next, s, nil
}

// LoadPrevious loads the script that a rollback returns to. It has loaded before.
func (i *Script) LoadPrevious() (*Script, *script.Script, error) {
	before := &i.Previous[0]
	next, s, err := before.load(i.readers, i.Open)
	if err != nil {
		return nil, nil, fmt.Errorf("load the script of index %d anew: %w", before.Index, err)
	}
	return next, s, nil
}

// LoadEarlier loads a script that a rollback from later may return to. It need not be in a history.
func (i *Script) LoadEarlier(
	text []byte, language uint32, k *Links, later int,
) (*Script, *script.Script, *core.Failure) {
	if i.program == nil {
		return nil, nil, script.NotInstalled().Failure
	}
	earlier, s, err := Load(canonical, text, language, i.readers, k)
	switch {
	case err != nil:
		return nil, nil, script.Failed(Refused, err.Error()).Failure
	case earlier.Name != i.Name || earlier.Version > later:
		return nil, nil, script.Failed(Refused, fmt.Sprintf("%s v%d does not come before %s v%d",
			earlier.Name, earlier.Version, i.Name, later)).Failure
	}
	return earlier, s, nil
}

// WithOldest returns a copy of i whose history ends with one more script, whose Index is zero. It
// fails if that is not of a lower version than all others, or exceeds the limits of the history.
func (i *Script) WithOldest(oldest *Script) (*Script, *core.Failure) {
	past, size := append(slices.Clone(i.Previous), oldest.AsPast()), 0
	for _, e := range past {
		size += len(e.Text)
	}
	switch {
	case oldest.Version >= i.oldestVersion():
		return nil, script.Failed(Outdated, fmt.Sprintf("the history reaches back to version %d already",
			i.oldestVersion())).Failure
	case len(past) > MaxPast || size > MaxPastBytes:
		return nil, script.Failed(NoHistory, fmt.Sprintf("the history has no room for version %d; go "+
			"back to version %d first", oldest.Version, i.oldestVersion())).Failure
	}
	same := &Script{
		Identity: i.Identity, Text: i.Text, Services: i.Services, Routes: i.Routes, Draws: i.Draws,
		Links: i.Links, program: i.program, types: i.types, typed: i.typed, results: i.results,
		rows: i.rows, readers: i.readers, Highest: i.Highest,
	}
	return same.InstallAt(i.Index, past), nil
}

// oldestVersion returns the version at the end of the history, or else the running one.
func (i *Script) oldestVersion() int {
	if n := len(i.Previous); n > 0 {
		return i.Previous[n-1].Version
	}
	return i.Version
}

// KeptText returns the text of the script with this hash, if it runs or is in the history.
func (i *Script) KeptText(hash [sha256.Size]byte) (text []byte, ok bool) {
	for _, e := range append([]Past{i.AsPast()}, i.Previous...) {
		if sha256.Sum256(e.Text) == hash {
			return e.Text, true
		}
	}
	return nil, false
}

// LoadUpgraded loads the same script in a newer version of the language.
func (i *Script) LoadUpgraded(language uint32) (*Script, *script.Script, *core.Failure) {
	if language <= i.Language {
		return nil, nil, script.Failed(Version, fmt.Sprintf(
			"%s runs in version %d of the language, want one above", i.Label, i.Language)).Failure
	}
	next, s, err := Load(canonical, i.Text, language, i.readers, i.Links)
	if err != nil {
		return nil, nil, i.refuseNext(err)
	}
	return next, s, nil
}

// refuseNext returns the failure for a script that is to replace i, and does not load.
func (i *Script) refuseNext(err error) *core.Failure {
	if e, ok := errors.AsType[*language.OldFieldsError](err); ok {
		e.Running, e.HasList = i.Version, lua.RulesOf(i.Language).Migrations
	}
	return script.Failed(Refused, err.Error()).Failure
}

// LoadTarget loads a new version of the script or, without a text, the previous one.
func (i *Script) LoadTarget(
	file string, text []byte, language uint32, k *Links, isUnused func() bool,
) (*Script, *script.Script, *core.Failure) {
	if len(text) > 0 {
		return i.LoadNext(file, text, language, k, isUnused)
	}
	if failure := i.CheckHistory(); failure != nil {
		return nil, nil, failure
	}
	next, s, err := i.LoadPrevious()
	if err != nil {
		return nil, nil, script.Failed(Refused, err.Error()).Failure
	}
	return next, s, nil
}
