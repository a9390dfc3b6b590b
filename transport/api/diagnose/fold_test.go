package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// troubles each affect all machines, and have the causes that a reader then gets.
var troubles = map[string]struct {
	change func(h *hosting, machine int)
	causes string
}{
	"none": {func(*hosting, int) {}, ""},
	"a killed node": {func(h *hosting, m int) {
		h.replica(m, 1).Members[2].Alive = false
		h.kill(3)
	}, "down"},
	"held timers and unready replicas": {func(h *hosting, m int) {
		h.replica(m, 1).Timers.Held, h.replica(m, 2).Unready = 1, "it is behind"
	}, "timers_held timers_held timers_held timers_held replica_not_ready"},
	"stuck drops": {func(h *hosting, m int) {
		h.changed(m, directory.Dropped, time.Hour).Removed = []directory.Removal{{Node: 1}, {Node: 2},
			{Node: 3}}
	}, "drop_stuck"},
	"unknown replicas": {func(h *hosting, m int) {
		h.Nodes[0].Replicas = append(h.Nodes[0].Replicas, directory.Replica{
			GroupStatus: core.GroupStatus{Group: core.GroupID(1e6 + m), Name: fmt.Sprint("x", m)},
		})
	}, "unknown_replica"},
	"a version for each": {func(h *hosting, m int) {
		h.run(m, fmt.Sprintf("shop v%d sha256:11", m), day)
	}, "script_versions_differ"},
}

// troubled returns a function that diagnoses a survey of machines that all have a trouble.
func troubled(machines int, change func(*hosting, int)) func() Overview {
	h := hostingOf(machines)
	for m := range machines {
		change(h, m)
	}
	return func() Overview {
		v := NewView(h.nodes)
		v.setCensus(&h.Census)
		return v.checkedOverview()
	}
}

func TestReportOnAThousandMachinesIsShort(t *testing.T) {
	for name, c := range troubles {
		o := troubled(1000, c.change)()
		var causes []string
		text := fmt.Sprint(o.Headline, o.Nodes)
		for _, f := range Fold(o.Findings) {
			causes, text = append(causes, f.Cause), text+fmt.Sprintln(f.Text, f.Evidence, f.Next)
		}
		if strings.Join(causes, " ") != c.causes || len(text) > 4000 {
			t.Errorf("%s: got %.200s, and %d bytes: %.4000s", name, fmt.Sprint(causes), len(text), text)
		}
	}
}

func TestFoldKeepsEachCauseAndCountsTheRest(t *testing.T) {
	var all []Finding
	for i := range 12 {
		name := fmt.Sprint("m", i)
		all = append(all, Finding{Cause: "many", Text: name, Machines: []string{name}})
		if i >= 8 {
			all = append(all, Finding{Cause: "few", Text: "f", Machines: []string{name}})
		}
		if i >= 7 {
			all = append(all, Finding{Cause: "many", Text: "node"})
		}
	}
	var got []string
	for _, f := range Fold(all) {
		got = append(got, f.Text)
	}
	const want = "m0 m1 m2 9 more findings of this cause, about 9 machines (m3, m4, m5, m6, m7, …); " +
		"--all prints each node f node f node f node f node"
	if strings.Join(got, " ") != want {
		t.Errorf("got %q", got)
	}
}

// BenchmarkManyMachines reports a time for each machine, which must not grow with their number.
func BenchmarkManyMachines(b *testing.B) {
	for name, c := range troubles {
		for _, n := range []int{1000, 4000} {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				diagnose := troubled(n, c.change)
				b.ReportAllocs()
				for b.Loop() {
					Fold(diagnose().Findings)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/machine")
			})
		}
	}
}
