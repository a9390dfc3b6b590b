package sim

import (
	"context"
	"log/slog"

	"github.com/tidelock-raft/tidelock/core"
)

// State is a rare state of a cluster that tests should reach.
type State uint8

// The rare states.
const (
	StateLeaderChanged State = iota // the leader changed
	StatePreVoteLost                // a host has lost a pre-vote and starts another one
	StateVoteLost                   // a candidate has lost an election and starts another one
	StateTruncated                  // entries of a log were truncated
	StateOverwritten                // an entry was replaced by one of another term
	StateTaken                      // a replica took a snapshot
	StateInstalled                  // a received snapshot replaced a log
	StateResumed                    // the transfer of a snapshot went back to an earlier chunk
	StateRefused                    // a receiver refused a snapshot
	StateGivenUp                    // the transfer of a snapshot failed
	StateUnsaved                    // a snapshot could not be written, so the log was not compacted
	StateLagged                     // a log was compacted beyond the log of another host
	StateTorn                       // recovery dropped an unfinished batch
	StateUpkeep                     // maintenance of a log was postponed
	StateFailed                     // a node stopped itself
	StateUnstarted                  // a start failed
	StateUnknown                    // a client did not learn an outcome
	StateForwardLost                // a forwarded command was lost
	StateBarely                     // a write was acknowledged that only a bare majority held
	StateReadAcross                 // a read was sent under one leader and answered under another
	StateFired                      // a timer of the machine fired
	StateRefilled                   // a voter with a lost disk received all its data again
	StatePromoted                   // a joining learner became a voter
	StateJoint                      // a joint membership was committed
	StateInherited                  // the leader changed during a joint membership
	StateDismissed                  // a node learned that it was removed
	StateLeased                     // a leader answered a read under its lease, without a message
	StateBounded                    // a follower answered a bounded read without a message
	StateWaited                     // a read waited until the replica had applied an index
	states             = iota
)

var stateNames = [states]string{
	"leader changed", "pre-vote lost", "vote lost", "log truncated", "entry overwritten",
	"snapshot taken", "snapshot installed", "snapshot resumed", "snapshot refused",
	"snapshot given up", "snapshot not written", "compacted under a laggard",
	"torn batch dropped", "upkeep put off", "node stopped itself", "start failed",
	"outcome unknown", "forwarded command lost", "held by just a majority",
	"read across a change of leader", "timer fired", "lost disk filled again",
	"learner promoted itself", "joint membership", "joint membership outlived its leader",
	"removal was told", "read under a lease", "bounded read elsewhere",
	"read waited for its index",
}

// String returns the name of the state.
func (s State) String() string { return stateNames[s] }

// countState counts a state that was reached.
func (w *World) countState(s State) { w.Coverage.States[s]++ }

// stateCounter counts the states that observers can recognise.
type stateCounter struct {
	Bystander
	w            *World
	oracle       *oracle
	term         core.Term // of the newest leader
	leader       core.NodeID
	leaderSince  core.Instant                 // when it was first seen
	lostElection map[core.NodeID]core.Term    // term of the last election that the host has not won
	lostPreVote  map[core.NodeID]bool         // the host has started a pre-vote and not won it
	transfer     map[link]int64               // end of the last chunk of a snapshot
	knowsRemoval map[core.NodeID]bool         // the host knows that it was removed
	lastContact  map[core.NodeID]core.Instant // when the host last contacted others to lead or read
}

func newStateCounter(w *World, s *oracle) *stateCounter {
	return &stateCounter{w: w, oracle: s, lostElection: map[core.NodeID]core.Term{},
		lostPreVote: map[core.NodeID]bool{}, transfer: map[link]int64{},
		knowsRemoval: map[core.NodeID]bool{}, lastContact: map[core.NodeID]core.Instant{}}
}

// Sent implements Observer.
func (o *stateCounter) Sent(h *Host, m *core.Message) {
	switch m.Kind {
	case core.MsgAppend:
		o.led(h, m.Term)
		o.lastContact[h.ID] = o.w.now
	case core.MsgReadIndex:
		o.lastContact[h.ID] = o.w.now
	case core.MsgPreVote:
		o.offer(h, m)
	case core.MsgVote:
		if before := o.lostElection[h.ID]; before != 0 && before < m.Term {
			o.w.countState(StateVoteLost)
		}
		o.lostElection[h.ID], o.lostPreVote[h.ID] = m.Term, false
	case core.MsgSnapshotChunk:
		l := link{h.ID, m.To}
		if m.Offset > 0 && m.Offset < o.transfer[l] {
			o.w.countState(StateResumed)
		}
		o.transfer[l] = m.Offset + int64(len(m.Data))
	}
}

