package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/internal/ctxerr"
)

// lastCallTime is how long before the deadline of its context a wait ends at most, so that the last
// call has time for an outcome.
const lastCallTime = time.Second

// quotaTime is how long a call of a waiting command is repeated while its user's quota is used up.
const quotaTime = 2 * time.Second

// turnTime is how long a client of Await has to send its command before the next one is woken.
const turnTime = 10 * time.Millisecond

// Waiting is a command whose client waits if the script calls wait.
type Waiting struct {
	Call   []byte
	Most   time.Duration // the longest wait, unless the script allows less
	HasKey bool          // Do gives commands an idempotency key, as Options.Do does
	// Do carries out one command, or one linearizable query.
	Do func(ctx context.Context, kind core.RequestKind, data []byte) (core.Reply, error)
}

// Wait carries out a command. If it waits, Wait calls it again after each event of its topics, and
// a last time when the time is up. Each call is first tried as a query, and becomes an entry of the
// log only if it would write. With a key, the first and the last call always do, because the key
// may have a result.
//
// Every AliveTime, a linearizable query proves that the service still follows the cluster. If that
// is not possible, Wait returns a client.ErrUnavailable, so that the client continues elsewhere.
//
// An error says of the command what it would say of its last call: calls that wait are undone.
func (s *Streams) Wait(ctx context.Context, command Waiting) (core.Reply, error) {
	began := time.Now()
	w := waiter{Waiting: command, streams: s}
	if end, ok := ctx.Deadline(); ok {
		left := time.Until(end)
		w.Most = min(w.Most, left-min(left/4, lastCallTime))
	}
	reply, waits, err := w.call(ctx, true)
	if !waits {
		return reply, err
	}
	end, err := w.count(ctx)
	if err != nil {
		return core.Reply{}, err
	}
	defer end()
	if reply, waits, _, err = w.awaitWithin(ctx, began.Add(w.Most)); waits {
		reply, _, err = w.call(ctx, false)
	}
	return reply, err
}

