package luatest

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"reflect"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// happened is an entry of the log with its observable effects.
type happened struct {
	entry core.Entry
	user  caller
	seen  seen
}

type seen struct {
	Failure      *core.Failure
	Value        []byte
	Steps, Bytes int64 // used by the command
	Digest       uint64
	Timer        int64 // when the next one is due, if there is one
	Waits        bool
}

func (w *world) see(r core.Result) seen {
	s := seen{Failure: r.Failure, Value: r.Value, Digest: w.machine.Digest()}
	s.Steps, s.Bytes = w.machine.Spent()
	s.Timer, s.Waits = w.machine.NextTimer()
	return s
}

// String formats the effects for messages.
func (s seen) String() string {
	outcome, timer := "", "no timer"
	if s.Failure != nil {
		outcome = s.Failure.Error()
	} else {
		outcome = show(s.Value)
	}
	if s.Waits {
		timer = fmt.Sprint("timer at ", s.Timer)
	}
	return fmt.Sprintf("%s (%d steps, %d bytes, digest %016x, %s)", outcome, s.Steps, s.Bytes,
		s.Digest, timer)
}

// finding is an error with the steps that lead to it.
type finding struct {
	err   error
	steps []step
}

// trial has three machines with the same log.
type trial struct {
	long, restored *world
	log            []happened
	done           []step // the last step may still be running
	tally          Tally
	counted        timerSet
	record         func(result []byte) // gets the result of each call that succeeds; may be nil

	finding // the failed check that has ended the trial

	crash                       finding // the first crash; the trial continues, to count the others
	crashedCalls, crashedTimers int
	crashedAnswers              int
	succeeded                   int   // the number of commands that succeeded
	refusal                     error // the first failure of a command

	upgrade   upgrade
	isEarlier bool // the earlier version runs, whose crashes and invariant are not tested
	seeded    int  // the number of commands that succeeded before the push
}

// trial executes the steps, and then lets the timers fire and the services answer that remain.
func (f *File) trial(steps []step) *trial { return f.trialOf(slices.Values(steps), nil) }

// trialOf is trial for steps that may depend on what record gets.
func (f *File) trialOf(steps iter.Seq[step], record func(result []byte)) *trial {
	t := &trial{tally: Tally{}, counted: timerSet{}, record: record, isEarlier: f.earlier != nil}
	t.err = t.run(f, steps)
	t.steps = t.done
	return t
}

func (t *trial) run(f *File, steps iter.Seq[step]) (err error) {
	if t.long, err = newWorld(f); err != nil {
		return err
	}
	defer t.long.close()
	if err := t.long.count(f.Profile); err != nil {
		return err
	}
	if t.restored, err = newWorld(f); err != nil {
		return err
	}
	defer t.restored.close()
	for s := range steps {
		if err := t.step(&s); err != nil {
			return err
		}
	}
	if err := t.finish(); err != nil {
		return err
	}
	return t.replay(f)
}

// finish drains the machine, and rolls back a push.
func (t *trial) finish() error {
	if err := cmp.Or(t.drain(), t.long.stoppedConversion()); err != nil {
		return err
	}
	if t.long.file.earlier == nil || t.isEarlier || t.crash.err != nil || t.upgrade.isOneWay() {
		return nil
	}
	return t.rollback()
}

// drain lets the services answer, and advances the time from timer to timer.
func (t *trial) drain() error {
	responses := uint64(0)
	respond := func() error {
		for responses < maxDrained {
			if ok, err := t.answer(responses + 1); err != nil || !ok {
				return err
			}
			responses++
		}
		return nil
	}
	if err := respond(); err != nil {
		return err
	}
	f := t.long.follower(t.applied)
	f.after, f.before = respond, func(to int64) {
		if n := len(t.done); n == 0 || !t.done[n-1].isPause() { // otherwise continue that step
			t.done = append(t.done, step{})
		}
		t.done[len(t.done)-1].pass += to - t.long.now
		t.long.now = to
	}
	return f.drain()
}

func (t *trial) step(s *step) error {
	switch {
	case s.answer != 0:
		_, err := t.answer(s.answer)
		return err
	case s.change == pushes:
		return t.push()
	case s.change == rollsBack: // finish does that
		return nil
	}
	t.done = append(t.done, step{pass: s.pass})
	if s.isPause() && len(schedulesOf(t.long.machine)) > 0 { // as drain has passed it
		return t.long.pass(t.long.now+s.pass, t.applied)
	}
	if err := t.long.advance(t.long.now+s.pass, t.applied); err != nil || s.call.Command == "" {
		return err
	}
	t.done[len(t.done)-1] = *s
	data, err := s.call.EncodeIn(t.long.language())
	if err != nil {
		return err
	}
	t.long.user = s.user
	if s.isQuery {
		t.count(s, t.long.machine.QueryWithClaims(data, s.user.name, s.user.claims))
	} else if f := t.long.machine.Admit(data); f != nil {
		t.count(s, core.Result{Failure: f})
	} else {
		err = t.command(s, data)
	}
	if err == nil && s.restore {
		return t.restored.restore()
	}
	return err
}

