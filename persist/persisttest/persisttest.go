// Package persisttest is the conformance suite for implementations of core.Store and
// core.Snapshots. Each check quotes the sentence of the contract that it enforces.
//
//	func TestConformance(t *testing.T) {
//		open := func(fs vfs.FS, dir string) (core.Store, error) {
//			return mystore.Open(fs, dir)
//		}
//		persisttest.Run(t, persisttest.Subject{Open: open})
//	}
//
// If a store does all I/O on the given vfs.FS, the suite also simulates disk errors and power cuts
// at every operation. A store with other I/O uses the directory, which exists on the host's file
// system. On Linux the suite still sees which of its pages are synced, and makes its open files
// fail or fill up; the other checks with faults return ErrNotApplicable.
//
// The package checks behaviour, not speed.
package persisttest

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Subject is a store to check.
type Subject struct {
	// Open opens the store in a directory, on this file system or on the host's. It is called again
	// for the same directory after a Close or a crash.
	Open func(fs vfs.FS, dir string) (core.Store, error)
	// Volatile is set for a store that keeps nothing after Close.
	Volatile bool
	// Background is set for a store with background work, whose operations vary in number and order.
	Background bool
	// Small skips the check RealSizes and the long log of Drops, which take seconds. Use it for
	// further runs on a store that has already passed them.
	Small bool
}

// Check tests one rule.
type Check struct {
	Name string
	Rule string // the sentence of core.Store that is enforced
	// Run returns nil if the store complies, ErrNotApplicable if the check cannot run on it, else a
	// description of the violation.
	Run func(Subject) error
}

// ErrNotApplicable matches the error of a check that has exercised nothing, such as one with
// crashes if the store ignores the file system or is volatile. That error says why.
var ErrNotApplicable = errors.New("persisttest: the check does not apply to this store")

// unchecked is an ErrNotApplicable with its reason.
type unchecked string

func (u unchecked) Error() string      { return string(u) }
func (unchecked) Is(target error) bool { return target == ErrNotApplicable }

const (
	errVolatile unchecked = "the store is volatile"
	errOwnFiles unchecked = "the store does not use Env.FS, so no simulated disk can be put under it"
)

func notApplicable(format string, args ...any) error {
	return unchecked(fmt.Sprintf(format, args...))
}

// Run checks a store, one subtest for each rule. It skips the checks that do not apply, and leaves
// out those of Erase if the store is no core.ErasingStore.
func Run(t *testing.T, s Subject) {
	checks := Checks()
	if errors.Is(withBench(s, (*bench).erasable), errNoErase) {
		checks = checks[:len(checks)-len(eraseRules)]
	}
	runChecks(t, checks, s)
}

func runChecks(t *testing.T, checks []Check, s Subject) {
	for _, c := range checks {
		t.Run(c.Name, func(t *testing.T) {
			err := c.Run(s)
			if errors.Is(err, ErrNotApplicable) {
				t.Skip("not checked:", err)
			} else if err != nil {
				t.Errorf("%v\nThe contract says: %s", err, c.Rule)
			}
		})
	}
}

// Checks returns all checks of a core.Store. The names of the last ones begin with Erase; they
// return ErrNotApplicable unless the store is a core.ErasingStore.
func Checks() []Check {
	var list []Check
	all := slices.Concat(readRules, writeRules, crashRules, diskRules, useRules, groupRules,
		eraseRules)
	for _, r := range all {
		list = append(list, Check{Name: r.name, Rule: r.rule, Run: func(s Subject) error {
			return quote.Brief(withBench(s, r.check))
		}})
	}
	return list
}

type rule struct {
	name  string
	rule  string
	check func(*bench) error
}

// bench is the environment of a check.
type bench struct {
	Subject
	disk  *vfs.Memory        // nil: the host's file system
	hook  func(vfs.Op) error // called before every operation of the store; nil: none
	dir   string
	store core.Store
}

func withBench(s Subject, check func(*bench) error) (err error) {
	dir, err := os.MkdirTemp("", "persisttest-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	b := &bench{Subject: s, disk: vfs.NewMemory(1), dir: dir}
	if err := b.open(); err != nil {
		return err
	}
	defer func() {
		if b.store != nil {
			b.store.Close() // checks that need a clean Close call it themselves
		}
	}()
	return check(b)
}

// open opens the store on the current disk.
func (b *bench) open() error {
	fs := vfs.OS()
	if b.disk != nil {
		fs = vfs.NewFaulty(b.disk, func(op vfs.Op) error {
			if b.hook == nil {
				return nil
			}
			return b.hook(op)
		})
	}
	store, err := b.Open(fs, b.dir)
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	b.store = store
	return nil
}

// restart closes the store and opens it again.
func (b *bench) restart() error {
	if err := b.store.Close(); err != nil {
		return fmt.Errorf("close: %w", err)
	}
	return b.open()
}

// reopen opens the store on the disk after a crash, without faults.
func (b *bench) reopen(disk *vfs.Memory) error {
	b.store.Close() // the error is irrelevant: its disk has crashed
	b.disk, b.hook = disk, nil
	return b.open()
}

// write writes a batch that must succeed.
func (b *bench) write(batch ...core.Update) error {
	if err := b.store.Write(batch); err != nil {
		return fmt.Errorf("write %v: %w", batch, err)
	}
	return nil
}

// holds compares the store with the model.
func (b *bench) holds(want model) error {
	got, err := describe(b.store)
	if err != nil {
		return err
	}
	if w := want.describe(); got != w {
		return fmt.Errorf("the store holds other data; %s", difference(got, w))
	}
	return nil
}
