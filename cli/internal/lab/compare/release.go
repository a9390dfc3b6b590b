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

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// maxLoss is the fraction of its rate that a load may lose.
const maxLoss = 0.05

const (
	// defaultRounds is the default of -rounds.
	defaultRounds = 9
	// minNodeRounds is the least number of rounds that make a row on nodes clear. The pairs of a
	// round share two clusters, which can differ by the allowed loss even in one version.
	minNodeRounds = 3
)

// defaultRows are the rows that guard a release.
const defaultRows = "logic,queries,reads,puts,set,node-reads,node-writes,user-reads,user-writes"

var errLost = errors.New("lost more than 5 %")

// releaseRow is a load that two versions run. It has either a workload or a function.
type releaseRow struct {
	ratioRow // ours is the newer version
	key      string
	workload string // of `compare lap`
	onNodes  starter
}

// starter starts nodes of a program in a new directory, and returns the runner of a load on them.
// The caller calls stop even after an error.
type starter func(program, dir string) (run runner, stop func(), err error)

// release measures two versions of Tidelock in pairs of laps.
type release struct {
	plan
	laps          schedule // of one round
	rounds        int      // at most, for each row
	before, after string
	stock         int // rows before the first lap of a rowsLoad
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
	f.IntVar(&r.Keys, "keys", 100_000, "different keys")
	f.IntVar(&r.stock, "stock", 1_000_000, "rows of the map in the loads rows-*; at least 100000")
	f.IntVar(&r.rounds, "rounds", defaultRounds, "maximum rounds of a row; each runs -pairs pairs")
	r.laps = schedule{pairs: 7, warmUp: defaultWarmUp, duration: time.Second}
	r.laps.addFlags(f)
	if err := f.Parse(words); err != nil {
		return err
	}
	if r.before == "" {
		return errors.New("-before is needed")
	}
	if r.stock < leastStock {
		return fmt.Errorf("-stock must be at least %d, got %d", leastStock, r.stock)
	}
	if r.rounds < 1 {
		return fmt.Errorf("-rounds must be positive, got %d", r.rounds)
	}
	if err := r.laps.check(); err != nil {
		return err
	}
	if err := r.choose(cmp.Or(*keys, defaultRows)); err != nil {
		return err
	}
	r.LeadIn = r.laps.duration / 4
	return inTemporary(r.Dir, r.run)
}

