package main

import (
	"errors"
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

// recovery measures snapshots, restarts and failovers of three processes with many keys.
type recovery struct {
	Systems string
	Only    string
	Docs    string
	Dir     string
	Keys    int
	Bytes   int
	Rate    int
	Runs    int
	Quiet   time.Duration
	Around  time.Duration
	Behind  int
	Kills   int
	Procs   int
}

func recoveryFlags(f *flag.FlagSet) *recovery {
	r := new(recovery)
	f.StringVar(&r.Systems, "systems", "", "which, with commas; all")
	f.StringVar(&r.Only, "only", "", "failover or state; both")
	f.StringVar(&r.Docs, "docs", "", "file whose part between markers is written; none: to print it")
	f.StringVar(&r.Dir, "dir", "", "where data go and are removed; a temporary directory")
	f.IntVar(&r.Keys, "keys", 1_000_000, "different keys")
	f.IntVar(&r.Bytes, "bytes", 128, "of each value")
	f.IntVar(&r.Rate, "rate", 1000, "writes a second while a snapshot is taken")
	f.IntVar(&r.Runs, "runs", 5, "of such writes, without and with a snapshot, each in a new cluster")
	f.DurationVar(&r.Quiet, "quiet", 3*time.Second, "of such writes without a snapshot, in each run")
	f.DurationVar(&r.Around, "around", 2*time.Second, "before and after a snapshot")
	f.IntVar(&r.Behind, "behind", 200_000, "writes that a follower misses")
	f.IntVar(&r.Kills, "kills", 20, "of leaders with quick elections, and half as many with defaults")
	f.IntVar(&r.Procs, "procs", 4, "GOMAXPROCS of all processes")
	return r
}

const (
	partFailover = "failover"
	partState    = "state"

	// quickElection is the minimum election timeout, with heartbeats every 50 ms.
	quickElection = 150 * time.Millisecond
	// restarts is the number of restarts of a follower.
	restarts = 3
)

// recovered has the results of a system. Fields that were not measured are empty.
type recovered struct {
	system.System
	Failover []float64       // milliseconds, ascending
	Default  []float64       // the same with the default times of the system
	Quiet    []load.Steadied // one for each run
	Snapshot []load.Steadied // likewise
	Restart  []float64       // seconds, ascending
	CaughtUp time.Duration   // from the start of the process
	Resident int64           // KiB of all processes
	Most     int64           // the sum of the maxima of the processes
	Err      error
}

func (r *recovery) run() error {
	if r.Runs < 1 {
		return fmt.Errorf("-runs must be positive, got %d", r.Runs)
	}
	var all []*recovered
	var failures error
	for _, s := range system.All {
		if r.Systems != "" && !strings.Contains(","+r.Systems+",", ","+s.Name+",") {
			continue
		}
		out := &recovered{System: s}
		if r.Only != partFailover {
			out.Err = r.state(out)
		}
		if r.Only != partState && s.OwnCluster == nil {
			out.Err = errors.Join(out.Err, r.failovers(out))
		}
		if out.Err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", s.Name, out.Err))
		}
		all = append(all, out)
	}
	return errors.Join(r.write(all), failures)
}

// tell prints the progress.
func tell(s system.System, what string, v any) {
	fmt.Fprintf(os.Stderr, "%s %-16s %-22s %v\n", time.Now().Format(time.TimeOnly), s.Name, what, v)
}

// inCluster runs f with three new processes, and kills them.
func (r *recovery) inCluster(s system.System, how setup, f func(*cluster) error) (err error) {
	dir, err := os.MkdirTemp(r.Dir, "compare")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	how.Procs = r.Procs
	c, err := start(s, dir, true, how)
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.kill())
}

// snapshotAt returns the number of entries after which systems without a call for it take a
// snapshot: in the middle of the time in which the others take theirs.
func (r *recovery) snapshotAt() int {
	batches := (r.Keys + load.BatchPuts - 1) / load.BatchPuts
	return batches + int((r.Quiet+r.Around).Seconds()*float64(r.Rate))
}

