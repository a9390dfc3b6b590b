package luatest

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// After returns a File whose Migrate and Random test the upgrade from the version in a file.
// Random then takes these steps:
//
//  1. The earlier version gets half as many calls as requested. They come from the workload beside
//     it, or else from that of f. Its crashes and its invariant do not fail the test.
//  2. The tested script is pushed, which runs its new migrations. Timers and calls stay pending.
//  3. The workload of f runs, with all checks of Random.
//  4. The script is rolled back, unless one of these migrations is one-way.
//
// Errors: those of Load, and one for a script that f cannot replace.
func (f *File) After(path string) (*File, error) {
	earlier, tests, err := f.loadEarlier(path)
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
	after := *f
	after.earlier, after.earlierTests = earlier, tests
	return &after, nil
}

// loadEarlier returns an earlier version with a workload, and with tests. Each is from its own test
// file, or else from that of f.
func (f *File) loadEarlier(path string) (workload, tests *File, _ error) {
	src, err := read(path)
	if err != nil {
		return nil, nil, fmt.Errorf("load the earlier version: %w", err)
	}
	workload = f.asEarlier(src)
	tests = workload
	if _, err := os.Stat(Beside(path)); errors.Is(err, fs.ErrNotExist) {
		return workload, tests, nil
	}
	own, err := LoadIn(Beside(path), workload.language)
	if err != nil {
		return nil, nil, err
	}
	if own.workload {
		workload = own
	}
	if len(own.Tests) > 0 {
		tests = own
	}
	return workload, tests, nil
}

// Migrate tests the upgrade of a File from After on the rows that each test of the earlier version
// leaves, whether it passes or not. It pushes the script, lets the remaining timers fire, and rolls
// back as Random does. The tally has the number of these tests as "ok"; it is empty if none has
// changed the state. The error is a *Failure.
func (f *File) Migrate() (Tally, error) {
	tally, earlier := Tally{}, f.earlierTests
	for _, test := range earlier.Tests {
		err := earlier.play(test, nil, func(r *run, _ error) error {
			if !r.hasChanged || r.machine.Version() >= f.version {
				return nil
			}
			if err := r.upgrade(f, tally); err != nil {
				return &Failure{fmt.Sprintf("%s:%d", earlier.Path, test.Line), fmt.Sprintf(
					"after '%s' on %s, %v", test.Name, earlier.Machine.Name, err)}
			}
			tally["ok"]++
			return nil
		})
		if err != nil {
			return tally, err
		}
	}
	return tally, nil
}

// upgrade is one test of Migrate.
func (r *run) upgrade(to *File, tally Tally) error {
	var u upgrade
	r.world.file, r.profile, r.crashes = to, to.Profile, nil
	to.Reach.Watch(r.machine)
	_, _, err := u.push(r.world, func() error {
		_, _, err := r.append(scripting.Fire())
		return err
	})
	if err == nil {
		err = cmp.Or(r.invariant(), r.finish())
	}
	if err == nil && !u.isOneWay() {
		_, _, err = u.rollback(r.world, tally)
	}
	return err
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
	rollsBack change = `t.rollback("*")`
)

// push replaces the earlier version with the tested one. The counts of the trial begin anew.
func (t *trial) push() error {
	t.done = append(t.done, step{change: pushes})
	entry, result, err := t.upgrade.push(t.long, func() error {
		entry, result, err := t.long.append(scripting.Fire())
		if err != nil {
			return err
		}
		return t.applied(entry, result)
	})
	if err != nil {
		return err
	}
	t.isEarlier, t.seeded = false, t.succeeded
	t.tally, t.succeeded, t.refusal = Tally{}, 0, nil
	t.crashedCalls, t.crashedTimers, t.crashedAnswers = 0, 0, 0
	return t.applied(entry, result)
}

// rollback returns to the earlier version.
func (t *trial) rollback() error {
	t.done = append(t.done, step{change: rollsBack})
	entry, result, err := t.upgrade.rollback(t.long, t.tally)
	if err != nil {
		return err
	}
	t.isEarlier = result.Failure == nil
	return t.applied(entry, result)
}
