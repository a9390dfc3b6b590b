package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"example.org/compare/load"
	"example.org/compare/system"
)

// maxLoss is the fraction of its rate that a load may lose.
const maxLoss = 0.05

// defaultRows are the rows that guard a release.
const defaultRows = "logic,queries,reads,puts,set,node-reads,node-writes,user-reads,user-writes"

var errLost = errors.New("lost more than 5 %")

// releaseRow is a load that two versions run. It has either a workload or a function.
type releaseRow struct {
	ratioRow // ours is the newer version
	key      string
	workload string                                     // of `compare lap`
	onNodes  func(program, dir string) (outcome, error) // runs on new nodes of tidelock
}

// release measures two versions of Tidelock in pairs of laps, each on a new cluster.
type release struct {
	plan
	before, after string
	rows          []*releaseRow
}

// compareRelease is `compare release`.
func compareRelease(f *flag.FlagSet, words []string) error {
	r := &release{plan: plan{lap: &lap{Bytes: len(putValue)}}}
	const kinds = "a commit, or a directory with the programs compare and tidelock"
	f.StringVar(&r.before, "before", "", kinds)
	f.StringVar(&r.after, "after", "", kinds+"; the working tree")
	keys := f.String("rows", "", "which, with commas, of "+r.keys()+"; "+defaultRows)
	f.StringVar(&r.Dir, "dir", "", "where programs and data go and are removed; a temporary directory")
	f.StringVar(&r.Procs, "procs", "1", "GOMAXPROCS of the library")
	f.IntVar(&r.Runs, "pairs", 7, "pairs of laps")
	f.IntVar(&r.Keys, "keys", 100_000, "different keys")
	f.DurationVar(&r.Duration, "duration", time.Second, "of each lap")
	if err := f.Parse(words); err != nil {
		return err
	}
	if r.before == "" || r.Runs < 1 || r.Duration < 4*time.Millisecond {
		return errors.New("-before is needed, -pairs must be positive, and -duration at least 4ms")
	}
	if err := r.choose(cmp.Or(*keys, defaultRows)); err != nil {
		return err
	}
	r.WarmUp = r.Duration / 4
	return inTemporary(r.Dir, r.run)
}

// allRows returns the rows that can be chosen.
func (r *release) allRows() (all []*releaseRow) {
	add := func(key, name, workload string, onNodes func(program, dir string) (outcome, error)) {
		all = append(all, &releaseRow{ratioRow{name: name}, key, workload, onNodes})
	}
	add("logic", withLogic, withLogic, nil)
	add("queries", "queries of 20 keys, 256 clients", "queries of 20 keys, 256 clients", nil)
	add("reads", "reads, 256 clients", "reads, 256 clients", nil)
	add("puts", "puts, 1024 clients", "1024 clients", nil)
	add("set", "Redis `SET`, 50 connections", "", r.redisSet)
	add("node-reads", "`tidelock bench`, reads, 256 clients", "", r.bench(100, false))
	add("node-writes", "`tidelock bench`, writes, 256 clients", "", r.bench(0, false))
	add("user-reads", "reads with access control", "", r.bench(100, true))
	add("user-writes", "writes with access control", "", r.bench(0, true))
	for _, l := range shopLoads {
		add(l.key, "shop: "+l.key, "", func(program, dir string) (outcome, error) {
			s, err := openTidelockShop(program, dir)
			defer s.Close()
			if err != nil {
				return outcome{}, err
			}
			return s.measure(l, r.Duration)
		})
	}
	return all
}

func (r *release) keys() string {
	var keys []string
	for _, row := range r.allRows() {
		keys = append(keys, row.key)
	}
	return strings.Join(keys, ", ")
}

func (r *release) choose(keys string) error {
	wanted := strings.Split(keys, ",")
	all := r.allRows()
	for _, key := range wanted {
		if !slices.ContainsFunc(all, func(row *releaseRow) bool { return row.key == key }) {
			return fmt.Errorf("no row is named %q; there are %s", key, r.keys())
		}
	}
	r.rows = slices.DeleteFunc(all, func(row *releaseRow) bool {
		return !slices.Contains(wanted, row.key)
	})
	return nil
}

func (r *release) run(dir string) error {
	var versions [2]*version
	for i, name := range []string{r.before, r.after} {
		v, err := findVersion(name, filepath.Join(dir, fmt.Sprint("version", i)))
		for _, row := range r.rows {
			if err == nil {
				err = v.provide(row.program())
			}
		}
		versions[i] = v
		if err != nil {
			return err
		}
	}
	// The two laps of a pair follow each other, and the versions take turns at being first.
	for n := range r.Runs {
		for _, rows := range r.laps() {
			for _, i := range []int{n % 2, 1 - n%2} {
				if err := r.lapOf(versions[i], i == 1, rows); err != nil {
					return fmt.Errorf("%s: %w", versions[i].name, err)
				}
			}
		}
	}
	return r.report(os.Stdout, versions[0].name, versions[1].name)
}