// command applies the command of a step.
func (t *trial) command(s *step, data []byte) error {
	before, isFreeing := t.long.machine.Digest(), t.long.machine.IsFreeing()
	entry, result, err := t.long.append(data)
	if err != nil {
		return err
	}
	if after := t.long.machine.Digest(); result.Failure != nil && after != before && !isFreeing {
		return fmt.Errorf("%s failed but changed the state: the digest is %016x, was %016x",
			s.call.Command,
			after, before)
	}
	t.count(s, result)
	return t.applied(entry, result)
}

// answer passes a pending call to its service, and applies the response if that is final. It
// returns false if there is no such call.
func (t *trial) answer(seed uint64) (ok bool, err error) {
	a, ok, err := t.long.drawAnswer(seed)
	if err != nil || a.command == nil {
		return ok, err
	}
	t.done = append(t.done, step{answer: seed, answered: a.statement})
	t.long.user = caller{}
	entry, result, err := t.long.append(a.command)
	if err == nil {
		err = t.applied(entry, result)
	}
	outcome, crash := CheckAnswer(t.long.machine, a.command)
	if outcome != "" {
		t.tally[outcome]++
	}
	if crash != nil {
		t.crashedAnswers++
		t.crashed(crash)
	}
	return true, err
}

// count records the outcome of a call.
func (t *trial) count(s *step, r core.Result) {
	f := r.Failure
	t.long.called(s.call.Command, s.isQuery, f)
	if f == nil {
		if t.record != nil {
			t.record(r.Value)
		}
		t.tally["ok"]++
		if !s.isQuery {
			t.succeeded++
		}
		return
	}
	t.tally[f.Code]++
	if t.refusal == nil && !s.isQuery {
		t.refusal = fmt.Errorf("%s: %w", s.call, f)
	}
	if IsCrash(f) {
		t.crashedCalls++
		t.crashed(fmt.Errorf("%s had a script error: %w", s.call.Command, f))
	}
}

// crashed records a crash, if it is the first.
func (t *trial) crashed(err error) {
	if t.crash.err == nil && !t.isEarlier {
		t.crash = finding{err, slices.Clone(t.done)}
	}
}

// applied applies an entry to the second machine and compares the effects with those in the first.
func (t *trial) applied(entry core.Entry, result core.Result) error {
	h := happened{entry, t.long.user, t.long.see(result)}
	t.log = append(t.log, h)
	if len(t.long.crashes) > 0 {
		t.crashedTimers += len(t.counted.add(t.long.crashes))
		t.crashed(t.long.firstCrash())
	}
	for _, failed := range t.counted.add(t.long.failedTimers) {
		t.tally[TimerOutcome(failed)]++
	}
	for _, outcome := range t.long.timeouts {
		t.tally[outcome]++
	}
	t.long.crashes, t.long.failedTimers, t.long.timeouts = nil, nil, nil
	if !t.isEarlier {
		if err := t.long.invariant(); err != nil {
			return err
		}
	}
	return t.restored.follow("restored", h)
}

// follow applies an entry and checks that its effects are the same as before.
func (w *world) follow(what string, h happened) error {
	w.user = h.user
	result, err := w.apply(h.entry)
	if err != nil {
		return err
	}
	if got := w.see(result); !reflect.DeepEqual(got, h.seen) {
		return fmt.Errorf("the %s machine differs at entry %d: got %s, want %s", what, h.entry.Index,
			got, h.seen)
	}
	return nil
}

// replay applies the log to a new machine, and compares the states of all three.
func (t *trial) replay(f *File) error {
	replayed, err := newWorld(f)
	if err != nil {
		return err
	}
	defer replayed.close()
	for _, h := range t.log {
		if err := replayed.follow("replayed", h); err != nil {
			return err
		}
	}
	want, err := t.long.snapshot()
	if err != nil {
		return err
	}
	for i, w := range []*world{t.restored, replayed} {
		got, err := w.snapshot()
		if err == nil && !bytes.Equal(got, want) {
			err = fmt.Errorf("the %s machine has a different snapshot: got %d bytes, want %d",
				[]string{"restored", "replayed"}[i], len(got), len(want))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
