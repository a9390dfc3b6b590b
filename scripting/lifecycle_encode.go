package scripting

import (
	"crypto/sha256"

	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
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

// EncodeInstall makes the command that installs the first script of a group. It succeeds without
// effect if this very script runs already.
func EncodeInstall(src Source) ([]byte, error) {
	return EncodeInstallIn(src, OldestLanguage)
}

// EncodeInstallIn is EncodeInstall for a script that is to run in this version of the language. All
// nodes have to know it. If the script needs one, the command has a new Seed.
func EncodeInstallIn(src Source, language uint32) ([]byte, error) {
	return encodeInstalling(names.Install, BuiltInFor(src, language), language)
}

// EncodePush makes the command that lets a script take over from the one with this hash. It keeps
// the language version of the running script. It has no Seed, which the first script that draws
// random numbers needs; see EncodePushIn.
func EncodePush(src Source, from [sha256.Size]byte) ([]byte, error) {
	return EncodePushIn(src, from, OldestLanguage)
}

// EncodePushIn is EncodePush for a script that is to run in this version of the language at least.
// All nodes have to know it. If the script needs one, the command has a new Seed.
func EncodePushIn(src Source, from [sha256.Size]byte, language uint32) ([]byte, error) {
	return encodeInstalling(names.Push, src, language, from[:])
}

// EncodeRollback makes the command that returns from the script with this hash to the one before.
func EncodeRollback(from [sha256.Size]byte) ([]byte, error) {
	return EncodeCall(names.Rollback, from[:])
}

// EncodeUpgrade makes the command that moves the script with this hash to a newer version of the
// language, with the same text. All nodes have to know the version. A rollback returns from it.
// From version 13 on, the command has a new Seed.
func EncodeUpgrade(from [sha256.Size]byte, language uint32) ([]byte, error) {
	if upgradeHasSeed(language) {
		return EncodeCall(names.Upgrade, language, from[:], newSeed())
	}
	return EncodeCall(names.Upgrade, language, from[:])
}

// EncodeScript makes the query that answers deploy.Running.
func EncodeScript() ([]byte, error) { return EncodeCall(names.Script) }

// The limits of the history that rollbacks can return to.
const (
	MaxPast      = installed.MaxPast      // 8 scripts
	MaxPastBytes = installed.MaxPastBytes // 1 MiB of their texts
)

// EncodePlan is Change.Plan for a push.
func EncodePlan(src Source, language uint32) ([]byte, error) {
	return EncodePushIn(src, [sha256.Size]byte{}, requests.PlanMark+language)
}

// EncodeUpgradePlan is EncodePlan for the command of EncodeUpgrade.
func EncodeUpgradePlan(language uint32) ([]byte, error) {
	return EncodeUpgrade([sha256.Size]byte{}, requests.PlanMark+language)
}

// EncodeTrial is Change.Trial for a push or, with a zero Source, for a rollback.
func EncodeTrial(src Source, language uint32, cursor string) ([]byte, error) {
	return EncodeCall(requests.TrialQuery, src.Name, string(src.Text), language, cursor)
}

// EncodePrepare makes the command that begins to build the orders and indexes that a new version of
// the script with this hash adds. A zero Source stands for the version that a rollback returns to.
// The script has to run in version 7 of the language or later. The result is that of
// EncodeProgress. The next push, rollback or command of EncodePrepare or EncodeCancel ends the
// builds.
func EncodePrepare(src Source, from [sha256.Size]byte) ([]byte, error) {
	command, err := EncodeCall(names.Prepare, src.Name, string(src.Text), from[:])
	return withLibraries(command, src, NewestLanguage), err
}

// EncodePrepareIn is EncodePrepare for the script of EncodePushIn, which may need a later version
// of the language than the running one has.
func EncodePrepareIn(src Source, from [sha256.Size]byte, language uint32) ([]byte, error) {
	if language < requests.PrepareLanguage {
		return EncodePrepare(src, from)
	}
	command, err := EncodeCall(names.Prepare, src.Name, string(src.Text), from[:], language)
	return withLibraries(command, src, language), err
}

// EncodeCancel makes the command that drops the builds. Its result is a map with their number
// as builds.
func EncodeCancel() ([]byte, error) { return EncodeCall(requests.CancelCommand) }

// EncodeProgress makes the query that answers deploy.Progress.
func EncodeProgress() ([]byte, error) { return EncodeCall(requests.ProgressQuery) }

// Earlier is a version of a script that a rollback can return to. Its fields are:
//
//	Source                          embedded
//	Language  uint32                the version that it runs in
//	Libraries []core.LibraryStatus  those that are not built in
//
// Its method Mark returns the argument language by which a call is about a rollback to it.
type Earlier = requests.Earlier

// EncodeKeptSource makes the query for the source of the running script or of one in its history.
// It returns a map with source.
func EncodeKeptSource(hash [sha256.Size]byte) ([]byte, error) {
	return EncodeCall(names.Script, hash[:])
}
