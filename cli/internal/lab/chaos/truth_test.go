package main

import (
	"slices"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// TestTruthFollowsTheFaults also has a lane that heals a node which another lane has removed.
func TestTruthFollowsTheFaults(t *testing.T) {
	node := func(id core.NodeID) *testcluster.Node {
		return &testcluster.Node{Place: testcluster.Place{ID: id}}
	}
	c, gateway, one, two := &cluster{}, node(0), node(1), node(2)
	c.truth.setState(one, rules.Running)
	c.truth.setState(two, rules.Running)
	var got []string
	c.truth.tell = func(now rules.Truth) { got = append(got, now.String()) }
	c.finding(c.signal(one, syscall.SIGSTOP))
	c.truth.setCuts([]link{{2, 1}})
	c.finding(c.signal(one, syscall.SIGCONT))
	c.truth.setCuts(nil)
	c.truth.vaguely(func() {
		c.finding(c.signal(two, syscall.SIGTERM))
		c.finding(c.remove(two))
		c.finding(c.start(two))
	})
	c.finding(c.signal(gateway, syscall.SIGKILL))
	want := []string{
		"nodes [1 2] {node 1 silent}", "nodes [1 2] {node 1 silent, cut 2>1}", "nodes [1 2] {cut 2>1}",
		"nodes [1 2] {}", "nodes [1 2] {vague}", "nodes [1 2] {node 2 stopped, vague}",
		"nodes [1] {vague}", "nodes [1] {vague}", "nodes [1] {}", "nodes [1] {the gateway killed}",
	}
	if !slices.Equal(got, want) || c.hasFindings() {
		t.Errorf("got  %q, %v\nwant %q", got, c.findings, want)
	}
}

func TestRuleThatJudgedNothingFails(t *testing.T) {
	if violations(rules.Verdict{}) == nil {
		t.Error("a checker without observations has passed")
	}
	v := rules.Verdict{Judged: map[string]int{"calls": 1}}
	if err := violations(v); err != nil {
		t.Error(err)
	}
	v.Violations = []string{"wrong"}
	if violations(v) == nil {
		t.Error("a violation has passed")
	}
}
