package luatest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// MaxCommands is the maximum number of commands of Random.
const MaxCommands = 1_000_000

// The limits after a failure: sequences tried to find a shorter one, and steps printed.
const (
	maxTrials = 500
	maxListed = 100
)

// step is a call of a workload, with the events before and after it.
type step struct {
	call    Call // without a command, only time passes
	user    caller
	isQuery bool
	pass    int64 // milliseconds, before it
	restore bool  // one of the machines is restored from a snapshot after it
}

// lines returns the statements of a test whose calls are made by a user so far.
func (s step) lines(user caller) (lines []string) {
	if s.pass > 0 || s.call.Command == "" {
		lines = append(lines, fmt.Sprintf("t.advance(%d)", s.pass))
	}
	switch {
	case s.call.Command == "":
		return lines
	case s.user != user:
		lines = append(lines, s.user.statement())
	}
	if s.isQuery {
		lines = append(lines, "t.query"+showCall(s.call.Command, s.call.Args))
	} else {
		lines = append(lines, s.call.String())
	}
	if s.restore {
		lines = append(lines, "t.restore()")
	}
	return lines
}

// Tally counts the outcomes of random commands, by the code of the failure or "ok".
type Tally map[string]int

// String lists the outcomes, the most frequent first.
func (t Tally) String() string {
	names := slices.SortedFunc(maps.Keys(t), func(a, b string) int {
		if t[a] != t[b] {
			return t[b] - t[a]
		}
		return strings.Compare(a, b)
	})
	for i, name := range names {
		names[i] = fmt.Sprint(t[name], " ", name)
	}
	return strings.Join(names, ", ")
}

// Broken has the calls after which a machine fails a check.
type Broken struct {
	Seed     uint64
	Commands int      // asked for
	Steps    []string // the statements of a test, the shortest sequence found
	Err      error    // the failed check after the last step
}

// Error returns a text of several lines.
func (b *Broken) Error() string {
	steps := b.Steps
	if len(steps) > maxListed {
		steps = append(slices.Clone(steps[:maxListed]), fmt.Sprintf("... and %d more",
			len(steps)-maxListed))
	}
	return fmt.Sprintf("%v\n  seed %d, %d commands, of which these are enough:\n    %s", b.Err, b.Seed,
		b.Commands, strings.Join(steps, "\n    "))
}

// Unwrap returns Err.
func (b *Broken) Unwrap() error { return b.Err }

// Random executes n calls of the workload. Time passes between them and after the last, and timers
// fire. It checks that
//   - the invariant holds after each command;
//   - three machines have equal states, digests, results and usage: one that executes all commands,
//     one that is restored from snapshots now and then, and a new one that replays the log;
//   - no call and no timer crashes: see IsCrash and TimerCrash;
//   - at least one command succeeds.
//
// Equal seeds give equal calls. The error is a *Broken, a *Failure of the workload, or
// ErrNoWorkload.
func (f *File) Random(n int, seed uint64) (Tally, error) {
	steps, err := f.plan(n, seed)
	if err != nil {
		return nil, err
	}
	t := f.trial(steps)
	switch {
	case t.err != nil:
		steps, err = f.shrink(t, func(t *trial) finding { return t.finding })
	case t.crash.err != nil:
		steps, err = f.shrink(t, func(t *trial) finding { return t.crash })
		err = fmt.Errorf("%w\n  %d of %d calls and %d timers crashed: %s", err, t.crashedCalls, n,
			t.crashedTimers, t.tally)
	case t.succeeded == 0:
		return t.tally, f.unexercised(t)
	default:
		return t.tally, nil
	}
	return t.tally, &Broken{seed, n, linesOf(steps), err}
}

// unexercised returns the failure of a workload none of whose commands has succeeded.
func (f *File) unexercised(t *trial) *Failure {
	message := fmt.Sprintf("no command of the workload succeeded, so nothing was tested: %s", t.tally)
	if t.refusal != nil {
		message += fmt.Sprintf("\n  the first: %v", t.refusal)
	}
	if t.tally[core.CodeForbidden] > 0 {
		message += "\n  a call names its user as in {\"put\", \"x\", user = \"ann\"}"
	}
	return &Failure{fmt.Sprintf("%s:%d", f.Path, f.workloadLine), message}
}

// linesOf returns the steps as statements of a test.
func linesOf(steps []step) (lines []string) {
	var user caller
	for _, s := range steps {
		lines, user = append(lines, s.lines(user)...), s.user
	}
	return lines
}

// plan draws the steps.
func (f *File) plan(n int, seed uint64) ([]step, error) {
	if n < 1 || n > MaxCommands {
		return nil, fmt.Errorf("%d random commands asked for, want 1 to %d", n, MaxCommands)
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	w, err := f.Workload(rng)
	if err != nil {
		return nil, err
	}
	steps, now := make([]step, n), int64(StartTime)
	for i := range steps {
		s := &steps[i]
		if rng.IntN(4) == 0 { // from a millisecond to minutes
			s.pass = rng.Int64N(10 << (3 * rng.IntN(6)))
			now += s.pass
		}
		if s.call, err = w.Next(now); err != nil {
			return nil, err
		}
		s.user, s.isQuery = w.user, slices.Contains(f.queries, s.call.Command)
		s.restore = rng.IntN(1+n/16) == 0
	}
	return steps, nil
}

// shrink removes steps while a trial without them still has a finding of a kind, and returns the
// last such finding. It first tries to remove halves, and single steps in the end.
func (f *File) shrink(first *trial, kind func(*trial) finding) ([]step, error) {
	steps, err, trials := kind(first).steps, kind(first).err, 0
	fails := func(fewer []step) bool {
		trials++
		found := kind(f.trial(fewer))
		if found.err != nil && len(found.steps) <= len(steps) && !reflect.DeepEqual(found.steps, steps) {
			steps, err = found.steps, found.err
			return true
		}
		return false
	}
	for size := len(steps) / 2; size > 0 && trials < maxTrials; {
		smaller := false
		for lo := 0; lo < len(steps) && trials < maxTrials; {
			hi := min(lo+size, len(steps))
			if fails(slices.Concat(steps[:lo], steps[hi:])) {
				smaller = true
			} else {
				lo = hi
			}
		}
		if !smaller || size > 1 {
			size /= 2
		}
	}
	for i := 0; i < len(steps) && trials < maxTrials; i++ {
		bare, timed, restored := steps[i], steps[i], steps[i]
		bare.pass, bare.restore, timed.restore, restored.pass = 0, false, false, 0
		for _, simpler := range []step{bare, timed, restored} {
			fewer := slices.Clone(steps)
			if fewer[i] = simpler; !reflect.DeepEqual(simpler, steps[i]) && fails(fewer) {
				break
			}
		}
	}
	return steps, err
}