// Await is Wait for a client that sends the command itself, in the form of MayWait. It submits
// nothing, and reports whether the command became worth sending within command.Most.
func (s *Streams) Await(ctx context.Context, command Waiting) (isDue bool, err error) {
	until := time.Now().Add(command.Most)
	w := waiter{Waiting: command, streams: s, onlyPolls: true}
	reply, err := w.do(ctx, core.RequestQuery, w.poll(true, 0))
	if isRefusal(err) && !core.IsDenied(err) {
		return true, nil // the command will get that failure
	}
	w.known = reply.Index
	if _, waits, err := w.polled(reply, err); !waits {
		return err == nil, err
	}
	end, err := w.count(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	_, waits, isLimited, err := w.awaitWithin(ctx, until)
	isDue = !waits || isLimited
	return isDue && err == nil, err
}

// MayWait returns the form of a command in which it may wait. If it does, it is undone, and Waits
// recognizes its failure.
func MayWait(call []byte) []byte { return otherForm(call) }

// Waits reports whether a command has failed because it waits, and the script's limit for that;
// zero: none.
func Waits(f *core.Failure) (limitMS int64, ok bool) {
	if f.Code != reserved.Wait {
		return 0, false
	}
	limitMS, _ = reserved.ParseCondition(f.Message)
	return limitMS, true
}

// UnlessCannotWait returns the error of a command in the form of MayWait, or the failure no_wait if
// the machine does not know that form.
func UnlessCannotWait(err error) error {
	switch f, _ := errors.AsType[*core.Failure](err); {
	case reserved.LacksCommand(err, reserved.Wait):
		return cannotWait()
	case reserved.NeedsScript(err):
		return &core.Failure{Code: "no_wait", Message: f.Message}
	}
	return err
}

// CountWaiting counts a waiting command of the client of ctx, or with zero bytes a stream, in the
// quota of its user until end is called, or refuses it. g is the guard of the default machine; only
// that of a node counts.
func CountWaiting(ctx context.Context, g core.Guard, bytes int) (end func(), err error) {
	counter, ok := g.(interface {
		CountWaiting(ctx context.Context, bytes int) (end func(), err error)
	})
	if !ok {
		return func() {}, nil
	}
	return counter.CountWaiting(ctx, bytes)
}

// waiter is one client of Wait. Its methods report whether the command still waits.
type waiter struct {
	Waiting
	streams   *Streams
	onlyPolls bool // it is a client of Await

	ms    int64      // the script's most recent limit; zero: no limit
	marks string     // the marks of its topics
	since core.Index // the command has seen the events up to this index
	known core.Index // the index of the last poll; a command that is submitted now runs after it

	proofAt time.Time // from then on, a poll must be linearizable
}

// count counts the command in the quota of its user until end is called.
func (w *waiter) count(ctx context.Context) (end func(), err error) {
	return CountWaiting(ctx, w.streams.guard, len(w.Call))
}

// call makes the first or the last call.
func (w *waiter) call(ctx context.Context, mayWait bool) (_ core.Reply, waits bool, _ error) {
	reply, err := w.do(ctx, core.RequestQuery, w.poll(mayWait, 0))
	w.known = max(w.known, reply.Index)
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == "unknown_query" {
		if reserved.NeedsScript(f) { // there is no script to upgrade
			return core.Reply{}, false, &core.Failure{Code: "no_wait", Message: f.Message}
		}
		return core.Reply{}, false, cannotWait()
	}
	if w.HasKey && (err == nil || isRefusal(err)) || err == nil && needsEntry(reply) {
		return w.submit(ctx, mayWait)
	}
	return w.polled(reply, err)
}

// awaitWithin is await until end, or until the earliest limit that any run of the command sets. It
// reports whether such a limit has come first.
func (w *waiter) awaitWithin(
	ctx context.Context, end time.Time,
) (reply core.Reply, waits, isLimited bool, err error) {
	for {
		if w.isLimitBefore(end) {
			end, isLimited = time.Now().Add(time.Duration(w.ms)*time.Millisecond), true
		}
		if reply, waits, err = w.await(ctx, end); !waits || !w.isLimitBefore(end) {
			return reply, waits, isLimited, err
		}
	}
}

func (w *waiter) isLimitBefore(end time.Time) bool {
	return w.ms > 0 && w.ms < time.Until(end).Milliseconds()
}

// await calls the command after each event until it no longer waits or sets an earlier limit, or
// until end.
func (w *waiter) await(ctx context.Context, end time.Time) (core.Reply, bool, error) {
	idle, stop := w.streams.join(ctx)
	defer stop()
	idle, cancel := context.WithDeadline(idle, end)
	defer cancel()
	idle, hold := withOwnHold(idle, idle)
	defer hold.Release()
	w.proofAt = time.Now().Add(AliveTime)
	for ; idle.Err() == nil; hold.Release() {
		select {
		case <-w.streams.beyond(idle, w.since):
		case <-time.After(time.Until(w.proofAt)):
		case <-idle.Done():
			continue
		}
		if reply, waits, err := w.retry(ctx, idle); !waits || w.isLimitBefore(end) {
			return reply, waits, err
		}
	}
	if ctx.Err() == nil && w.streams.ctx.Err() != nil {
		return core.Reply{}, false, w.streams.explain(core.ErrClosed)
	}
	return core.Reply{}, ctx.Err() == nil, ctx.Err()
}

// retry calls the command if there was an event. Waiters for the same topics take turns, and each
// looks at the state that the one before has left, so that one job costs one entry.
func (w *waiter) retry(ctx, idle context.Context) (core.Reply, bool, error) {
	isDue, err := w.isDue(idle, w.streams.newest())
	if isDue {
		t, leave := w.streams.turnOf(w.marks)
		defer leave()
		isFirst := len(t.token) > 0
		select {
		case index := <-t.token:
			pass := func() { t.token <- index }
			if !isFirst || index > w.known {
				isDue, err = w.isDue(idle, index)
			}
			if isDue && w.onlyPolls {
				time.AfterFunc(turnTime, pass)
				return core.Reply{}, false, nil
			}
			defer pass()
			if isDue {
				reply, waits, err := w.submit(ctx, true)
				index = max(index, reply.Index)
				return reply, waits, err
			}
		case <-time.After(time.Until(w.proofAt)): // each waiter before it may take a whole timeout
		case <-idle.Done():
		}
	}
	return core.Reply{}, err == nil, err
}

// isDue reports whether the command is to be submitted, by a state that includes an index. A node
// that cannot answer is an error only for a linearizable poll, with time left before the last call.
func (w *waiter) isDue(ctx context.Context, atLeast core.Index) (bool, error) {
	r := core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale,
		AtLeast: max(atLeast, w.known), Data: w.poll(true, w.since),
	}
	isProof := !time.Now().Before(w.proofAt)
	if isProof {
		r = linearizable(r)
	}
	reply, err := patiently(ctx, w.streams.service, r, stallTime)
	w.known = max(w.known, reply.Index)
	if isProof && (err == nil || isRefusal(err)) {
		w.proofAt = time.Now().Add(AliveTime)
	}
	switch end, _ := ctx.Deadline(); {
	case err == nil: // a result without a wait, too, is that of a state that may be old
		_, waits, _ := w.polled(reply, nil)
		return !waits, nil
	case isRefusal(err):
		return true, nil
	case isFinal(err):
		return false, err
	case isProof && errors.Is(err, ErrStalled) && time.Until(end) > lastCallTime:
		// Not wrapped: the cause may be a timeout or an unknown outcome, but only of the query.
		return false, fmt.Errorf("%w: wait for an event: %v", client.ErrUnavailable, err)
	}
	_ = sleep.For(ctx, stallPause)
	return false, nil
}

