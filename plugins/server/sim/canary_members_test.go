package sim

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// member returns a membership entry with these roles for the nodes from 1 on.
func member(term core.Term, i core.Index, roles ...core.Role) core.Entry {
	var m core.Membership
	for id, role := range roles {
		m.Members = append(m.Members, core.Member{ID: core.NodeID(id + 1), Role: role})
	}
	e := at(term, i)
	e.Kind = core.EntryMembership
	e.Data, _ = m.AppendBinary(nil) // the error is always nil
	return e
}

// TestMembershipsDecide lets the leader commit a membership entry that some hosts hold.
func TestMembershipsDecide(t *testing.T) {
	both := core.Voter | core.Outgoing
	for _, canary := range []struct {
		what, rule string
		roles      []core.Role
		holders    []core.NodeID
	}{
		{"both halves", "", []core.Role{both, both, both, core.Voter, core.Voter},
			[]core.NodeID{1, 2, 4}},
		{"the half that was", "commit", []core.Role{both, both, both, core.Voter, core.Voter},
			[]core.NodeID{1, 2}},
		{"the half that will be", "commit", []core.Role{both, core.Outgoing, core.Outgoing},
			[]core.NodeID{1}},
		{"voters", "", []core.Role{core.Voter, core.Voter, core.Learner}, []core.NodeID{1, 2}},
		{"a learner", "commit", []core.Role{core.Voter, core.Voter, core.Learner},
			[]core.NodeID{1, 3}},
	} {
		c := newFixture(func(s *oracle) []Observer { return []Observer{s, newCommitChecker(s)} })
		firstTerm(c)
		for len(c.w.Hosts) < len(canary.roles) {
			c.w.oracle = c.s
			c.w.addHost("")
		}
		e := member(1, 3, canary.roles...)
		for _, id := range canary.holders {
			c.hard(id, 1, 1, at(1, 1), at(1, 2), e)
		}
		c.w.now += Second // so that the previous membership does not count
		c.leads(1, 1, 3, 3)
		violated(t, c.w, canary.rule, canary.what)
		if got := c.s.membershipIndex; canary.rule == "" && got != 3 {
			t.Errorf("%s: the membership of index %d is in force", canary.what, got)
		}
	}
}

// TestBoundedByWhatWasHeard answers bounded queries after index 5 was acknowledged. At time 100 the
// host received commit index 4.
func TestBoundedByWhatWasHeard(t *testing.T) {
	for _, canary := range []struct {
		what, rule string
		index      core.Index
		within     core.Instant
	}{
		{"what was heard, within the bound", "", 4, 50},
		{"what was heard, too long ago", "bounded", 4, 10},
		{"less than what was heard", "bounded", 3, 50},
		{"all, long after", "", 5, 10},
	} {
		c := newFixture(func(s *oracle) []Observer { return []Observer{newBoundedChecker(s.w)} })
		c.ends(operation(0, Acked, 5, "OK", "put", "a"))
		c.w.now = 100
		c.w.tell(func(o Observer) {
			o.Delivered(c.w.Host(1), &core.Message{Kind: core.MsgAppend, Commit: 4})
		})
		op := operation(120, Acked, canary.index, nil, "get")
		op.Level, op.MaxStale, op.clock = core.Bounded, canary.within, 120
		c.ends(op)
		violated(t, c.w, canary.rule, canary.what)
	}
}

// TestLeasesAreJudgedWhileClocksAreRight answers a read under a lease without an acknowledged
// write, before and after a clock exceeds the promised drift.
func TestLeasesAreJudgedWhileClocksAreRight(t *testing.T) {
	for broken, rule := range map[core.Instant]string{0: "real time", 200: "real time", 15: ""} {
		c := newFixture(func(s *oracle) []Observer { return []Observer{newOrderChecker(s.w)} })
		c.w.driftExceeded = broken
		op := operation(20, Acked, 4, nil, "get")
		op.Level = core.Lease
		c.ends(operation(0, Acked, 5, "OK", "put", "a"), op)
		violated(t, c.w, rule, "a read under a lease")
	}
}

// TestReadsWaitForTheirIndex answers queries below and at AtLeast.
func TestReadsWaitForTheirIndex(t *testing.T) {
	c := newAppliedFixture(newReadsChecker)
	op := stale(operation(20, Acked, 4, nil, "get"))
	op.AtLeast = 4
	c.ends(op)
	violated(t, c.w, "", "no less than it asked for")
	op = stale(operation(40, Acked, 4, nil, "get"))
	op.AtLeast = 5
	c.ends(op)
	violated(t, c.w, "reads", "less than it asked for")
}

// TestDecidersAreSpared checks that no fault damages a disk or removes a voter that a possible
// membership needs for a quorum.
func TestDecidersAreSpared(t *testing.T) {
	w := watched(t, Options{Seed: 1})
	if err := w.converge(w.Hosts); err != nil {
		t.Fatal(err)
	}
	if h := w.Hosts[0]; !w.canLose(h) || !w.allowsChange(withoutMember(h.ID)) {
		t.Error("one of three healthy hosts cannot be spared")
	}
	w.pendingChanges = 1
	if w.canLose(w.Hosts[0]) {
		t.Error("a host can be spared while the membership may change in any way")
	}
	w.pendingChanges, w.Hosts[1].damaged = 0, true
	if w.canLose(w.Hosts[0]) || w.allowsChange(withoutMember(1)) || !w.allowsChange(withoutMember(2)) {
		t.Error("with one disk damaged, another voter can be spared, or that one cannot")
	}
}
