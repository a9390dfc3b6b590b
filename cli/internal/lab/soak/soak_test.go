package main

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func levelTable() table {
	t := make(table, parts)
	for i := range t {
		t[i] = row{Median: 5 * time.Millisecond, P99: 30 * time.Millisecond, Heap: 200 * mib}
		t[i].backups, t[i].Longest = 900*mib, time.Second
		for n := range nodes {
			t[i].nodes[n] = usage{
				resident: []int64{200 * mib}, used: []int64{80 * mib}, disk: []int64{700 * mib},
				files: []int64{30}, retained: core.RetainedLog{Index: core.Index(i / 4)},
			}
		}
	}
	return t
}

func TestFiguresThatGrowDoNotLevelOff(t *testing.T) {
	if err := levelTable().checkLevel(); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*row){
		"median latency":          func(r *row) { r.Median *= 2 },
		"p99 latency":             func(r *row) { r.P99 *= 3 },
		"longest call":            func(r *row) { r.Longest *= 6 },
		"memory of the load":      func(r *row) { r.Heap *= 2 },
		"backups":                 func(r *row) { r.backups += r.backups / 4 },
		"node 1: resident memory": func(r *row) { r.nodes[0].resident[0] += 40 * mib },
		"node 2: memory in use":   func(r *row) { r.nodes[1].used[0] += 20 * mib },
		"node 3: disk":            func(r *row) { r.nodes[2].disk[0] += 150 * mib },
		"node 1: open files":      func(r *row) { r.nodes[0].files[0] += 11 },
		"node 2: open files":      func(r *row) { r.nodes[1].files = nil },
		"node 3: the retained":    func(r *row) { r.nodes[2].retained.Index = 0 },
	} {
		figures := levelTable()
		change(&figures[parts-1])
		if err := figures.checkLevel(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestEventExcusesOnlyItsOwnFindings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a alarms
		down := func(id core.NodeID) []finding {
			return []finding{{Cause: "down", Nodes: []core.NodeID{id}}}
		}
		end, asked := a.excuse(ofRestart(1)), time.Now()
		a.add(asked, down(1))
		<-time.After(time.Second)
		end()
		a.add(asked, down(1))
		if _, err := a.result(); err != nil {
			t.Fatal(err)
		}
		a.add(asked, down(2))
		a.add(asked, []finding{{Cause: "disk_slow", Nodes: []core.NodeID{1}}})
		a.add(time.Now(), down(1))
		const want = "disk_slow in 1 of 5 answers\ndown in 2 of 5 answers"
		if _, err := a.result(); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	})
}

func TestReplacementExcusesOnlyTheEmptyNode(t *testing.T) {
	first := ofReplacement(testcluster.Place{ID: 1, API: "127.0.1.1:8101"})
	second := ofReplacement(testcluster.Place{ID: 2, API: "127.0.1.2:8101"})
	for _, f := range []finding{
		{Cause: "down", Nodes: []core.NodeID{1}},
		{Cause: "waiting", Nodes: []core.NodeID{1}},
		{Cause: "not_counted", Nodes: []core.NodeID{1}},
		{Cause: "waiting", Evidence: []byte(`["a node does not answer here at 127.0.1.1:8101"]`)},
	} {
		if !first(f) || second(f) || ofRestart(1)(f) != (f.Cause == "down") {
			t.Errorf("the wrong events explain %s of the nodes %v", f.Cause, f.Nodes)
		}
	}
}

func TestReplayMayDifferOnlyInTheCurrency(t *testing.T) {
	for report, isRight := range map[string]bool{
		`{"differ":1,"groups":[{"fields":["result.currency"]}]}`:                true,
		`{"differ":1,"groups":[{"fields":["result.currency","orders.cents"]}]}`: false,
		`{"differ":1,"groups":[{"fields":["result.currency"]}],"skipped":1}`:    false,
		`{"error":"forbidden"}`: false,
	} {
		var r replay
		if err := json.Unmarshal([]byte(report), &r); err != nil {
			t.Fatal(err)
		}
		if err := r.check(); (err == nil) != isRight {
			t.Errorf("%s: got %v", report, err)
		}
	}
}

func TestCostsAreForOneCall(t *testing.T) {
	old, oldErr := parseHostTime("cpu  1 1 1 1 1 1 1 1 0 0\ncpu0 1")
	now, err := parseHostTime("cpu  201 51 41 501 151 5 7 51 0 0\ncpu0 1")
	if oldErr != nil || err != nil {
		t.Fatal(oldErr, err)
	}
	const ms = time.Millisecond
	text := table{{
		Calls: 1000, leader: 2, host: now.since(old), syncs: []time.Duration{9 * ms, ms, 2 * ms},
		processor: [...]time.Duration{100 * ms, 200 * ms, 300 * ms, 400 * ms, 500 * ms, 600 * ms},
	}}.costs()
	got := strings.Fields(text[strings.LastIndex(text, "sync max"):])[2:]
	want := strings.Fields("1 2 100 200 300 400 500 600 900 50.0 15.0 5.0 2.00 9.00")
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMemoryStatOfBothVersionsOfCgroups(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/docker/a\n":                        "/sys/fs/cgroup/docker/a/memory.stat",
		"5:pids:/b\n4:memory:/docker/a\n0::/\n": "/sys/fs/cgroup/memory/docker/a/memory.stat",
	} {
		if got := memoryStat(groups); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestEditsFitTheExamples notices a change of the examples sooner than a run does.
func TestEditsFitTheExamples(t *testing.T) {
	s := &site{dir: t.TempDir()}
	err := s.sh(t.Context(), "cp %q/../../../../examples/{shop/*.*,docker/haproxy.cfg} .",
		os.Getenv("PWD"))
	if err == nil {
		err = s.configure(t.Context())
	}
	if err == nil {
		err = s.edit("shop.lua", "shop_v2.lua", version2...)
	}
	if err != nil {
		t.Fatal(err)
	}
	source, err := scripting.ReadSource(s.dir + "/shop_v2.lua")
	if findings := scripting.Check(source); err != nil || findings != nil {
		t.Error(err, findings)
	}
	text, err := os.ReadFile(s.dir + "/shop_v2.lua")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"products", "orders"} {
		if !regexp.MustCompile(`tidelock\.Map<\w+>.*\nlocal ` + name + ` = state`).Match(text) {
			t.Errorf("version 2 does not check the rows of %s", name)
		}
	}
}
