package capacity

import (
	"math/bits"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

const (
	// A call that is expected to grow a full machine is tried nevertheless. The calls of one length
	// may add Disk.Unit/trialShare to the log in each round, and trialRounds times that at once.
	trialShare, trialRounds = 256, 50
	// maxExactBytes is the length up to which each length has its own trials. Longer calls share them
	// with those whose length has the same three highest bits.
	maxExactBytes = 1 << 10
)

// admission is the judgment of one command.
type admission struct {
	*Guard
	c *Command
	r *replica // nil: it was opened in this round
}

// Judge returns whether a leader puts a command into its log, and under which bound. q is the
// proposal that has the command, and entry the kind of its entry without a bound.
func (g *Guard) Judge(c *Command, q *engine.Proposal, entry core.EntryKind) engine.Verdict {
	a := admission{g, c, g.byGroup[c.Group]}
	var least int64
	var isBoundable, isDeferred bool
	if m := c.Machine; m.Growing != nil && m.Estimator != nil && len(c.Data) > 0 {
		least, isBoundable, isDeferred = m.Estimator.RoomFor(c.Data)
	}
	if !isBoundable { // a standing bound stays, because the next call needs it
		return engine.VerdictOf(a.admit())
	}
	b, f := a.admitBounded(least, isDeferred)
	if f != nil {
		return engine.VerdictOf(f)
	}
	held, _ := q.Standing.(*session.Bound)
	// What was refused, or waits for room, must run as soon as it fits.
	isExact := least > 0 || a.r != nil && a.r.byBound.bytes > 0
	if b = renew(held, b, c.currentSize(), isExact); b != held { // a nil b ends the one held
		return engine.Verdict{Prefix: session.AppendStanding(nil, b, entry), Standing: b}
	}
	return engine.Verdict{}
}

// admit returns why the command must stay out of the log by its expected effect, or nil.
func (a admission) admit() *core.Failure {
	growth, f := a.admitToMemory()
	if f == nil {
		f = a.admitToDisks()
	}
	if f == nil {
		a.stored.add(a.round, growth)
		if a.r != nil {
			a.r.stored.add(a.round, growth)
		}
	}
	return f
}

// admitBounded is admit for a command that can run under a bound, which every replica enforces. The
// expected effect then only keeps a flood of refused calls out of the log. A deferred command fires
// timers or brings an answer, and is known to need least bytes.
func (a admission) admitBounded(least int64, isDeferred bool) (*session.Bound, *core.Failure) {
	if a.r == nil {
		return nil, a.admit()
	}
	if a.pausesWork() {
		return nil, busy()
	}
	if least > 0 {
		if f := a.lacks(least, true); f != nil {
			a.noteWaiting(least)
			return nil, f
		}
	}
	var b *session.Bound
	switch f := a.admit(); {
	case f == nil && isDeferred:
		b = a.deferredBound()
	case f == nil:
		if f := a.lacks(a.c.entryBytes(), false); f != nil {
			b = &session.Bound{Refusal: *f}
		} else if a.awaitsSize() {
			return nil, busy()
		} else {
			b = a.diskBound()
		}
	case f.Code == engine.CodeBusy || isDeferred || !a.tries(len(f.Message)):
		return nil, f
	default:
		b = &session.Bound{Refusal: *f}
	}
	if b = tighter(b, a.memoryBound()); b != nil && a.countsDisks {
		a.countLog(int64(len(b.Append(nil, core.EntryCommand))))
	}
	return b, nil
}

// lacks returns a refusal if the machine cannot grow by n bytes, and waiting will not change that.
func (a admission) lacks(n int64, isDeferred bool) *core.Failure {
	if full := a.lastingLack(a.r, inMemory(n)); full != nil {
		return briefMemoryRefusal(a.c, full)
	}
	return a.lacksDisk(n, isDeferred)
}

// noteWaiting makes the status show that timers or answers wait for room for n bytes.
func (a admission) noteWaiting(n int64) {
	if r := a.r; a.lastingLack(r, inMemory(n)) != nil {
		r.forMemory = refusal{a.round, inMemory(n), r.size}
	} else {
		r.forDisk = refusal{round: a.round, bytes: n + r.next.unsaved}
	}
}

// trials limits the calls that run on a full machine, although they are expected to grow it. Calls
// of the same length mostly do the same, so a flood uses up only its own trials.
type trials struct {
	paidBy map[int]float64 // for each length, the round by which its trials so far are paid
	last   float64         // the latest of these
}

func (t *trials) expire(round int) {
	if t.last <= float64(round) {
		t.paidBy = nil
	}
}

// tries reports whether a call that admit has refused gets a trial, with a refusal of this length.
func (a admission) tries(refusalBytes int) bool {
	t, length := &a.r.trials, len(a.c.Data)
	if length > maxExactBytes {
		length &^= 1<<(bits.Len(uint(length))-3) - 1
	}
	n, now := a.c.entryBytes(), float64(a.round)
	paid, unit := max(t.paidBy[length], now), a.trialUnit(n)
	if unit == 0 || paid >= now+trialRounds {
		return false
	}
	if t.paidBy == nil {
		t.paidBy = map[int]float64{}
	}
	paid += min(float64((n+int64(refusalBytes))*trialShare)/float64(unit), trialRounds)
	t.paidBy[length], t.last = paid, max(t.last, paid)
	a.countLog(n)
	return true
}

// trialUnit returns the unit of the smallest disk that is short of room, or zero if the log has no
// room for a trial of n bytes. Trials leave the last room to calls that are known to delete.
func (a admission) trialUnit(n int64) int64 {
	r, least := a.r, int64(maxUnit)
	want := demand{shrinks, r.next.size, r.logged.recent(a.round) + n}
	if n > maxSmallBytes {
		want.effect = keeps
	}
	if a.lackOfDisk(r, want) != nil {
		return 0
	}
	for d := range r.disks() {
		if d.isShort {
			least = min(least, d.Unit())
		}
	}
	return least
}
