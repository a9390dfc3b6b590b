package scripting

import (
	"bytes"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Change is a push or a rollback. Its methods make the requests, whose answers package deploy has.
// Its fields are:
//
//	Source                           the next script; zero: the previous one, for a rollback
//	Language   uint32                the version in which it is to run
//	Replaces   [32]byte              the hash of the running script; only commands need it
//	Assume     string                of a push: the data has had the new list up to this migration
//	IsUpgrade  bool                  the next script has the running text; only commands need it
//	IsRollback bool
//	Libraries  []core.LibraryStatus  of a rollback: those of the script that are not built in
//	Discard    []string              what a rollback may lose, as in discards, or DiscardAll
//
// Assume and a rollback with a Source need core.LevelLanguage13.
type Change requests.Change

// DiscardAll in Change.Discard lets a rollback lose anything. It is for throwaway machines.
const DiscardAll = requests.DiscardAll

// Command makes the command that replaces the script. It answers deploy.Installed.
func (c Change) Command() ([]byte, error) {
	switch {
	case c.IsUpgrade:
		return EncodeUpgrade(c.Replaces, c.Language)
	case c.Text == nil:
		return EncodeRollback(c.Replaces)
	case c.options() == nil:
		return EncodePushIn(c.Source, c.Replaces, c.Language)
	}
	return c.command(names.Push, c.Name, c.Text, c.mark(), c.Replaces[:], newSeed())
}

// Plan makes the command that tries the change on the real state, and changes nothing. It answers
// deploy.Report. It needs a Source, and version 7 of the language.
func (c Change) Plan() ([]byte, error) {
	if c.IsUpgrade {
		return EncodeUpgradePlan(c.Language)
	} else if c.options() == nil {
		return EncodePlan(c.Source, c.Language)
	}
	return c.command(names.Push, c.Name, c.Text, requests.PlanMark+c.mark(), c.Replaces[:],
		make([]byte, requests.SeedBytes))
}

// Prepare makes the command that begins to build the orders and indexes that the next script adds.
// It answers deploy.Progress. The next push, rollback, Prepare or EncodeCancel ends the builds.
func (c Change) Prepare() ([]byte, error) {
	if c.Text == nil || !c.IsRollback {
		return EncodePrepareIn(c.Source, c.Replaces, c.Language)
	}
	command, err := EncodeCall(names.Prepare, c.Name, c.Text, c.Replaces[:], c.mark())
	return names.WithLibraries(command, c.Libraries), err
}

// Trial makes the query for a page of the trial. The first cursor is empty. It answers
// deploy.Trial, or fails as the command would for the lists of migrations or for a row.
func (c Change) Trial(cursor string) ([]byte, error) {
	return c.call(requests.TrialQuery, c.Name, c.Text, c.mark(), cursor)
}

// Invariant makes the query that runs the change and the invariant on a copy of the state. It
// answers deploy.Verdict.
func (c Change) Invariant() ([]byte, error) {
	return c.call(names.Invariant, c.Name, c.Text, c.mark())
}

// Warnings makes the query that answers deploy.Warnings.
func (c Change) Warnings() ([]byte, error) {
	return EncodeCall(names.Losses, c.Name, c.Text, c.mark())
}

// mark returns the argument language.
func (c Change) mark() uint32 {
	if c.IsRollback && c.Text != nil {
		return Earlier{Language: c.Language}.Mark()
	}
	return c.Language
}

// options returns the last argument, if the change has one; see requests.ReadChange.
func (c Change) options() []any {
	switch {
	case c.IsRollback && c.Text != nil:
		discard := []any{}
		for _, name := range c.Discard {
			discard = append(discard, name)
		}
		return []any{discard}
	case c.Assume != "":
		return []any{c.Assume}
	}
	return nil
}

func (c Change) call(name string, args ...any) ([]byte, error) {
	return EncodeCall(name, slices.Concat(args, c.options())...)
}

func (c Change) command(name string, args ...any) ([]byte, error) {
	command, err := c.call(name, args...)
	if err != nil {
		return nil, err
	} else if c.IsRollback {
		return names.WithLibraries(command, c.Libraries), nil
	}
	return withLibraries(command, c.Source, c.Language), nil
}

// DecodeAnswer reads the result of a reserved call into a struct of package deploy.
func DecodeAnswer(result []byte, into any) error {
	d := msgpack.NewDecoder(bytes.NewReader(result))
	d.SetCustomStructTag("json")
	return d.Decode(into)
}