// program returns the program that runs a row.
func (row *releaseRow) program() string {
	if row.workload != "" {
		return "compare"
	}
	return "tidelock"
}

// laps groups the rows by cluster: all workloads share one.
func (r *release) laps() (all [][]*releaseRow) {
	for i, row := range r.rows { // the workloads come first
		if i > 0 && row.workload != "" {
			all[0] = append(all[0], row)
		} else {
			all = append(all, []*releaseRow{row})
		}
	}
	return all
}

// lapOf runs rows on a new cluster of a version.
func (r *release) lapOf(v *version, isAfter bool, rows []*releaseRow) error {
	outcomes, err := r.outcomes(v, rows)
	for i, o := range outcomes {
		if isAfter {
			rows[i].ours.add(o)
		} else {
			rows[i].theirs.add(o)
		}
	}
	return err
}

// outcomes returns an outcome for each row.
func (r *release) outcomes(v *version, rows []*releaseRow) (all []outcome, err error) {
	if row := rows[0]; row.onNodes != nil {
		err = inTemporary(r.Dir, func(dir string) error {
			o, err := row.onNodes(v.path("tidelock"), filepath.Join(dir, "nodes"))
			all = append(all, o)
			fmt.Fprintf(os.Stderr, "%-20s %-40s %v\n", v.name, row.name, o)
			return err
		})
		return all, err
	}
	var workloads []string
	for _, row := range rows {
		workloads = append(workloads, row.workload)
	}
	c := &contestant{System: system.Tidelock, Layout: apart, Program: v.path("compare")}
	results, err := r.measure(c, r.Procs, strings.Join(workloads, ","), r.Duration)
	if err != nil {
		return nil, err
	}
	for _, w := range workloads {
		i := slices.IndexFunc(results, func(r load.Result) bool { return r.Workload == w })
		if i < 0 {
			return nil, fmt.Errorf("there is no workload %q", w)
		} else if results[i].Errors > 0 {
			return nil, fmt.Errorf("%s: %d errors: %s", w, results[i].Errors, results[i].Cause)
		}
		all = append(all, outcomeOf(results[i]))
	}
	return all, nil
}

func (r *release) redisSet(program, dir string) (outcome, error) {
	d, err := deploy(program, dir, false, false, "--script", "redis")
	defer d.Close()
	if err == nil {
		_, err = redisLoads[0].run(d.leader, r.Keys, r.WarmUp)
	}
	if err != nil {
		return outcome{}, err
	}
	return metered(d.pids(), func() (float64, error) {
		return redisLoads[0].run(d.leader, r.Keys, r.Duration)
	})
}

// bench returns a load that goes through all that a node has around the library.
func (r *release) bench(percentReads int, withAccess bool) func(_, _ string) (outcome, error) {
	const flags = "--keys 10000 --clients 256 --warm-up %v --duration %v --reads %d"
	return func(program, dir string) (outcome, error) {
		d, err := deploy(program, dir, false, withAccess)
		defer d.Close()
		if err == nil {
			_, err = d.benchWith(fmt.Sprintf(flags, 0, 2*r.WarmUp, 0)) // so that the keys exist
		}
		if err != nil {
			return outcome{}, err
		}
		return metered(d.pids(), func() (float64, error) {
			n, err := d.benchWith(fmt.Sprintf(flags, r.WarmUp, r.Duration, percentReads))
			return float64(n) / r.Duration.Seconds(), err
		})
	}
}

// report prints the table. It returns errLost with the rows whose median ratio is too low.
func (r *release) report(w io.Writer, before, after string) error {
	var lost []string
	fmt.Fprintf(w, "\nThousands of requests a second; medians of %d pairs of %v:\n\n"+
		"| load | %s | %s | ratio | range | busy processors |\n|---|---|---|---|---|---|\n",
		r.Runs, r.Duration, after, before)
	for _, row := range r.rows {
		var ratios []float64
		for i, rate := range row.ours.rates {
			ratios = append(ratios, rate/row.theirs.rates[i])
		}
		ratio := medianOf(ratios)
		fmt.Fprintf(w, "| %s | %.1f | %.1f | %.2f | %.2f–%.2f | %s |\n", row.name,
			row.ours.median()/1000, row.theirs.median()/1000, ratio,
			slices.Min(ratios), slices.Max(ratios), row.busy())
		if !(ratio >= 1-maxLoss) { // also if nothing was answered
			lost = append(lost, fmt.Sprintf("%s (%.2f)", row.key, ratio))
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("%w: %s", errLost, strings.Join(lost, ", "))
	}
	fmt.Fprintf(w, "\nNo load has %v.\n", errLost)
	return nil
}
