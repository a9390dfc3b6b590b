package rules

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func at(seconds int) time.Time { return time.Unix(2e9+int64(seconds), 0) }
func span(seconds int) Span    { return Span{at(seconds), at(seconds).Add(time.Millisecond)} }

// good returns a history in which three writes are made, and node 3 is cut off from second 20 on.
func good() *History {
	nodes := []Node{{ID: 1, API: "a"}, {ID: 2, API: "b"}, {ID: 3, API: "c"}}
	cut := Truth{Nodes: nodes, Cuts: []Cut{{3, 1}, {3, 2}}}
	h := &History{Start: at(0), Periods: []Period{{at(-10), Truth{Nodes: nodes}}, {at(20), cut}}}
	c := &Connection{Span: Span{at(0), at(19)}, At: nodes[2]}
	c.Messages = []Message{{At: at(0), Kind: Alive, ID: "1.0"}}
	var r Record
	for n := 1; n <= 3; n++ {
		r = Record{n, fmt.Sprint("id", n), core.Index(n), r.ID, r.Index, at(n).UnixMilli(), "m"}
		h.Ledger = append(h.Ledger, r)
		h.Calls = append(h.Calls, Call{
			Span: span(n), Via: HTTP, At: nodes[0], Reply: Reply{Outcome: Done}, Record: r,
			Request: Request{ID: r.ID, Want: Want{Meaning: "m"}},
		})
		c.Messages = append(c.Messages, Message{at(n), News, fmt.Sprint(n, ".1"), r})
	}
	c.Messages = append(c.Messages, Message{At: at(10), Kind: Alive, ID: "4.0"})
	h.Last = h.Calls[2]
	h.Streams = []*Stream{{Via: HTTP, Subject: Events, Connections: []*Connection{c}}}
	h.Calls = append(h.Calls, Call{
		Span: span(30), At: nodes[2], Request: Request{Want: Want{Doubt: true}},
		Reply: Reply{Outcome: Later},
	})
	h.Backups = []Backup{{Span: span(5), Index: 3, Head: r}}
	done := Call{Span: span(31), Reply: Reply{Outcome: Done}}
	h.Probes = []Probe{
		{Span: span(30), At: nodes[0], Live: 200, Ready: 200, Write: done, Read: done},
		{Span: span(30), At: nodes[2], Live: 200, Ready: 503, Write: h.Calls[3], Read: h.Calls[3]},
	}
	h.Overviews = []Overview{{span(10), nodes[0], diagnose.Overview{Nodes: []diagnose.Row{
		{Node: 1, Endpoint: "a"}, {Node: 2, Endpoint: "b"}, {Node: 3, Endpoint: "c"},
	}}}}
	h.Reports = []Report{{Span: span(30), Report: diagnose.Report{
		Headline: "3 voters",
		Findings: []diagnose.Finding{{Cause: "one_way", Nodes: []core.NodeID{1, 3}}},
	}}}
	return h
}

// reportWhole adds a report from before the cut, with a finding about node 3.
func reportWhole(h *History, cause string) *Report {
	h.Reports = append(h.Reports, Report{Span: span(10), Report: diagnose.Report{
		Headline: "3 voters", Findings: []diagnose.Finding{{Cause: cause, Nodes: []core.NodeID{3}}},
	}})
	return &h.Reports[len(h.Reports)-1]
}

