package luatest

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// After returns a File whose Random tests the upgrade from the earlier version in a file:
//
//  1. The earlier version gets half as many calls as requested. They come from the workload beside
//     it, or else from that of f. Its crashes and its invariant do not fail the test.
//  2. The tested script is pushed, which runs migrate and convert. Timers and calls stay pending.
//  3. The workload of f runs, with all checks of Random.
//  4. The script is rolled back.
//
// Errors: ErrNoWorkload, those of Load, and one for a script that f cannot replace.
func (f *File) After(path string) (*File, error) {
	if !f.workload {
		return nil, ErrNoWorkload
	}
	earlier, err := f.loadEarlier(path)
	if err != nil {
		return nil, err
	}
	m, err := earlier.newMachine()
	if err != nil {
		return nil, err
	}
	defer m.Close()
	if m.Name() != f.name || m.Version() >= f.version {
		return nil, fmt.Errorf("%s is version %d of %s, want a version of %s below %d", path,
			m.Version(), m.Name(), f.name, f.version)
	}
	earlier.queries = onlyQueries(m)
	upgrade := *f
	upgrade.earlier = earlier
	return &upgrade, nil
}

// loadEarlier returns an earlier version with its own workload, or else with that of f.
func (f *File) loadEarlier(path string) (*File, error) {
	src, err := read(path)
	if err != nil {
		return nil, fmt.Errorf("load the earlier version: %w", err)
	}
	if _, err := os.Stat(Beside(path)); !errors.Is(err, fs.ErrNotExist) {
		if own, err := LoadIn(Beside(path), f.language); err != nil || own.workload {
			return own, err
		}
	}
	earlier := *f
	earlier.Machine = src
	return &earlier, nil
}

// readFrom reads the field from of the table that the file returned.
func (s *suite) readFrom(v lua.Value) {
	if !v.IsString() || !filepath.IsLocal(v.Text()) {
		s.refuse("from must name a file in the directory of the test or below it, got %s", s.shown(v))
		return
	}
	s.from = filepath.Join(filepath.Dir(s.file.Path), v.Text())
}

// opening returns the statements with which a test begins in the version that Random begins with.
func (f *File) opening() []string {
	if f.earlier == nil {
		return nil
	}
	name := f.earlier.Machine.Name
	if relative, err := filepath.Rel(filepath.Dir(f.Path), name); err == nil {
		name = filepath.ToSlash(relative)
	}
	return []string{fmt.Sprintf("t.start(%q)", name)}
}

// unseeded returns the failure of an upgrade before which no command has succeeded.
func (f *File) unseeded() *Failure {
	name := f.earlier.Machine.Name
	return &Failure{fmt.Sprintf("%s:%d", f.earlier.Path, f.earlier.workloadLine), fmt.Sprintf(
		"no command of the workload succeeded in %s, so it had no rows to migrate; write a workload "+
			"for it in %s", name, Beside(name))}
}

// A change is a step that replaces the script. Its value is the statement of a test.
type change string

const (
	pushes    change = "t.push()"
	rollsBack change = "t.rollback()"
)

// push replaces the earlier version with the tested one. The counts of the trial begin anew.
func (t *trial) push() error {
	w := t.long
	t.done, w.user = append(t.done, step{change: pushes}), caller{}
	data, err := w.preparePush(w.file.Machine, func() error {
		entry, result, err := w.append(scripting.Fire())
		if err != nil {
			return err
		}
		return t.applied(entry, result)
	})
	if err != nil {
		return fmt.Errorf("the push is refused: %w", err)
	}
	t.wasSound = w.machine.Invariant() == nil
	entry, result, err := w.append(data)
	if err != nil {
		return err
	}
	w.file.Reach.note("migrate")
	if result.Failure != nil {
		return fmt.Errorf("the push is refused: %w", result.Failure)
	}
	t.isEarlier, t.seeded, w.broken = false, t.succeeded, nil
	t.tally, t.succeeded, t.refusal = Tally{}, 0, nil
	t.crashedCalls, t.crashedTimers, t.crashedAnswers = 0, 0, 0
	return cmp.Or(t.applied(entry, result), w.count(w.profile))
}

// rollback returns to the earlier version. A script may refuse that, and one without the function
// rollback does not claim to restore the earlier invariant; these outcomes are only counted.
func (t *trial) rollback() error {
	w := t.long
	t.done, w.user = append(t.done, step{change: rollsBack}), caller{}
	running, _ := w.machine.Running()
	data, _ := scripting.EncodeRollback(running.Hash) // a hash can be encoded
	entry, result, err := w.append(data)
	if err != nil {
		return err
	}
	w.file.Reach.note("rollback")
	t.isEarlier = result.Failure == nil
	switch broken := w.machine.Invariant(); {
	case IsCrash(result.Failure):
		return fmt.Errorf("the rollback had a script error: %w", result.Failure)
	case result.Failure != nil:
		t.tally["rollback:"+result.Failure.Code]++
	case broken == nil || !t.wasSound:
	case slices.Contains(w.file.Reach.functions, "rollback"):
		return fmt.Errorf("after the rollback, the earlier invariant does not hold: %w", broken)
	default:
		t.tally["rollback:breaks_invariant"]++
	}
	return t.applied(entry, result)
}
