// Compare measures Tidelock and other Raft systems under the same load on the same machine, and
// writes the results to docs/reference/performance.md or cli/internal/lab/README.md.
//
//	compare run        rates and latencies of all systems: about twenty minutes
//	compare table      logic, sessions, HTTP and Redis beside their baselines: ten minutes
//	compare release    two versions of Tidelock in pairs of laps: 15 to 70 minutes, by the noise
//	compare tarantool  a small application on Tidelock and on Tarantool: two minutes
//	compare etcd       puts and reads on Tidelock and on etcd, both secured: four minutes
//	compare rows       memory, longest write and restart of a node with ten million rows
//	compare recover    failover, restarts and the cost of snapshots: about ten minutes
//	compare apis       HTTP, gRPC and the gateway beside etcd; TLS and access control
//	compare routes     routes beside the same functions in the HTTP API: one minute
//	compare budget     processor time of a request in each process, by stage and by function
//	compare shards     processor time of a write to one of many groups, beside dragonboat
//	compare lap        one system, once; prints JSON
//	compare node       one replica, for laps with separate processes
package main

import (
	"encoding/json"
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
)

func main() {
	if err := command(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

// The layouts: all replicas in one process, or in separate processes.
const (
	oneProcess = "one"
	apart      = "apart"
)

var errUsage = errors.New(
	"compare run|table|release|tarantool|etcd|rows|recover|apis|routes|budget|shards|lap|node " +
		"[flags]; -h lists the flags of each")

func command(words []string) error {
	if len(words) == 0 {
		return errUsage
	}
	flags := flag.NewFlagSet("compare "+words[0], flag.ContinueOnError)
	switch words[0] {
	case "run":
		p := planFlags(flags)
		if err := flags.Parse(words[1:]); err != nil {
			return err
		}
		return p.run()
	case "table":
		return compareTable(flags, words[1:])
	case "release":
		return compareRelease(flags, words[1:])
	case "tarantool":
		return compareTarantool(flags, words[1:])
	case "etcd":
		return compareEtcd(flags, words[1:])
	case "rows":
		return compareRows(flags, words[1:])
	case "recover":
		r := recoveryFlags(flags)
		if err := flags.Parse(words[1:]); err != nil {
			return err
		}
		return r.run()
	case "apis":
		a := apisFlags(flags)
		if err := flags.Parse(words[1:]); err != nil {
			return err
		}
		return a.run()
	case "routes":
		return compareRoutes(flags, words[1:])
	case "budget":
		b := budgetFlags(flags)
		if err := flags.Parse(words[1:]); err != nil {
			return err
		}
		return b.run()
	case "shards":
		return compareShards(flags, words[1:], os.Stdout)
	case "lap":
		return printLap(flags, words[1:])
	case "node":
		return runReplica(flags, words[1:])
	}
	return errUsage
}

// printLap is `compare lap`.
func printLap(f *flag.FlagSet, words []string) error {
	l := lapFlags(f)
	if err := f.Parse(words); err != nil {
		return err
	}
	results, err := l.run()
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(results)
}

// runReplica is `compare node`.
func runReplica(f *flag.FlagSet, words []string) error {
	name := f.String("system", "", "which")
	id := f.Int("id", 1, "replica, from 1 to 3")
	peers := f.String("peers", "", "addresses of all replicas")
	dir := f.String("dir", "", "where data go")
	election := f.Duration("election", 0, "least time without a leader; the system's default")
	snapshots := f.Int("snapshots", 0, "entries before one, without being told; the default")
	certs := f.String("certs", "", "directory of tidelock certs, for etcd; no TLS")
	if err := f.Parse(words); err != nil {
		return err
	}
	s, ok := system.Find(*name)
	if !ok {
		return fmt.Errorf("no system is named %q", *name)
	}
	return serveNode(s, system.Config{
		ID: *id, Peers: strings.Split(*peers, ","), Dir: *dir, Election: *election,
		SnapshotEntries: *snapshots, Certs: *certs,
	})
}

// lap runs the workloads on a new cluster of one system.
type lap struct {
	System   string
	Layout   string
	Procs    string // values of GOMAXPROCS, separated by commas
	Only     string // names of workloads, separated by commas; empty: all
	Dir      string
	Duration time.Duration
	LeadIn   time.Duration // of each workload
	Prime    time.Duration // of the cluster
	Keys     int
	Bytes    int

	watch func(*cluster) // called when the measurement begins and when it ends; may be nil
}

func lapFlags(f *flag.FlagSet) *lap {
	l := new(lap)
	f.StringVar(&l.System, "system", system.Tidelock.Name, "which")
	f.StringVar(&l.Layout, "layout", oneProcess, "one process, or replicas apart")
	f.StringVar(&l.Procs, "procs", "4", "values of GOMAXPROCS, with commas")
	f.StringVar(&l.Only, "only", "", "workloads, with commas; all")
	f.StringVar(&l.Dir, "dir", "", "where data go and are removed; a temporary directory")
	f.DurationVar(&l.Duration, "duration", time.Second, "of each workload")
	f.DurationVar(&l.LeadIn, "warm-up", 300*time.Millisecond, "before each workload")
	f.DurationVar(&l.Prime, "prime", 0, "of puts on the new cluster, before the first workload")
	f.IntVar(&l.Keys, "keys", 100_000, "different keys")
	f.IntVar(&l.Bytes, "bytes", 128, "of each value")
	return l
}

func (l *lap) run() (results []load.Result, err error) {
	s, ok := system.Find(l.System)
	if !ok {
		return nil, fmt.Errorf("no system is named %q", l.System)
	}
	dir, err := os.MkdirTemp(l.Dir, "compare")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	c, err := start(s, dir, l.Layout == apart, setup{})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	setting := load.Setting{
		WarmUp: l.LeadIn, Duration: l.Duration, Keys: l.Keys, ValueBytes: l.Bytes, CPU: c.cpu,
	}
	if l.watch != nil {
		setting.CPU = func() time.Duration { l.watch(c); return c.cpu() }
	}
	workloads := l.workloads(s)
	err = load.Fill(c, setting)
	if err == nil && slices.ContainsFunc(workloads, func(w load.Workload) bool { return w.Logic }) {
		err = load.OpenAccounts(c, setting)
	}
	if err != nil {
		return nil, fmt.Errorf("fill: %w", err)
	}
	if l.Prime > 0 {
		priming := setting
		priming.WarmUp, priming.Duration, priming.CPU = 0, l.Prime, c.cpu
		load.Run(c, load.Workload{Clients: 256, Window: 1}, priming)
	}
	for _, text := range strings.Split(l.Procs, ",") {
		procs, err := strconv.Atoi(text)
		if err == nil {
			err = c.setProcs(procs)
		}
		if err != nil {
			return nil, err
		}
		for _, w := range workloads {
			r := load.Run(c, w, setting)
			r.Procs = procs
			results = append(results, r)
		}
	}
	return results, nil
}

// workloads returns the workloads of the lap that a system can run.
func (l *lap) workloads(s system.System) []load.Workload {
	return slices.DeleteFunc(load.Workloads(), func(w load.Workload) bool {
		return w.Logic && s.NoLogic || l.Only != "" && !strings.Contains(","+l.Only+",", ","+w.Name+",")
	})
}
