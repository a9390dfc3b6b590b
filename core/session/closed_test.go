package session

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// remembering is a machine that remembers closed sessions, with its log and its clock.
type remembering struct {
	*Machine
	writer
	t   *testing.T
	now core.Instant
}

func (r *remembering) Now() core.Instant { return r.now }
func (r *remembering) Wall() int64       { return 0 }

func newRemembering(t *testing.T) *remembering {
	r := &remembering{Machine: Wrap(new(tape)), t: t, now: core.Instant(time.Hour)}
	r.RememberClosed(r)
	return r
}

func (r *remembering) do(e core.Entry) *core.Failure {
	results, err := r.Apply(nil, []core.Entry{e})
	if err != nil {
		r.t.Fatal(err)
	}
	return results[0].Failure
}

func (r *remembering) openSession() uint64 {
	r.do(r.open())
	return uint64(r.index)
}

func (r *remembering) closeSession(id uint64) { r.do(r.in(Header{Op: OpClose, Session: id}, "")) }

func (r *remembering) want(e core.Entry, want time.Duration) {
	r.t.Helper()
	if f := r.do(e); f == nil || f.Code != CodeExpired || UnappliedFor(f) != want {
		r.t.Errorf("got %v, want %s for %v", f, CodeExpired, want)
	}
}

// copyState restores a machine from a snapshot of another.
func copyState(t *testing.T, to, from *Machine) {
	var data bytes.Buffer
	s, err := from.Snapshot()
	if err == nil {
		_, err = s.WriteTo(&data)
	}
	if err == nil {
		err = to.Restore(&data)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestClosedSessionRulesOutOnlyCommandsThatItNeverHad(t *testing.T) {
	r := newRemembering(t)
	closed, idle := r.openSession(), r.openSession()
	r.do(r.call(closed, 1, 0, "a"))
	r.do(r.call(closed, 2, 1, "a"))
	r.closeSession(closed)
	r.want(r.call(closed, 1, 0, "a"), 0)
	r.want(r.call(closed, 2, 0, "a"), 0)
	r.want(r.call(closed, 3, 2, "a"), neverApplied)

	r.do(r.call(idle, 1, 0, "a"))
	r.index += 2 * IdleTime / 1e9 // the clock of a leader jumps
	r.want(r.call(idle, 1, 0, "a"), 0)
	r.want(r.call(idle, 2, 1, "a"), neverApplied)
}

func TestForgottenSessionRulesOutOnlyRecentCopies(t *testing.T) {
	r := newRemembering(t)
	first := r.openSession()
	r.closeSession(first)
	r.now += core.Instant(time.Second)
	for range 2 * maxClosed {
		r.closeSession(r.openSession())
	}
	if c := &r.table.closed; len(c.newer)+len(c.older) > 2*maxClosed {
		t.Errorf("got %d and %d closed sessions", len(c.newer), len(c.older))
	}
	r.now += core.Instant(64 * time.Second)
	r.want(r.call(first, 1, 0, "a"), 63*time.Second)
	copyState(t, r.Machine, r.Machine)
	r.want(r.call(first, 1, 0, "a"), 0)
}

func TestOpenSessionRulesOutNothingForAnotherUser(t *testing.T) {
	r := newRemembering(t)
	early := r.openSession()
	r.do(r.call(early, 1, 0, "a"))
	r.do(r.changeAt(core.LevelSessionOwners, access.AddUser, "ann"))
	r.do(r.changeAt(core.LevelSessionOwners, access.AddUser, "bob"))
	r.do(r.changeAt(core.LevelSessionOwners, access.Enable, ""))
	enabled := r.index
	r.do(as("ann", enabled, "", r.open()))
	r.want(as("bob", enabled, "", r.call(uint64(enabled+1), 1, 0, "a")), 0)
	r.want(as("ann", enabled, "", r.call(early, 1, 0, "a")), 0)
	r.want(as("ann", enabled, "", r.call(early, 2, 1, "a")), neverApplied)
}

// Copies of commands arrive in any order, while sessions close and the replica skips entries by
// snapshots. Its twin remembers nothing, and applies every entry.
func TestNoAppliedCommandIsRuledOut(t *testing.T) {
	type command struct {
		session, sequence     uint64
		sent                  core.Instant
		isApplied, isRuledOut bool
	}
	ruledOut := 0
	for seed := range uint64(200) {
		random, r, twin := rand.New(rand.NewPCG(seed, 0)), newRemembering(t), Wrap(new(tape))
		do := func(e core.Entry) (isApplied bool, f *core.Failure) {
			isApplied = apply(t, twin, e)[0] != CodeExpired
			if random.IntN(20) == 0 {
				copyState(t, r.Machine, twin)
				return isApplied, nil
			}
			return isApplied, r.do(e)
		}
		do(r.open())
		sessions, commands := []uint64{1}, []*command{}
		for step := range uint64(200) {
			r.now += core.Instant(random.Int64N(int64(closedTime) / 4))
			id := sessions[random.IntN(len(sessions))]
			switch random.IntN(6) {
			case 0:
				do(r.open())
				sessions = append(sessions, uint64(r.index))
			case 1:
				do(r.in(Header{Op: OpClose, Session: id}, ""))
			}
			commands = append(commands, &command{session: id, sequence: step + 1, sent: r.now})
			c := commands[max(0, len(commands)-1-random.IntN(30))]
			isApplied, f := do(r.call(c.session, c.sequence, 0, fmt.Sprint(c.sequence)))
			c.isApplied = c.isApplied || isApplied
			if time.Duration(r.now-c.sent) < UnappliedFor(f) {
				c.isRuledOut, ruledOut = true, ruledOut+1
			}
			if c.isApplied && c.isRuledOut {
				t.Fatalf("seed %d: %+v got %v", seed, c, f)
			}
		}
		if r.Digest() != twin.Digest() {
			t.Fatalf("seed %d: got digest %x, want %x", seed, r.Digest(), twin.Digest())
		}
	}
	if ruledOut < 1000 {
		t.Errorf("got %d commands that were ruled out, want at least 1000", ruledOut)
	}
}
