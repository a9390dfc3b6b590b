package main

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

func TestTableTakesTheBestThreadsOfTheFastestLibrary(t *testing.T) {
	library := func(s system.System, one, two [3]float64) *contestant {
		c := &contestant{System: s}
		for i := range one {
			var lap []load.Result
			for _, r := range libraryRows {
				lap = append(lap,
					load.Result{Workload: r.workload, Procs: 2, Rate: 1000 * two[i], CPU: 20},
					load.Result{Workload: r.workload, Procs: 1, Rate: 1000 * one[i], CPU: 20})
			}
			c.Laps = append(c.Laps, lap)
		}
		return c
	}
	all := &table{plan: plan{lap: &lap{Dir: t.TempDir()}}, libraries: []*contestant{
		library(system.Tidelock, [3]float64{87, 29, 29}, [3]float64{20, 20, 99}),
		library(system.EtcdRaft, [3]float64{15, 15, 15}, [3]float64{5, 5, 5}),
		library(system.Hashicorp, [3]float64{1, 1, 1}, [3]float64{20, 18, 22}),
	}}
	text := all.text()
	for _, want := range []string{
		"with logic, 256 clients | 29.0 ±100%, 1 thread | " +
			"20.0 ±10%, hashicorp/raft, 2 threads | 1.45 | 0.6 / 0.4 |",
		"by threads: 29.0 ±100%, 1 thread; 20.0 ±198%, 2 threads.",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in %s", want, text)
		}
	}
}