// submit sends the command to the log.
func (w *waiter) submit(ctx context.Context, mayWait bool) (core.Reply, bool, error) {
	data := w.Call
	if mayWait {
		data = otherForm(data)
	}
	reply, err := w.do(ctx, core.RequestCommand, data)
	switch f, ok := errors.AsType[*core.Failure](err); {
	case ok && f.Code == reserved.Wait:
		// Not reply.Index: a session answers a repeated command with the first result, at the index
		// of the repetition, and the command has not seen the events between the two.
		w.note(f.Message, w.known)
		return core.Reply{Index: reply.Index}, true, nil
	case reserved.LacksCommand(err, reserved.Wait):
		return core.Reply{}, false, cannotWait() // after a rollback
	}
	return reply, false, err
}

// do is Waiting.Do. One request of the client makes several, so it waits for room in the quota.
func (w *waiter) do(ctx context.Context, kind core.RequestKind, data []byte) (core.Reply, error) {
	for tries := quotaTime / stallPause; ; tries-- {
		reply, err := w.Do(ctx, kind, data)
		if !errors.Is(err, access.ErrQuota) || tries == 0 {
			return reply, err
		}
		if end := sleep.For(ctx, stallPause); end != nil {
			return reply, ctxerr.Mark(err, end)
		}
	}
}

func cannotWait() error {
	return &core.Failure{Code: "no_wait", Message: "clients can wait only for a script in version 7 " +
		"of the language; see tidelock script upgrade"}
}

// otherForm returns a call that may wait for one that may not, and the reverse.
func otherForm(call []byte) []byte {
	if plain := reserved.CallIn(call); len(plain) < len(call) {
		return plain
	}
	return value.AppendString(value.AppendString(value.AppendArray(nil, 2), reserved.Wait), call)
}

// poll encodes the query reserved.Poll.
func (w *waiter) poll(mayWait bool, since core.Index) []byte {
	data := value.AppendString(value.AppendString(value.AppendArray(nil, 5), reserved.Poll), w.Call)
	data = value.AppendNumber(value.AppendBool(data, mayWait), float64(since))
	return value.AppendString(data, w.marks)
}

// polled reads an answer to reserved.Poll.
func (w *waiter) polled(reply core.Reply, err error) (core.Reply, bool, error) {
	if err != nil {
		return reply, false, err
	}
	r := value.NewReader(reply.Result.Value)
	switch t, _ := r.Next(); t.Kind {
	case value.Nil:
		w.since = reply.Index
	case value.String:
		w.note(string(t.Bytes), reply.Index)
	default:
		reply.Result.Value = reply.Result.Value[r.Pos():]
		return reply, false, nil
	}
	return core.Reply{}, true, nil
}

// note records the condition of a wait, as of an index.
func (w *waiter) note(condition string, index core.Index) {
	w.ms, w.marks = reserved.ParseCondition(condition)
	w.since = index
}

func needsEntry(reply core.Reply) bool {
	r := value.NewReader(reply.Result.Value)
	t, _ := r.Next()
	return t.Kind == value.Bool
}

// isRefusal reports whether the machine or access control has refused a request.
func isRefusal(err error) bool {
	_, ok := errors.AsType[*core.Failure](err)
	return ok
}

// turn lets the waiters for the same topics submit one at a time.
type turn struct {
	token chan core.Index // holds the index of the last submitted command
	users int             // guarded by Streams.mu
}

// turnOf returns the turn for the marks of topics, which exists until all its users have left.
func (s *Streams) turnOf(marks string) (t *turn, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t = s.turns[marks]; t == nil {
		t = &turn{token: make(chan core.Index, 1)}
		t.token <- 0
		s.turns[marks] = t
	}
	t.users++
	return t, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if t.users--; t.users == 0 {
			delete(s.turns, marks)
		}
	}
}
