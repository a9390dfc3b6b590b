package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// answered returns a client whose writes got these answers, 100 ms apart.
func answered(answers ...error) *writer {
	w := &writer{}
	for i, err := range answers {
		at := time.Duration(i+1) * 100 * time.Millisecond
		w.writes = append(w.writes, request{at - 10*time.Millisecond, at, err})
	}
	return w
}

// TestAuditFindsWhatIsWrong has one client with seven writes, and different ledgers of a node.
func TestAuditFindsWhatIsWrong(t *testing.T) {
	unknown := fmt.Errorf("put: %w", core.ErrUnknownOutcome)
	refused := errors.New("refused")
	writers := []*writer{answered(), answered(nil, nil, refused, nil, unknown, unknown, nil)}
	at := func(number int) writeID { return writeID{1, number} }
	for name, c := range map[string]struct {
		ledger ledger
		want   string
	}{
		"good": {ledger{map[int]int{1: 7}, map[writeID]int{at(4): 3, at(6): 5}, nil}, ""},
		"an unknown one comes late": {
			ledger{map[int]int{1: 7}, map[writeID]int{at(4): 3, at(7): 5}, map[writeID]int{at(6): 1}}, ""},
		"the last is lost": {
			ledger{map[int]int{1: 6}, map[writeID]int{at(4): 3}, nil}, "1 acknowledged writes are lost, 0"},
		"two are lost": {
			ledger{map[int]int{1: 7}, map[writeID]int{at(4): 2, at(2): 1}, nil}, "2 acknowledged"},
		"all are lost": {ledger{}, "4 acknowledged"},
		"one is twice": {
			ledger{map[int]int{1: 7}, map[writeID]int{at(4): 3}, map[writeID]int{at(2): 1}}, "lost, 1 are"},
		"a refused one is": {ledger{map[int]int{1: 7}, nil, nil}, "1 are present although"},
		"one nobody made": {
			ledger{map[int]int{1: 8}, map[writeID]int{at(4): 3}, nil}, "1 are present although"},
	} {
		acked, err := c.ledger.audit(writers)
		switch {
		case c.want == "" && (err != nil || acked != 4):
			t.Errorf("%s: got %d, %v", name, acked, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// TestOrderIsLookedFor has client 0 write three times, at 100, 200 and 300 ms, and client 1 read.
func TestOrderIsLookedFor(t *testing.T) {
	const ms = time.Millisecond
	unknown := fmt.Errorf("put: %w", core.ErrUnknownOutcome)
	for _, c := range []struct {
		third error
		reads [][3]int // call and answer in ms, and what was read
		good  bool
	}{
		{nil, nil, true},
		{nil, [][3]int{{0, 50, 0}, {110, 120, 1}, {210, 400, 3}}, true},
		{nil, [][3]int{{210, 220, 1}}, false}, // stale
		{nil, [][3]int{{110, 120, 2}}, false}, // not yet written
		{nil, [][3]int{{80, 330, 2}, {340, 350, 3}}, true},
		{nil, [][3]int{{280, 292, 3}, {294, 296, 2}}, false}, // back in time
		{unknown, [][3]int{{310, 320, 2}, {900, 910, 3}}, true},
		{errors.New("refused"), [][3]int{{310, 320, 3}}, false},
	} {
		writers := []*writer{answered(nil, nil, c.third), answered()}
		for _, r := range c.reads {
			times := request{time.Duration(r[0]) * ms, time.Duration(r[1]) * ms, nil}
			writers[1].reads = append(writers[1].reads, read{times, writeID{0, r[2]}})
		}
		reads, err := linearizable(writers)
		if (err == nil) != c.good || c.good && reads != len(c.reads) {
			t.Errorf("third write %v, reads %v: got %d, %v, want order %v", c.third, c.reads, reads, err,
				c.good)
		}
	}
	failed := answered()
	failed.reads = []read{{request: request{err: errors.New("no answer")}}}
	if _, err := linearizable([]*writer{failed}); err == nil {
		t.Error("a read that failed passed")
	}
}

// TestAnswersOfACommandLine reads lines that raft-client prints for calls.
func TestAnswersOfACommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"(nil) leader=1 index=3":                       "",
		`{"a":1} leader=1 index=3`:                     "",
		`{"error":"not_leader","leader":"node1"}`:      "not_leader",
		`{"error":"timeout","outcome":"unknown"}`:      core.ErrUnknownOutcome.Error(),
		`{"error":"error","message":"no","line":1000}`: `"message":"no"`,
	} {
		err := errorOf([]byte(line))
		if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) ||
			errors.Is(err, core.ErrUnknownOutcome) != strings.Contains(line, "unknown") {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestFiguresOfAStep(t *testing.T) {
	l := &load{writers: []*writer{
		answered(slices.Repeat([]error{nil}, 10)...),
		answered(nil, nil, errors.New("refused")),
	}}
	l.writers[0].writes[5].call = 0 // it took 600 ms
	f := l.figures(150*time.Millisecond, 1500*time.Millisecond)
	if f.acked != 10 || f.pause != 500*time.Millisecond || f.worst != 600*time.Millisecond ||
		f.p99 != 10*time.Millisecond || f.failed["refused"] != 1 {
		t.Errorf("got %+v", f)
	}
}

// TestReportFails has one result at a time that must fail the run.
func TestReportFails(t *testing.T) {
	for name, c := range map[string]struct {
		answer error
		pause  time.Duration
		kind   kind
		want   bool
	}{
		"good":               {nil, time.Second, changes, true},
		"a pause":            {nil, 50 * time.Millisecond, changes, false},
		"the leader's death": {nil, 50 * time.Millisecond, kills, true},
		"a failed write":     {errors.New("no"), time.Second, changes, false},
	} {
		r := &report{load: &load{writers: []*writer{answered(nil, c.answer, nil)}}}
		var out strings.Builder
		r.out, r.pause = &out, c.pause
		r.rows = []row{{step{"step", nil, c.kind}, 0, 0, 400 * time.Millisecond}}
		if got := r.print(); got != c.want {
			t.Errorf("%s: passed %v\n%s", name, got, &out)
		}
	}
}
