package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// TestLogSaysWhoLeadsAndWhyNobodyDoes cuts off the leader, and then all nodes.
func TestLogSaysWhoLeadsAndWhyNobodyDoes(t *testing.T) {
	w := newWorld(t, 5, 3)
	log := w.watch()
	old := w.awaitLeader()
	w.sleep(2 * second)
	cut := func(a, b core.NodeID) {
		w.cut[[2]core.NodeID{a, b}], w.cut[[2]core.NodeID{b, a}] = true, true
	}
	want := func(n int, words ...string) {
		t.Helper()
		if got := log.count(words...); got != n {
			t.Errorf("got %d lines with %q, want %d:\n%s", got, words, n, strings.Join(log.lines, "\n"))
		}
	}
	want(1, "INFO became leader", "a majority elected it", fmt.Sprint("node=", old.id))
	want(2, "INFO became follower", fmt.Sprint("leader=", old.id))

	second, third := core.NodeID(int(old.id)%3+1), core.NodeID(int(old.id+1)%3+1)
	cut(old.id, second)
	cut(old.id, third)
	w.sleep(minute)
	want(1, "WARN lost leadership", "no quorum: no majority answers", fmt.Sprint("node=", old.id))
	want(2, "INFO became leader")
	want(0, "WARN no leader")

	cut(second, third)
	w.sleep(minute)
	want(2, "WARN lost leadership")
	want(1, "WARN no leader", "no quorum: 1 of 3 voters; node ", "was last heard from ")

	clear(w.cut)
	w.sleep(minute)
	want(3, "INFO became leader")
	want(3, "WARN")
}

// TestLogOfLeadershipIsBounded changes the leader every second.
func TestLogOfLeadershipIsBounded(t *testing.T) {
	w := newWorld(t, 5, 1)
	log := w.watch()
	h := w.hosts[0].handler
	for term := core.Term(100); term < 1000; term++ {
		h.now += 1e9
		h.logRoleChange(engine.RoleChange{
			Group: core.DefaultGroup, Role: "follower", Term: term, Leader: core.NodeID(2 + term%2),
		})
	}
	if lines, most := len(log.lines), 900/60*(maxRoleLines+1)+maxRoleLines+1; lines > most ||
		log.count("WARN leadership keeps changing") < 10 {
		t.Errorf("got %d lines, want %d at most:\n%s", lines, most, strings.Join(log.lines, "\n"))
	}
}

// TestLeadingIsReportedBetweenFirstEntryAndLoss cuts off the leader, and stops the next one.
func TestLeadingIsReportedBetweenFirstEntryAndLoss(t *testing.T) {
	w := newWorld(t, 5, 3)
	leading := map[core.NodeID]core.Term{}
	for _, h := range w.hosts {
		h.handler.config.OnLeading = func(g core.GroupID, term core.Term) {
			if applied := h.handler.machine(g).at.Term; term != 0 && applied != term {
				t.Errorf("node %d reports term %d, and has applied term %d", h.id, term, applied)
			}
			leading[h.id] = term
		}
	}
	old := w.awaitLeader()
	w.run(minute, "report", func() bool { return leading[old.id] != 0 })
	for _, h := range w.hosts {
		w.cut[[2]core.NodeID{old.id, h.id}], w.cut[[2]core.NodeID{h.id, old.id}] = true, true
	}
	w.sleep(5 * second)
	next := w.awaitLeader()
	if leading[old.id] != 0 || leading[next.id] != next.handler.Status().Groups[0].Term {
		t.Errorf("got %v after node %d has replaced node %d", leading, next.id, old.id)
	}
	next.handler.fail(core.ErrCorrupt)
	if leading[next.id] != 0 {
		t.Errorf("got %v after node %d has failed", leading, next.id)
	}
}

// TestLogOfLeadershipIsBoundedForManyGroups changes the leaders of 600 groups at once.
func TestLogOfLeadershipIsBoundedForManyGroups(t *testing.T) {
	w := newWorld(t, 5, 1)
	w.awaitLeader()
	log := w.watch()
	h := w.hosts[0].handler
	for g := range core.GroupID(600) {
		h.logLeadership(&leadership{group: 10 + g}, "became follower")
	}
	h.logLeadership(&leadership{group: 10, warned: true}, "lost leadership")
	h.logLeadership(&leadership{group: core.DefaultGroup}, "became leader")
	w.sleep(2 * minute)
	if log.count("INFO became follower") != maxSharedRoleLines ||
		log.count("WARN lost leadership") != 1 || log.count("INFO became leader") != 1 ||
		log.count("INFO further messages", fmt.Sprint("messages=", 600-maxSharedRoleLines)) != 1 {
		t.Errorf("got:\n%s", strings.Join(log.lines, "\n"))
	}
}
