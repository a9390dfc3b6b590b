package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const tablePart testcluster.Section = "table"

// withLogic is the workload of transfers.
const withLogic = "with logic, 256 clients"

// libraryRows are the workloads of the table that the libraries run. Those with the same number
// share a cluster. On one cluster, the others would pay for the snapshot that the puts make due.
var libraryRows = []struct {
	name, workload string
	cluster        int
}{
	{withLogic, withLogic, 0},
	{"puts, 16 clients", "16 clients", 1},
	{"puts, 64 clients", "64 clients", 1},
	{"puts, 256 clients", "256 clients", 1},
	{"puts, 1024 clients", "1024 clients", 1},
	{"puts, 8 × 512 in flight", "8 × 512 in flight", 1},
	{"reads, 256 clients", "reads, 256 clients", 2},
	{"queries of 20 keys, 256 clients", "queries of 20 keys, 256 clients", 2},
}

// baselines are the libraries that the table measures beside Tidelock.
var baselines = []system.System{system.EtcdRaft, system.Hashicorp}

// isInTable reports whether the table has a row for a workload.
func isInTable(workload string) bool {
	for _, row := range libraryRows {
		if row.workload == workload {
			return true
		}
	}
	return false
}

// table measures the loads that people run, each beside the fastest thing of its kind.
type table struct {
	plan
	program string // tidelock
	servers schedule

	libraries  []*contestant // Tidelock is the first
	serverRows []ratioRow
}

// compareTable is `compare table`.
func compareTable(f *flag.FlagSet, words []string) error {
	t := &table{plan: plan{lap: &lap{Bytes: len(putValue)}}}
	f.StringVar(&t.program, "program", "tidelock", "absolute path of the program, or its name")
	f.StringVar(&t.Dir, "dir", "", "where data go and are removed; a temporary directory")
	f.StringVar(&t.Docs, "docs", "", "file whose part between markers is written; none")
	f.StringVar(&t.Procs, "procs", "1,2,4", "values of GOMAXPROCS for each library, with commas")
	f.IntVar(&t.Keys, "keys", 100_000, "different keys")
	t.servers = schedule{pairs: 3, warmUp: defaultWarmUp, duration: 1600 * time.Millisecond}
	t.servers.addFlags(f)
	f.Lookup("duration").Usage += "; a library runs each load for half of that"
	if err := f.Parse(words); err != nil {
		return err
	}
	if err := t.servers.check(); err != nil {
		return err
	}
	t.Runs, t.Prime, t.Duration = t.servers.pairs, t.servers.warmUp, t.servers.duration/2
	t.LeadIn = t.Duration / 4
	if err := t.measureServers(); err != nil { // first, because they need outside programs
		return err
	}
	if err := t.measureLibraries(); err != nil {
		return err
	}
	text := t.text()
	if _, err := fmt.Print(text); err != nil || t.Docs == "" {
		return err
	}
	return tablePart.Replace(t.Docs, text)
}

// measureLibraries runs every workload with every number of threads, the libraries in turn. A lap
// that fails is repeated once.
func (t *table) measureLibraries() error {
	var clusters [3][]string
	for _, r := range libraryRows {
		clusters[r.cluster] = append(clusters[r.cluster], r.workload)
	}
	for _, s := range append([]system.System{system.Tidelock}, baselines...) {
		t.libraries = append(t.libraries, &contestant{System: s, Layout: apart})
	}
	procs := strings.Split(t.Procs, ",")
	for n := range t.Runs {
		for i := range t.libraries {
			c := t.libraries[(i+n)%len(t.libraries)]
			for _, workloads := range clusters {
				only := strings.Join(workloads, ",")
				results, err := t.measure(c, strings.Join(procs, ","), only, t.Duration)
				if err != nil {
					fmt.Fprintf(os.Stderr, "%s: this lap is repeated: %v\n", c.Name, err)
					results, err = t.measure(c, strings.Join(procs, ","), only, t.Duration)
				}
				if err != nil {
					return fmt.Errorf("%s: %w", c.Name, err)
				}
				c.Laps = append(c.Laps, results)
			}
		}
		procs = append(procs[1:], procs[0]) // each is the first on a new cluster once
	}
	return nil
}

// byThreads returns a figure of a workload for each number of threads, in ascending order of those.
func (c *contestant) byThreads(workload string) (all []figure) {
	results := slices.DeleteFunc(slices.Concat(c.Laps...), func(r load.Result) bool {
		return r.Workload != workload
	})
	slices.SortStableFunc(results, func(a, b load.Result) int { return a.Procs - b.Procs })
	for i, r := range results {
		if i == 0 || r.Procs != results[i-1].Procs {
			name := strconv.Itoa(r.Procs) + " threads"
			if r.Procs == 1 {
				name = "1 thread"
			}
			all = append(all, figure{name: name})
		}
		all[len(all)-1].add(outcomeOf(r))
	}
	return all
}

// fastest returns the figure with the highest median.
func fastest(all []figure) figure {
	return slices.MaxFunc(all, func(a, b figure) int { return int(a.median() - b.median()) })
}

func (t *table) rows() (all []ratioRow) {
	for _, r := range libraryRows {
		var others []figure
		for _, c := range t.libraries[1:] {
			best := fastest(c.byThreads(r.workload))
			best.name = c.Name + ", " + best.name
			others = append(others, best)
		}
		ours := fastest(t.libraries[0].byThreads(r.workload))
		all = append(all, ratioRow{r.name, ours, fastest(others)})
	}
	return append(all, t.serverRows...)
}

func (t *table) text() string {
	var w strings.Builder
	w.WriteString("\n" + ratioTable("compared with", t.rows()))
	var logic []string
	for _, f := range t.libraries[0].byThreads(withLogic) {
		logic = append(logic, f.String())
	}
	fmt.Fprintf(&w, "\nTidelock with logic, by threads: %s.\n\n%s. %v; runs of a library have %v. "+
		"%d keys, values of %d bytes (`redis-benchmark`: 3).\n",
		strings.Join(logic, "; "), measuredIn(t.Dir), t.servers, t.Duration, t.Keys, t.Bytes)
	for _, c := range t.libraries {
		if n, cause := c.errors(); n > 0 {
			fmt.Fprintf(&w, "\n%d requests to %s failed, the first with: %s.\n", n, c.Name, cause)
		}
	}
	return w.String()
}
