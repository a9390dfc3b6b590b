package luatest

import (
	"cmp"
	"errors"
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
	pass    int64 // milliseconds that pass before the call
	restore bool  // one of the machines is restored from a snapshot after it

	answer   uint64 // if not zero, the step is only a service's response: the seed of drawAnswer
	answered string // the statement for that response, once the step is done

	change change // if not empty, the step is only that
}

// isPause reports whether only time passes in the step.
func (s step) isPause() bool { return s.call.Command == "" && s.answer == 0 && s.change == "" }

// lines returns the statements of a test whose calls are made by a user so far.
func (s step) lines(user caller) (lines []string) {
	if s.change != "" {
		return []string{string(s.change)}
	}
	if s.answer != 0 {
		return []string{s.answered}
	}
	if s.pass > 0 || s.call.Command == "" {
		lines = append(lines, fmt.Sprintf("t.advance(%d)", s.pass))
	}
	switch {
	case s.call.Command == "":
		return lines
	case s.user != user:
		lines = append(lines, s.user.statement())
	}
	if s.isQuery && !isPattern(s.call.Command) {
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
	Commands int      // the number of commands requested
	Steps    []string // the shortest sequence found, as statements of a test
	Err      error    // the failed check after the last step
}

// Error returns a text of several lines.
func (b *Broken) Error() string {
	steps := b.Steps
	if len(steps) > maxListed {
		steps = append(slices.Clone(steps[:maxListed]), fmt.Sprintf("... and %d more",
			len(steps)-maxListed))
	}
	return fmt.Sprintf("%v\n  seed %d, %d commands, reduced to:\n    %s", b.Err, b.Seed,
		b.Commands, strings.Join(steps, "\n    "))
}

// Unwrap returns Err.
func (b *Broken) Unwrap() error { return b.Err }

// Random executes n calls of the workload. Time passes between them and after the last, timers
// fire, and the services of the file answer. It checks that
//   - the invariant holds after each command;
//   - three machines have equal states, digests, results and usage: one that executes all commands,
//     one that is restored from snapshots now and then, and a new one that replays the log;
//   - no call, timer or answer crashes: see IsCrash, TimerCrash and CheckAnswer;
//   - at least one command succeeds.
//
// Equal seeds give equal calls. The error is a *Broken, a *Failure of the workload or of a
// service, or ErrNoWorkload.
func (f *File) Random(n int, seed uint64) (Tally, error) {
	p, err := f.plan(n, seed)
	if err != nil {
		return nil, err
	}
	t := f.trialOf(p.steps, p.record)
	var steps []step
	switch failure, ok := errors.AsType[*Failure](cmp.Or(p.err, t.err)); {
	case ok:
		return nil, failure
	case t.err != nil:
		steps, err = f.shrink(t, func(t *trial) finding { return t.finding })
	case t.crash.err != nil:
		steps, err = f.shrink(t, func(t *trial) finding { return t.crash })
		others := fmt.Sprintf(" and %d timers", t.crashedTimers)
		if len(f.services) > 0 {
			others = fmt.Sprintf(", %d timers and %d answers", t.crashedTimers, t.crashedAnswers)
		}
		err = fmt.Errorf("%w\n  %d of %d calls%s had a script error: "+
			"%s", err, t.crashedCalls, n, others, t.tally)
	case f.earlier != nil && t.seeded == 0:
		return t.tally, f.unseeded()
	case t.succeeded == 0:
		return t.tally, f.unexercised(t)
	default:
		return t.tally, nil
	}
	return t.tally, &Broken{seed, n, append(f.opening(), linesOf(steps)...), err}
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
		lines = append(lines, s.lines(user)...)
		if s.call.Command != "" {
			user = s.user
		}
	}
	return lines
}

// planner draws steps one by one, as each may depend on the results of those before it.
type planner struct {
	workload *Workload
	earlier  *Workload // for the calls before a push; nil: there is none
	current  *Workload // the one that has made the last call
	rng      *rand.Rand
	calls    int
	now      int64
	err      error // the workload's *Failure that ended the steps
}

// plan returns a planner for n calls.
func (f *File) plan(n int, seed uint64) (*planner, error) {
	if n < 1 || n > MaxCommands {
		return nil, fmt.Errorf("%d random commands requested, want 1 to %d", n, MaxCommands)
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	w, err := f.Workload(rng)
	p := &planner{workload: w, rng: rng, calls: n, now: StartTime}
	switch {
	case err != nil || f.earlier == nil:
	case f.earlier.program == f.program: // later calls can refer to the results of earlier ones
		p.earlier = new(*w)
		p.earlier.file = f.earlier
	default:
		p.earlier, err = f.earlier.Workload(rng)
	}
	return p, err
}

// steps yields the steps. It can be used once.
func (p *planner) steps(yield func(step) bool) {
	if p.earlier == nil || p.draw(p.earlier, (p.calls+1)/2, yield) && yield(step{change: pushes}) {
		p.draw(p.workload, p.calls, yield)
	}
}

// draw yields n calls of a workload, and on average as many responses of services. It returns false
// if the steps have ended.
func (p *planner) draw(w *Workload, n int, yield func(step) bool) bool {
	p.current = w
	for range n {
		var s step
		if p.rng.IntN(4) == 0 { // from a millisecond to minutes
			s.pass = p.rng.Int64N(10 << (3 * p.rng.IntN(6)))
			p.now += s.pass
		}
		if s.call, p.err = w.Next(p.now); p.err != nil {
			return false
		}
		_, isQuery := s.call.IsRequest()
		s.user, s.isQuery = w.user, isQuery || slices.Contains(w.file.queries, s.call.Command)
		s.restore = p.rng.IntN(1+p.calls/16) == 0
		if !yield(s) {
			return false
		}
		for len(w.file.services) > 0 && p.rng.IntN(2) == 0 {
			if !yield(step{answer: p.rng.Uint64() | 1}) {
				return false
			}
		}
	}
	return true
}

// record records the result of the last call, which has succeeded.
func (p *planner) record(result []byte) { p.current.Recorder()(result) }

// shrink removes steps while a trial without them still has a finding of a kind, and returns the
// last such finding. It first tries to remove halves, and single steps in the end.
func (f *File) shrink(first *trial, kind func(*trial) finding) ([]step, error) {
	steps, err, trials := kind(first).steps, kind(first).err, 0
	fails := func(fewer []step) bool {
		trials++
		found := kind(f.trial(fewer))
		if _, ofService := errors.AsType[*Failure](found.err); ofService {
			return false
		}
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
			fewer[i] = simpler
			if !reflect.DeepEqual(simpler, steps[i]) && fails(fewer) {
				break
			}
		}
	}
	return steps, err
}
