package timekeeper

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	// seedPeriod is the longest time for which a leader keeps one key of random numbers.
	seedPeriod = time.Hour
	// termPeriod is the time between two checks of whether the node leads in a new term.
	termPeriod = 250 * time.Millisecond
)

// drawer is a machine whose script may draw random numbers.
type drawer interface{ Draws() bool }

var _ drawer = (*scripting.Machine)(nil)

// seeder proposes a seed in each term in which its node leads, and again after seedPeriod. So the
// key in a backup or on a discarded disk soon predicts nothing. Only the Keeper's goroutine uses
// it.
type seeder struct {
	group   core.GroupID
	machine drawer          // nil: it never draws
	replies chan core.Reply // capacity 1; at most one seed is outstanding

	asked core.Term // the term of the outstanding seed; zero: none
	term  core.Term // that of the last seed that was applied
	at    time.Time // when it was applied
	next  time.Time // of the next check
}

// Replied receives the outcome of a seed; see core.Caller.
func (s *seeder) Replied(_ uint64, r core.Reply) { s.replies <- r }

// ended records the outcome of a seed.
func (s *seeder) ended(r core.Reply) {
	if r.Err == nil && r.Result.Failure == nil {
		s.term, s.at = s.asked, time.Now()
	}
	s.asked = 0
}

// step proposes a seed if one is due, and sets the timer for the next step.
func (s *seeder) step(node core.Service, timer *time.Timer) {
	if s.machine == nil || s.asked != 0 || !s.machine.Draws() {
		return
	}
	if time.Now().Before(s.next) {
		timer.Reset(time.Until(s.next))
		return
	}
	s.next = time.Now().Add(termPeriod)
	timer.Reset(termPeriod)
	g := statusOf(node, s.group)
	if g.Role == "leader" && (g.Term != s.term || time.Since(s.at) >= seedPeriod) {
		s.asked = g.Term
		node.Submit([]core.Request{{
			Group: s.group, Kind: core.RequestCommand, Local: true, Data: scripting.EncodeSeed(), Caller: s,
		}})
	}
}

// statusOf returns the status of a group. A *node.Node makes it without that of the other groups.
func statusOf(node core.Service, group core.GroupID) (g core.GroupStatus) {
	if n, ok := node.(interface {
		GroupStatus(core.GroupID) (core.GroupStatus, bool)
	}); ok {
		g, _ = n.GroupStatus(group)
	} else {
		g, _ = node.Status().Group(group)
	}
	return g
}