// allRows returns the rows that can be chosen.
func (r *release) allRows() (all []*releaseRow) {
	add := func(key, name, workload string, onNodes starter) {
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
		add(l.key, "shop: "+l.key, "", func(program, dir string) (runner, func(), error) {
			s, err := openTidelockShop(program, dir)
			if err == nil {
				err = s.stock()
			}
			return s.runner(l), s.Close, err
		})
	}
	for _, l := range rowsLoads {
		add(l.key, l.name, "", func(program, dir string) (runner, func(), error) {
			return l.start(program, dir, r.stock)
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
	for i, name := range []string{r.after, r.before} {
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
	for _, row := range r.rows {
		err := r.measureUntilClear(row, func() error { return r.measureRound(versions, row) })
		if err != nil {
			return err
		}
	}
	return r.report(os.Stdout, versions[1].name, versions[0].name)
}

// measureUntilClear runs rounds of a row until the row is clear, or no round is left. A single pair
// is not judged, and so not repeated.
func (r *release) measureUntilClear(row *releaseRow, round func() error) error {
	for range r.rounds {
		if err := round(); err != nil {
			return err
		}
		if r.laps.pairs == 1 || r.isClear(row) {
			break
		}
	}
	return nil
}

// isClear reports whether the pairs of a row show on which side of the allowed loss its median is.
func (r *release) isClear(row *releaseRow) bool {
	ratios := row.ratios()
	hasEnoughClusters := row.onNodes == nil || len(ratios) >= minNodeRounds*r.laps.pairs
	return hasEnoughClusters && isMedianClear(ratios, 1-maxLoss)
}

// measureRound adds the pairs of one round to a row, on new clusters.
func (r *release) measureRound(versions [2]*version, row *releaseRow) error {
	if row.onNodes == nil {
		return r.measureLibrary(versions, row)
	}
	return inTemporary(r.Dir, func(dir string) error { return r.measureNodes(versions, row, dir) })
}

// program returns the program that runs a row.
func (row *releaseRow) program() string {
	if row.workload != "" {
		return "compare"
	}
	return "tidelock"
}

// measureNodes runs a row on one cluster of each version.
func (r *release) measureNodes(versions [2]*version, row *releaseRow, dir string) error {
	var runners [2]runner
	for i, v := range versions {
		run, stop, err := row.onNodes(v.path("tidelock"), filepath.Join(dir, sideNames[i]))
		defer stop()
		if err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
		runners[i] = run
	}
	return r.laps.measure(&row.ratioRow, runners[0], runners[1])
}

// measureLibrary runs pairs of laps of a row's workload. Each lap has a new cluster, because a
// snapshot that one lap has begun would slow down the next.
func (r *release) measureLibrary(versions [2]*version, row *releaseRow) error {
	for range r.laps.pairs {
		for _, side := range inTurn(len(row.ours.rates)) {
			o, err := r.outcome(versions[side], row.workload)
			if err != nil {
				return fmt.Errorf("%s: %w", versions[side].name, err)
			}
			[2]*figure{&row.ours, &row.theirs}[side].add(o)
		}
	}
	return nil
}

// outcome runs a workload twice on one cluster. The first lap is the warm-up.
func (r *release) outcome(v *version, workload string) (outcome, error) {
	c := &contestant{System: system.Tidelock, Layout: apart, Program: v.path("compare")}
	results, err := r.measure(c, r.Procs+","+r.Procs, workload, r.laps.duration)
	if err != nil {
		return outcome{}, err
	}
	if len(results) != 2 {
		return outcome{}, fmt.Errorf("workload %q: got %d results, want 2", workload, len(results))
	}
	if last := results[1]; last.Errors > 0 {
		return outcome{}, fmt.Errorf("%s: %d errors: %s", workload, last.Errors, last.Cause)
	}
	return outcomeOf(results[1]), nil
}

func (r *release) redisSet(program, dir string) (runner, func(), error) {
	d, err := deploy(program, dir, false, false, "--script", "redis")
	return meter(d.pids(), func(lap time.Duration) (float64, error) {
		return redisLoads[0].run(d.leader, r.Keys, lap)
	}), d.Close, err
}

// bench returns a load that goes through all that a node has around the library.
func (r *release) bench(percentReads int, withAccess bool) starter {
	const flags = "--keys 10000 --clients 256 --warm-up %v --duration %v --reads %d"
	return func(program, dir string) (runner, func(), error) {
		d, err := deploy(program, dir, false, withAccess)
		if err == nil {
			_, err = d.benchWith(fmt.Sprintf(flags, 0, 2*r.LeadIn, 0)) // so that the keys exist
		}
		return meter(d.pids(), func(lap time.Duration) (float64, error) {
			n, err := d.benchWith(fmt.Sprintf(flags, r.LeadIn, lap, percentReads))
			return float64(n) / lap.Seconds(), err
		}), d.Close, err
	}
}

// report prints the table. It returns errLost with the rows whose median ratio is too low.
func (r *release) report(w io.Writer, before, after string) error {
	var lost, unclear []string
	fmt.Fprintf(w, "\nThousands of requests a second. Medians of pairs of runs of %v; "+
		"nodes warm up for %v:\n\n| load | %s | %s | ratio | range | pairs | busy CPUs |\n"+
		"|---|---|---|---|---|---|---|\n", r.laps.duration, r.laps.warmUp, after, before)
	for _, row := range r.rows {
		ratios := row.ratios()
		ratio := medianOf(ratios)
		fmt.Fprintf(w, "| %s | %.1f | %.1f | %.2f | %.2f–%.2f | %d | %s |\n", row.name,
			row.ours.median()/1000, row.theirs.median()/1000, ratio,
			slices.Min(ratios), slices.Max(ratios), len(ratios), row.busy())
		if r.laps.isTooLow(ratio, 1-maxLoss) {
			lost = append(lost, fmt.Sprintf("%s (%.2f)", row.key, ratio))
		}
		if r.laps.pairs != 1 && !r.isClear(row) {
			unclear = append(unclear, row.key)
		}
	}
	if len(unclear) > 0 {
		fmt.Fprintf(w, "\nUnclear after the last round, and judged by the median alone: %s.\n",
			strings.Join(unclear, ", "))
	}
	if len(lost) > 0 {
		return fmt.Errorf("%w: %s", errLost, strings.Join(lost, ", "))
	}
	if r.laps.pairs != 1 {
		fmt.Fprintf(w, "\nNo load has %v.\n", errLost)
	}
	return nil
}