// state measures what depends on the size of the state. Each run has a new cluster, because only
// the first snapshots of Tidelock come at a time that can be chosen. The last run adds the restarts.
func (r *recovery) state(out *recovered) error {
	for run := 1; run <= r.Runs; run++ {
		err := r.inCluster(out.System, setup{Snapshots: r.snapshotAt()}, func(c *cluster) error {
			if err := r.longestWrites(c, out); err != nil || run < r.Runs || out.Forgets {
				return err
			}
			return r.restartFollower(c, out)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// longestWrites fills a cluster, and adds a run of writes without a snapshot and one with. It
// replaces the figures of memory.
func (r *recovery) longestWrites(c *cluster, out *recovered) error {
	s := out.System
	if err := load.Fill(c, r.setting()); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	tell(s, "filled", "")
	time.Sleep(r.Around) // lets the system finish its background work
	quiet, _ := r.steady(c, func() error { time.Sleep(r.Quiet); return nil })
	out.Quiet = append(out.Quiet, quiet)
	out.Resident = testcluster.Resident(c.processes()...) >> 10
	tell(s, "writes", quiet)
	if !s.Forgets {
		beside, err := r.steady(c, func() error {
			time.Sleep(r.Around / 2)
			defer time.Sleep(r.Around)
			return c.snapshot()
		})
		if err != nil {
			return fmt.Errorf("snapshot: %w", err)
		}
		out.Snapshot = append(out.Snapshot, beside)
		tell(s, "with a snapshot", beside)
	}
	out.Most = testcluster.PeakResident(c.processes()...) >> 10
	tell(s, "MiB, most", fmt.Sprint(out.Resident>>10, " ", out.Most>>10))
	return nil
}

// restartFollower measures restarts in a filled cluster, at last after missed writes.
func (r *recovery) restartFollower(c *cluster, out *recovered) error {
	s := out.System
	for n := range restarts {
		took, err := c.restart(s, "restart"+strconv.Itoa(n), nil)
		if err != nil {
			return fmt.Errorf("restart: %w", err)
		}
		out.Restart = append(out.Restart, took.Seconds())
	}
	slices.Sort(out.Restart)
	tell(s, "restart, s", out.Restart)
	if s.OwnCluster != nil {
		return nil // there are no followers
	}
	took, err := c.restart(s, "behind", func() error { return load.Write(c, r.setting(), r.Behind) })
	if err != nil {
		return fmt.Errorf("catch up: %w", err)
	}
	out.CaughtUp = took
	tell(s, "caught up", took)
	return nil
}

func (r *recovery) setting() load.Setting { return load.Setting{Keys: r.Keys, ValueBytes: r.Bytes} }

// steady writes at a fixed rate while during runs.
func (r *recovery) steady(c *cluster, during func() error) (load.Steadied, error) {
	done, failed := make(chan struct{}), error(nil)
	go func() { // ends with during
		failed = during()
		close(done)
	}()
	result := load.Steady(c, r.setting(), r.Rate, done)
	return result, failed
}

// failovers measures the time of failovers.
func (r *recovery) failovers(out *recovered) error {
	for _, way := range []struct {
		name     string
		election time.Duration
		laps     int
		into     *[]float64
	}{
		{"failover, ms", quickElection, r.Kills, &out.Failover},
		{"by default, ms", 0, r.Kills / 2, &out.Default},
	} {
		if way.election == 0 && !out.Defaults {
			continue
		}
		for lap := range way.laps {
			err := r.inCluster(out.System, setup{Election: way.election}, func(c *cluster) error {
				took, err := c.failover(out.System, lap)
				if err == nil {
					*way.into = append(*way.into, float64(took.Microseconds())/1e3)
				}
				return err
			})
			if err != nil {
				return fmt.Errorf("failover: %w", err)
			}
		}
		slices.Sort(*way.into)
		tell(out.System, way.name, *way.into)
	}
	return nil
}
