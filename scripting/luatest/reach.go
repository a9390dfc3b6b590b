package luatest

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Reach records which functions of a script have run. It names them as scripting.Machine.Functions
// does. It is safe for concurrent use.
type Reach struct {
	hash      [sha256.Size]byte // of the script
	functions []string

	mu  sync.Mutex
	ran map[string]bool // has all functions

	// The commands of timers that were pending when the clock stopped. True: one was pending since
	// before the clock was moved.
	left   map[string]bool
	fired  map[string]bool // the commands that timers and answers have called
	leaped bool            // t.advance has passed over times of schedules
}

// NewReach returns a Reach for the script that a machine runs.
func NewReach(m *scripting.Machine) *Reach {
	running, _ := m.Running()
	r := &Reach{hash: running.Hash, functions: m.Functions(), ran: map[string]bool{}}
	r.left, r.fired = map[string]bool{}, map[string]bool{}
	for _, path := range r.functions {
		r.ran[path] = false
	}
	return r
}

// NotRun returns the functions that have not run.
func (r *Reach) NotRun() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.functions), func(path string) bool { return r.ran[path] })
}

// NotReached describes what the clock has not reached: the timers that a test or a workload has
// left and that never fired, and later ones whose command no timer has called.
func (r *Reach) NotReached() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, command := range slices.Sorted(maps.Keys(r.left)) {
		if r.left[command] || !r.fired[command] {
			all = append(all, "a timer of "+command)
		}
	}
	if r.leaped {
		all = append(all, "every time of the schedules in a long t.advance")
	}
	return all
}

// noteLeft records the timers that a machine had before its clock was moved, and has now.
func (r *Reach) noteLeft(m *scripting.Machine, before, now []listedTimer) {
	if !r.isIn(m) {
		return
	}
	had := map[string]bool{}
	for _, t := range before {
		had[t.ID] = true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range now {
		r.left[t.command()] = r.left[t.command()] || had[t.ID]
	}
}

func (r *Reach) noteLeap() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leaped = true
}

func (r *Reach) noteFired(command string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.fired[command] {
		r.fired[strings.Clone(command)] = true
	}
}

// Watch records the commands that timers and answers call in a machine, while it runs the script.
func (r *Reach) Watch(m *scripting.Machine) {
	m.OnOwnCall(func(command string) {
		if r.isIn(m) {
			r.note("commands." + command)
			r.note("internal." + command)
			r.noteFired(command)
		}
	})
}

// Called records a call of a client, with its failure or nil. A call does not count if it fails
// with a code by which the machine refuses calls before their function runs.
func (r *Reach) Called(name string, isQuery bool, f *core.Failure) {
	switch {
	case isPattern(name):
		r.note("routes." + name)
	case f != nil && (f.Code == core.CodeForbidden || f.Code == scripting.BadArguments):
	case isQuery:
		r.note("queries." + name)
	default:
		r.note("commands." + name)
	}
}

// migrated records the migrations that an answer to a push of the script names.
func (r *Reach) migrated(names []string) {
	for _, name := range names {
		r.note("migrations." + name)
	}
}

// isIn reports whether a machine runs the script, and not another version.
func (r *Reach) isIn(m *scripting.Machine) bool {
	running, _ := m.Running()
	return running.Hash == r.hash
}

// note records that a function has run, if the script has it.
func (r *Reach) note(path string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.ran[path]; ok {
		r.ran[path] = true
	}
}

// called is Reach.Called for a call of the world's machine.
func (w *world) called(name string, isQuery bool, f *core.Failure) {
	if r := w.file.Reach; r.isIn(w.machine) {
		r.Called(name, isQuery, f)
	}
}
