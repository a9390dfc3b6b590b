package luatest

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// preparePush does what tidelock script push does before its entry, and returns that command.
// fire applies an entry that fires timers and takes a step of a conversion.
func (w *world) preparePush(src scripting.Source, fire func() error) ([]byte, error) {
	running, _ := w.machine.Running()
	c := scripting.Change{
		Source: src, Language: cmp.Or(w.file.language, scripting.NewestLanguage), Replaces: running.Hash,
	}
	c.Name = path.Base(src.Name)                         // its length is limited
	for w.machine.IsFreeing() && w.machine.IsWorking() { // or these rows would be tried too
		if err := fire(); err != nil {
			return nil, err
		}
	}
	for cursor, more := "", true; more; {
		var page deploy.Trial
		query, err := c.Trial(cursor)
		if err == nil {
			err = decodeAnswer(w.machine.Query(query), &page)
		}
		waits := len(page.Waits) > 0 && w.machine.IsWorking()
		if waits {
			err = fire()
		}
		if err != nil {
			return nil, err
		}
		cursor, more = page.Next, waits || page.Next != ""
	}
	data, err := c.Command()
	return scripting.WithSeed(data, testSeed()), err
}

func decodeAnswer(r core.Result, into any) error {
	if r.Failure != nil {
		return r.Failure
	}
	return scripting.DecodeAnswer(r.Value, into)
}

// notePush records the migrations that a push has applied, and returns them.
func (w *world) notePush(r core.Result) ([]deploy.Migration, error) {
	var answer deploy.Installed
	if err := decodeAnswer(r, &answer); err != nil {
		return nil, err
	}
	if w.file.Reach.isIn(w.machine) {
		w.file.Reach.migrated(answer.Migrations)
	}
	_, s := w.machine.Tap().Running()
	return slices.DeleteFunc(s.DescribeMigrations(), func(m deploy.Migration) bool {
		return !slices.Contains(answer.Migrations, m.Name)
	}), nil
}

// rollbackCommand returns the command that returns to the previous script.
func (w *world) rollbackCommand(discard ...string) ([]byte, error) {
	running, s := w.machine.Tap().Running()
	c := scripting.Change{IsRollback: true, Replaces: running.Hash}
	if len(discard) > 0 && len(running.Previous) > 0 && len(s.Migrations) > 0 {
		to := running.Previous[0]
		c.Source = scripting.Source{Name: running.Name + ".lua", Text: to.Text}
		c.Language, c.Libraries, c.Discard = to.Language, to.Libraries, discard
	}
	data, err := c.Command()
	return scripting.WithSeed(data, testSeed()), err
}

// An upgrade is a push from the earlier version of a File to the tested one, and its rollback.
type upgrade struct {
	wasSound bool // the earlier invariant held before the push
	applied  []deploy.Migration
}

// push pushes the tested script, and returns the entry with its result. For fire, see
// preparePush.
func (u *upgrade) push(w *world, fire func() error) (core.Entry, core.Result, error) {
	w.user = caller{}
	data, err := w.preparePush(w.file.Machine, fire)
	if err != nil {
		return core.Entry{}, core.Result{}, fmt.Errorf("the push is refused: %w", err)
	}
	u.wasSound, w.broken = w.machine.Invariant() == nil, nil
	entry, result, err := w.append(data)
	if err != nil {
		return entry, result, err
	}
	if u.applied, err = w.notePush(result); err != nil {
		return entry, result, fmt.Errorf("the push is refused: %w", err)
	}
	return entry, result, w.count(w.profile)
}

func (u *upgrade) isOneWay() bool {
	return slices.ContainsFunc(u.applied, func(m deploy.Migration) bool { return m.IsOneWay })
}

// rollback returns to the earlier version, and discards what that cannot hold. A script may refuse
// that, and one without migrations does not claim to restore the earlier invariant; these outcomes
// are only counted.
func (u *upgrade) rollback(w *world, tally Tally) (core.Entry, core.Result, error) {
	w.user = caller{}
	data, err := w.rollbackCommand(scripting.DiscardAll)
	if err != nil {
		return core.Entry{}, core.Result{}, err
	}
	entry, result, err := w.append(data)
	switch broken := w.machine.Invariant(); {
	case err != nil:
	case IsCrash(result.Failure):
		err = fmt.Errorf("the rollback had a script error: %w", result.Failure)
	case result.Failure != nil:
		tally["rollback:"+result.Failure.Code]++
	case broken == nil || !u.wasSound:
	case len(u.applied) > 0:
		err = fmt.Errorf("after the rollback, the earlier invariant does not hold: %w", broken)
	default:
		tally["rollback:breaks_invariant"]++
	}
	return entry, result, err
}

// asEarlier returns f for an earlier version of its script.
func (f *File) asEarlier(src scripting.Source) *File {
	earlier := *f
	earlier.Machine, earlier.language = src, f.languageOf(src)
	earlier.earlier, earlier.Profile, earlier.OnFailedTimer, earlier.OnWarning = nil, nil, nil, nil
	return &earlier
}

// lastWithOldFields is the last version of the language in which migrate, convert and rollback are
// fields of the script itself.
const lastWithOldFields = 12

// languageOf returns the version of the language in which an earlier version runs. One with the
// old fields cannot have left lastWithOldFields.
func (f *File) languageOf(src scripting.Source) uint32 {
	if f.language != 0 && f.language <= lastWithOldFields {
		return f.language
	}
	m, err := scripting.New(src, scripting.Config{
		Readers: 1, Language: lastWithOldFields, Seed: testSeed(),
	})
	if err != nil {
		return f.language
	}
	defer m.Close()
	if _, s := m.Tap().Running(); s.HasOldFields() {
		return lastWithOldFields
	}
	return f.language
}
