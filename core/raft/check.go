package raft

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Check returns an error that names a violated invariant, or nil. The numbers are those in the
// package comment. It is meant for tests: it reads every entry in memory.
func (r *Raft) Check() error {
	for i, check := range []func(*Raft) string{
		(*Raft).checkOrder, (*Raft).checkDurable, (*Raft).checkLog, (*Raft).checkTerms,
		(*Raft).checkLeader, (*Raft).checkPeers, (*Raft).checkMemberships, (*Raft).checkByteCounters,
		(*Raft).checkDisks,
	} {
		if broken := check(r); broken != "" {
			return fmt.Errorf("raft: node %d breaks invariant %d: %s", r.config.ID, i+1, broken)
		}
	}
	return nil
}

func (r *Raft) checkOrder() string {
	start, last, snapshot := r.log.start.Index, r.log.last.Index, r.snapshot.Index
	if r.restoring != 0 {
		if r.restoring > r.applying || r.applied >= r.restoring {
			return fmt.Sprintf("restoring %d, applying %d, applied %d",
				r.restoring, r.applying, r.applied)
		}
	} else if start > r.applied || r.applied > r.applying {
		return fmt.Sprintf("start %d, applied %d, applying %d", start, r.applied, r.applying)
	}
	if start > snapshot || snapshot > r.commit || r.commit > last || r.applying > r.commit {
		return fmt.Sprintf("start %d, snapshot %d, applying %d, commit %d, last %d",
			start, snapshot, r.applying, r.commit, last)
	}
	return ""
}

func (r *Raft) checkDurable() string {
	durable := r.log.durable
	if durable > r.log.last.Index || r.applying > max(durable, r.restoring, r.snapshot.Index) {
		return fmt.Sprintf("durable %d, last %d, applying %d, restoring %d",
			durable, r.log.last.Index, r.applying, r.restoring)
	}
	for i := range r.writes.Len() {
		if w := r.writes.At(i); w.logEnd > r.log.last.Index || w.logEnd >= r.log.unwritten {
			return fmt.Sprintf("write %d claims %d, last %d, unwritten %d",
				w.seq, w.logEnd, r.log.last.Index, r.log.unwritten)
		}
	}
	return ""
}

func (r *Raft) checkLog() string {
	l, bytes := &r.log, 0
	at := core.Position{Index: l.firstCached() - 1}
	for i := range l.chunks {
		sum := 0
		for k := range l.chunks[i].entries {
			e := &l.chunks[i].entries[k]
			if e.Index != at.Index+1 || e.Term < at.Term {
				return fmt.Sprintf("%v in memory after %v", e.Position, at)
			}
			at, sum = e.Position, sum+e.Size()
		}
		if len(l.chunks[i].entries) == 0 || sum != l.chunks[i].bytes {
			return fmt.Sprintf("chunk %d counts %d bytes, has %d", i, l.chunks[i].bytes, sum)
		}
		bytes += sum
	}
	switch {
	case len(l.chunks) > 0 && at != l.last, l.start.Index > l.last.Index:
		return fmt.Sprintf("start %v, memory ends at %v, last %v", l.start, at, l.last)
	case l.unwritten > l.last.Index+1, l.firstCached() > l.unwritten:
		return fmt.Sprintf("unwritten %d, in memory from %d, last %d",
			l.unwritten, l.firstCached(), l.last.Index)
	case bytes != l.bytes:
		return fmt.Sprintf("log counts %d bytes in memory, has %d", l.bytes, bytes)
	}
	return ""
}

func (r *Raft) checkTerms() string {
	if r.log.last.Term > r.term || r.durableHard.Term > r.term ||
		r.durableHard.Term == r.term && r.durableHard.Vote != 0 && r.durableHard.Vote != r.votedFor {
		return fmt.Sprintf("last %v, term %d, vote %d, durable %v",
			r.log.last, r.term, r.votedFor, r.durableHard)
	}
	return ""
}

func (r *Raft) checkLeader() string {
	if r.role != Leader {
		return ""
	}
	term, err := r.log.term(max(r.termStart, r.log.start.Index))
	namesOther := r.leader != 0 && !r.leads()
	if namesOther || err != nil || term != r.term {
		return fmt.Sprintf("leader %d, first entry %d of term %d (%v), want term %d",
			r.leader, r.termStart, term, err, r.term)
	}
	return ""
}

func (r *Raft) checkPeers() string {
	members := r.memberships[len(r.memberships)-1].membership.Members
	if len(members) != len(r.peers) {
		return fmt.Sprintf("%d peers for %d members", len(r.peers), len(members))
	}
	for i := range r.peers {
		p := &r.peers[i]
		switch {
		case p.id != members[i].ID:
			return fmt.Sprintf("peer %d is node %d, want %d", i, p.id, members[i].ID)
		case r.role != Leader || p.id == r.config.ID:
		case p.match >= p.next, p.next > r.log.last.Index+1,
			p.state != Replicating && p.inflight.len() > 0, p.inflight.len() > r.config.MaxInflight:
			return fmt.Sprintf("node %d %v: match %d, next %d, last %d, in flight %d",
				p.id, p.state, p.match, p.next, r.log.last.Index, p.inflight.len())
		}
	}
	return ""
}

func (r *Raft) checkMemberships() string {
	for i := range r.memberships {
		if i > 0 && r.memberships[i].index <= max(r.memberships[i-1].index, r.snapshot.Index) ||
			r.memberships[i].index > r.log.last.Index || r.memberships[0].index > r.snapshot.Index {
			return fmt.Sprintf("membership %d of %d is from %d, snapshot %d, last %d",
				i, len(r.memberships), r.memberships[i].index, r.snapshot.Index, r.log.last.Index)
		}
	}
	return ""
}

func (r *Raft) checkDisks() string {
	m := r.membership()
	for i := range r.peers {
		p := &r.peers[i]
		counts := p.member.Role&(core.Voter|core.Outgoing) != 0 &&
			(!m.Placed || p.disk != 0 && p.disk == p.member.Disk)
		if p.counts != counts {
			return fmt.Sprintf("node %d with disk %v counts: %v; %v", p.id, p.disk, p.counts, m)
		}
	}
	return ""
}

func (r *Raft) checkByteCounters() string {
	counters := []*byteCounter{&r.uncommitted, &r.unapplied}
	for i := range r.peers {
		counters = append(counters, &r.peers[i].inflight)
	}
	for i, c := range counters {
		sum := 0
		for k := range c.batches.Len() {
			sum += c.batches.At(k).bytes
		}
		if sum != c.bytes {
			return fmt.Sprintf("byte counter %d counts %d bytes, has %d", i, c.bytes, sum)
		}
	}
	if r.role != Leader && r.uncommitted.len() > 0 ||
		r.applying == r.applied && r.unapplied.len() > 0 {
		return fmt.Sprintf("uncommitted %d, applying %d",
			r.uncommitted.len(), r.unapplied.len())
	}
	return ""
}
