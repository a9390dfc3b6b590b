package raft

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Errors returned by Transfer for the chosen node.
var (
	// ErrTransfer is returned for a node that cannot become leader.
	ErrTransfer = errors.New("raft: node cannot take over")
	// ErrBarred is returned for a voter that has reported that it must not lead at the moment; see
	// Bar. It wraps ErrTransfer.
	ErrBarred = fmt.Errorf("%w: it may not lead", ErrTransfer)
)

// transfer is the leadership transfer in progress (thesis §3.10).
type transfer struct {
	to         core.NodeID // the target; zero: none
	ticks      int         // ticks since it began
	requested  bool        // MsgTimeoutNow was sent since the last heartbeat
	leaseEnded bool        // MsgTimeoutNow was sent in this term: the target may campaign at any time
	retiring   bool        // this leader was removed and waits to step down: see stepDownIfRemoved
}

// blocksProposals reports whether Propose must refuse entries.
func (t *transfer) blocksProposals() bool { return t.to != 0 || t.retiring }

// Transfer starts a leadership transfer to a voter or, with zero, to the most up-to-date voter that
// answers (thesis §3.10). Propose returns core.ErrBusy until the transfer is complete, or is
// abandoned after ElectionTicks, so that the target can catch up.
//
// Errors: *core.NotLeaderError; core.ErrBusy during a transfer to another node; ErrTransfer if the
// node is not a voter or already leads or, with zero, if no other voter answers; ErrBarred if the
// node must not lead.
func (r *Raft) Transfer(to core.NodeID) error {
	switch {
	case r.err != nil:
		return r.err
	case !r.leads():
		return &core.NotLeaderError{Leader: r.leader}
	case to == 0:
		p := r.transferTarget()
		if p == nil {
			return fmt.Errorf("%w: no other voter that may lead answers", ErrTransfer)
		}
		to = p.id
	}
	p := r.peer(to)
	switch {
	case to == r.config.ID:
		return fmt.Errorf("%w: node %d is already the leader", ErrTransfer, to)
	case p == nil || p.member.Role&core.Voter == 0:
		return fmt.Errorf("%w: node %d is not a voter", ErrTransfer, to)
	case !p.counts:
		return fmt.Errorf("%w: node %d votes with another disk", ErrTransfer, to)
	case p.barred():
		return fmt.Errorf("%w, says node %d", ErrBarred, to)
	case r.transfer.to != 0 && r.transfer.to != to:
		return core.ErrBusy
	case r.transfer.to == 0:
		r.transfer = transfer{to: to, leaseEnded: r.transfer.leaseEnded}
	}
	return nil
}

// transferTarget returns the voter with the longest matching log among those that answer, or nil.
// One that yields is chosen only if there is no other.
func (r *Raft) transferTarget() *peer {
	var best *peer
	for i := range r.peers {
		p := &r.peers[i]
		if p.id == r.config.ID || !p.remainsVoter() || !p.recentlyActive() || p.barred() {
			continue
		}
		if best == nil || best.yields() && !p.yields() ||
			best.yields() == p.yields() && p.match > best.match {
			best = p
		}
	}
	return best
}

// transferByPriority starts a transfer to the caught-up voter with the lowest priority, if that is
// lower than the leader's. Among equals it chooses the longest matching log, which suggests the
// fastest disk. A voter that did not take over before is not asked again in this term, because
// proposals are refused while the leader waits for it; only a reluctant leader keeps asking.
func (r *Raft) transferByPriority() {
	var best *peer
	for i := range r.peers {
		p := &r.peers[i]
		if !p.current || p.declined && !r.reluctant || p.priority >= r.priority() || !p.remainsVoter() {
			continue
		}
		if best == nil || p.priority < best.priority ||
			p.priority == best.priority && p.match > best.match {
			best = p
		}
	}
	if best == nil || best.id == r.config.ID || r.transfer.to != 0 || !r.Settled() {
		return
	}
	r.transfer = transfer{to: best.id, leaseEnded: r.transfer.leaseEnded}
	if r.yielding > 0 {
		r.staged.yieldsTo = best.id
	}
}

// sendTimeoutNow tells the target to campaign once it has the whole log (thesis §3.10).
func (r *Raft) sendTimeoutNow() {
	t := &r.transfer
	if t.to == 0 || t.requested || r.peer(t.to).match < r.log.last.Index {
		return
	}
	t.requested, t.leaseEnded = true, true
	r.send(core.Message{Kind: core.MsgTimeoutNow, To: t.to})
}

// tickTransfer repeats MsgTimeoutNow with each heartbeat, as it may have been lost, and gives up
// the transfer after an election timeout.
func (r *Raft) tickTransfer() {
	t := &r.transfer
	if t.to == 0 {
		return
	}
	if t.ticks++; t.ticks >= r.config.ElectionTicks {
		r.peer(t.to).declined = true
		*t = transfer{leaseEnded: t.leaseEnded}
		return
	}
	t.requested = t.requested && r.heartbeatElapsed > 0
}