// TestEachCheckerRejectsItsViolations, and no other checker does.
func TestEachCheckerRejectsItsViolations(t *testing.T) {
	conn := func(h *History) *Connection { return h.Streams[0].Connections[0] }
	for what, c := range map[string]struct {
		rule  string
		spoil func(*History)
	}{
		"nothing":            {"", func(*History) {}},
		"a lost write":       {"writes", func(h *History) { h.Ledger = h.Ledger[:2] }},
		"a repeated write":   {"writes", func(h *History) { h.Ledger = append(h.Ledger, h.Ledger[0]) }},
		"a refused write":    {"writes", func(h *History) { h.Calls[0].Outcome = Later }},
		"another meaning":    {"1 meaning", func(h *History) { h.Calls[0].Want.Meaning = "n" }},
		"a cached answer":    {"1 meaning", func(h *History) { h.Calls[0].MayCache = true }},
		"an old backup":      {"2 backups", func(h *History) { h.Backups[0].Head = h.Ledger[1] }},
		"no position":        {"3 streams", func(h *History) { conn(h).Messages[1].ID = "" }},
		"a needless lost":    {"3 streams", func(h *History) { conn(h).Messages[4].Kind = Lost }},
		"alive and behind":   {"3 streams", func(h *History) { conn(h).Messages[4].ID = "3.0" }},
		"alive and cut off":  {"3 streams", func(h *History) { conn(h).Messages[4].At = at(30) }},
		"open and cut off":   {"3 streams", func(h *History) { conn(h).End = at(40) }},
		"a late event":       {"3 streams", func(h *History) { conn(h).Messages[3].At = at(4) }},
		"ready and cut off":  {"4 readiness", func(h *History) { h.Probes[1].Ready = 200 }},
		"ready and failing":  {"4 readiness", func(h *History) { h.Probes[0].Read.Outcome = Later }},
		"not alive":          {"4 readiness", func(h *History) { h.Probes[1].Live = 503 }},
		"refusing, cut off":  {"5 refusals", func(h *History) { h.Calls[3].Outcome = Refused }},
		"a member not found": {"6 members", func(h *History) { h.Overviews[0].Nodes[2].Error = "no" }},
		"nothing is wrong":   {"7 findings", func(h *History) { h.Reports[0].Findings = nil }},
		"a wrong cause": {"7 findings", func(h *History) {
			h.Reports[0].Findings[0].Cause = "partition"
		}},
		"a low disk":       {"", func(h *History) { reportWhole(h, "disk_low").Confirmed = []int{0} }},
		"a disk with room": {"7 findings", func(h *History) { reportWhole(h, "disk_low") }},
		"a whole history":  {"7 findings", func(h *History) { reportWhole(h, "history_short") }},
		"unready and cut off": {"", func(h *History) {
			reportWhole(h, "replica_not_ready").Span = span(30)
			h.Reports[1].Findings = append(h.Reports[1].Findings, h.Reports[0].Findings...)
		}},
		"unready without room": {"", func(h *History) {
			reportWhole(h, "replica_not_ready")
			h.Periods[0].Causes = []string{"no_room"}
		}},
		"unready beside an unrelated cause": {"7 findings", func(h *History) {
			reportWhole(h, "replica_not_ready")
			h.Periods[0].Causes = []string{"shared_zone"}
		}},
		"unready beside the cut of others": {"7 findings", func(h *History) {
			reportWhole(h, "replica_not_ready")
			h.Periods[0].Cuts = []Cut{{1, 2}}
			h.Reports[1].Findings = append(h.Reports[1].Findings,
				diagnose.Finding{Cause: "one_way", Nodes: []core.NodeID{1, 2}})
		}},
		"a time ahead": {"7 findings", func(h *History) {
			h.Calls[2].Span = Span{at(-9), at(-8)}
			h.Calls, h.Ledger, h.Streams = h.Calls[2:], nil, nil
		}},
		"a gap": {"3 streams", func(h *History) {
			conn(h).Messages = slices.Delete(conn(h).Messages, 2, 3)
		}},
		"a gap at the start": {"3 streams", func(h *History) {
			conn(h).Messages = slices.Delete(conn(h).Messages, 1, 2)
		}},
	} {
		h := good()
		c.spoil(h)
		for _, v := range h.Check() {
			if err := v.Err(); (err != nil) != (v.Rule == c.rule) {
				t.Errorf("%s: rule %s: got %v", what, v.Rule, err)
			}
		}
	}
}

func TestTruthSaysWhereRequestsWork(t *testing.T) {
	for _, c := range []struct {
		third State
		cuts  []Cut
		want  string // for the gateway and the nodes: + must work, - must fail, ? either
	}{
		{Running, nil, "++++"},
		{Silent, nil, "+++-"},
		{Running, []Cut{{1, 2}}, "+??+"},
		{Running, []Cut{{1, 3}, {2, 3}}, "+++-"},
		{Killed, []Cut{{1, 2}}, "----"},
	} {
		truth, got := Truth{Nodes: []Node{{ID: 1}, {ID: 2}, {ID: 3, State: c.third}}, Cuts: c.cuts}, ""
		for id := range core.NodeID(4) {
			got += map[[2]bool]string{{true, false}: "+", {false, true}: "-", {}: "?"}[[2]bool{
				truth.mustWork(id), truth.mustFail(id),
			}]
		}
		if got != c.want {
			t.Errorf("%v: got %s, want %s", truth, got, c.want)
		}
	}
}