// offer handles a pre-vote. It counts only the first of the messages that go to all hosts.
func (o *stateCounter) offer(h *Host, m *core.Message) {
	if first := o.w.Hosts[0]; m.To != first.ID && (h != first || m.To != first.ID+1) {
		return
	}
	if o.lostPreVote[h.ID] {
		o.w.countState(StatePreVoteLost)
	}
	o.lostPreVote[h.ID] = true
}

// led handles a message of a leader.
func (o *stateCounter) led(h *Host, term core.Term) {
	if term <= o.term {
		return
	}
	if o.leader != 0 && o.leader != h.ID {
		o.w.countState(StateLeaderChanged)
		if o.oracle.membership.Joint() {
			o.w.countState(StateInherited)
		}
	}
	o.w.Report.Elected++
	o.term, o.leader, o.leaderSince = term, h.ID, o.w.now
	o.lostElection[h.ID], o.lostPreVote[h.ID] = 0, false
}

// Stepped implements Observer.
func (o *stateCounter) Stepped(h *Host) {
	if !o.knowsRemoval[h.ID] && o.oracle.lastStatus(h).Role == "removed" {
		o.knowsRemoval[h.ID] = true
		o.w.countState(StateDismissed)
	}
}

// Writing implements Observer. The oracle does not have the batch yet.
func (o *stateCounter) Writing(h *Host, batch []core.Update) {
	d := o.oracle.disk(h.ID)
	for i := range batch {
		u := &batch[i]
		if len(u.Entries) > 0 && u.Install == nil && u.Entries[0].Index <= d.last().Index {
			o.w.countState(StateTruncated)
			if e := d.entry(u.Entries[0].Index); e != nil && e.Term != u.Entries[0].Term {
				o.w.countState(StateOverwritten)
			}
		}
		if u.Install != nil && u.Install.Size > 0 {
			o.w.countState(StateInstalled)
		}
		if u.Snapshot != nil {
			o.w.countState(StateTaken)
		}
		for _, other := range o.w.Hosts {
			if u.Compact > o.oracle.disk(other.ID).last().Index {
				o.w.countState(StateLagged)
			}
		}
	}
}

// Stopped implements Observer.
func (o *stateCounter) Stopped(_ *Host, how StopKind) {
	if how == StopFailed {
		o.w.countState(StateFailed)
	}
}

// Ended implements Observer.
func (o *stateCounter) Ended(op *Operation) {
	switch {
	case op.Fate == Unknown:
		o.w.countState(StateUnknown)
	case op.Fate != Acked:
	case op.Query:
		o.queried(op)
	default:
		held, voters := 0, o.oracle.membership.With(core.Voter)
		for _, id := range voters {
			if o.oracle.disk(id).last().Index >= op.Reply.Index {
				held++
			}
		}
		if held == len(voters)/2+1 && held < len(voters) {
			o.w.countState(StateBarely)
		}
	}
}

// queried handles the answer to a query.
func (o *stateCounter) queried(op *Operation) {
	alone := o.lastContact[op.Host] < op.Call
	leads := o.oracle.lastStatus(o.w.Host(op.Host)).Role == "leader"
	switch {
	case op.Level == core.Linearizable && op.Call < o.leaderSince && o.leaderSince < op.Return:
		o.w.countState(StateReadAcross)
	case op.Level == core.Lease && leads && alone:
		o.w.countState(StateLeased)
	case op.Level == core.Bounded && !leads && alone:
		o.w.countState(StateBounded)
	}
	if op.waits {
		o.w.countState(StateWaited)
	}
}

// logStates holds states that nodes report in their log.
var logStates = map[string]State{
	"the log ends in a batch that was not finished; it is dropped": StateTorn,
	"the log was not closed":                          StateTorn,
	"log maintenance is postponed":                    StateUpkeep,
	"snapshot refused":                                StateRefused,
	"snapshot transfer abandoned":                     StateGivenUp,
	"no snapshot was taken; the log is not compacted": StateUnsaved,
}

// watchedLog is a slog.Handler that counts logStates.
type watchedLog struct{ w *World }

// Enabled implements slog.Handler.
func (watchedLog) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

// Handle implements slog.Handler.
func (l watchedLog) Handle(_ context.Context, r slog.Record) error {
	if s, ok := logStates[r.Message]; ok {
		l.w.countState(s)
	}
	return nil
}

// WithAttrs implements slog.Handler.
func (l watchedLog) WithAttrs([]slog.Attr) slog.Handler { return l }

// WithGroup implements slog.Handler.
func (l watchedLog) WithGroup(string) slog.Handler { return l }
