package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// goal is a goal of this project: a figure as a multiple of the best one of some other systems in
// the same run.
type goal struct {
	workload string
	figure   measure
	others   []string // names of systems
	factor   float64
}

// measure is a figure of a sample.
type measure struct {
	name   string
	format func(float64) string
	list   func(sample) []float64
	less   bool // smaller values are better
}

// libraries are the comparable libraries; the other systems are servers.
var libraries = []string{system.EtcdRaft.Name, system.Dragonboat.Name, system.Hashicorp.Name}

// goals returns the goals, which are the same for both layouts.
func goals() []goal {
	inMillis := func(v float64) string { return number("%.2f ms", v) }
	rate := measure{"a second", thousands, func(s sample) []float64 { return s.rates }, false}
	p50 := measure{"p50", inMillis, func(s sample) []float64 { return s.p50s }, true}
	p99 := measure{"p99", inMillis, func(s sample) []float64 { return s.p99s }, true}
	cpu := measure{"processor time", func(v float64) string { return number("%.1f µs", v) },
		func(s sample) []float64 { return s.cpus }, true}
	const far = 8
	all := []goal{{"1 clients", p50, libraries, 0.6}}
	for _, w := range load.Workloads()[1:] {
		factor := 1.3
		switch {
		case w.Read:
			factor = 1
		case w.Clients*w.Window <= 64:
			factor = 1.5
		}
		all = append(all, goal{w.Name, rate, libraries, factor})
	}
	for _, w := range []string{"16 clients", "64 clients", "256 clients", "1024 clients"} {
		all = append(all, goal{w, p99, libraries, 1})
	}
	all = append(all, goal{"1024 clients", cpu, libraries, 0.7})
	for _, other := range []struct {
		name   string
		factor float64
	}{{system.Etcd.Name, far}, {system.Redis.Name, 1}} {
		for _, w := range []string{"64 clients", "256 clients", "1024 clients"} {
			all = append(all, goal{w, rate, []string{other.name}, other.factor})
		}
	}
	return all
}

// printGoals compares this project with its goals, as far as they were measured.
func printGoals(w *strings.Builder, layout string, here []*contestant) {
	var rows strings.Builder
	for _, g := range goals() {
		own, best, name := g.judge(here)
		if name == "" || own == 0 {
			continue
		}
		sign := "≥"
		if g.figure.less {
			sign = "≤"
		}
		fmt.Fprintf(&rows, "| %s, %s | %s | %s (%s) | %.2f | %s %g | %s |\n", g.workload,
			g.figure.name, g.figure.format(own), g.figure.format(best), name, own/best, sign,
			g.factor, yes(g.met(own, best)))
	}
	if rows.Len() > 0 {
		fmt.Fprintf(w, "\n%s\n\n| | %s | best of those it is measured by | ratio | goal | met |\n"+
			"|---|---|---|---|---|---|\n%s", titles[layout], system.Tidelock.Name, rows.String())
	}
}

// judge returns the figures of this project and of the best other system, whose name is empty if
// there is none.
func (g goal) judge(here []*contestant) (own, best float64, name string) {
	for _, c := range here {
		list := g.figure.list(c.sample(g.workload))
		if len(list) == 0 {
			continue
		}
		v := median(list)
		if c.Name == system.Tidelock.Name {
			own = v
		}
		better := cmp.Compare(v, best)
		if g.figure.less {
			better = -better
		}
		if slices.Contains(g.others, c.Name) && (name == "" || better > 0) {
			best, name = v, c.Name
		}
	}
	return own, best, name
}

func (g goal) met(own, best float64) bool {
	if g.figure.less {
		return own <= g.factor*best
	}
	return own >= g.factor*best
}

// yes formats whether a goal is met, with a bold no.
func yes(met bool) string {
	if met {
		return "yes"
	}
	return "**no**"
}
