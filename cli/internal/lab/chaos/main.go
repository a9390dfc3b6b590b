// Command chaos runs five real nodes and twenty clients, injects faults into processes and the
// network, heals them, and checks the results that the clients got: `make chaos`.
//
//	go run ./cli/internal/lab/chaos                      ten minutes
//	go run ./cli/internal/lab/chaos -for 60s -seed 7     one minute, with this schedule of faults
//	go run ./cli/internal/lab/chaos -redis               clients of Redis on the machine redis
//	go run ./cli/internal/lab/chaos -rules               a gateway, and the checkers of package rules
//	go run ./cli/internal/lab/chaos -machines            four machines, whose replicas move
//	go run ./cli/internal/lab/chaos -disks               -machines on small disks, which fill up
//
// The seed determines the faults in three concurrent lanes: processes (killed, stopped, paused),
// the network between nodes (a proxy in front of each node: cut, cut one way, slow, hung), and the
// administrator (leadership transferred, voters demoted, nodes replaced, a new script). The seed
// does not determine the timing, so runs are not exactly repeatable; use plugins/server/sim for
// that. This command tests the whole program with its disk and its sockets.
//
// With -rules, the clients are those of package rules: all protocols, streams, backups, users and
// pushes. The lanes then alternate with single long faults, and with procedures of an operator such
// as a restore. One round of these phases takes about ten minutes.
//
// With -machines, the keys are spread over several machines, and the administrator drains, replaces
// and rebalances nodes, and creates and drops a machine.
//
// With -disks, each node has a tmpfs of 64 MiB, in a mount namespace; that needs Linux. In a
// further lane, a machine or another program fills the disks.
//
// The exit code is 1 if a verdict is FAIL. The command then keeps the directory with the logs of
// the nodes and the history, and prints its name.
//
// Read next: nemesis.go and phases.go for the faults, verify.go for the verdicts.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const nodes = 5

type options struct {
	duration time.Duration
	seed     uint64
	clients  int
	programs string // the directory of the programs; empty: build them
	redis    bool
	rules    bool
	machines bool
	disks    bool
	store    string // empty: the default
	verbose  bool
	out      io.Writer
}

func main() {
	o := options{out: os.Stdout}
	flag.DurationVar(&o.duration, "for", 10*time.Minute, "duration of the faults")
	flag.Uint64Var(&o.seed, "seed", 0, "determines faults and operations; 0: random")
	flag.IntVar(&o.clients, "clients", 20, "number of clients; every fourth has no session")
	flag.StringVar(&o.programs, "programs", "", "directory with raft-node and tidelock; empty: build")
	flag.BoolVar(&o.verbose, "v", false, "print every fault")
	flag.BoolVar(&o.redis, "redis", false, "run locks, limiters and queues by Redis commands")
	flag.BoolVar(&o.rules, "rules", false, "check the rules above the core, through all APIs")
	flag.BoolVar(&o.machines, "machines", false, "spread the keys over machines, and move replicas")
	flag.BoolVar(&o.disks, "disks", false, "-machines on small disks, which fill up")
	flag.StringVar(&o.store, "store", "", "the store of the nodes; empty: wal")
	flag.Parse()
	modes := []bool{o.rules, o.redis, o.machines, o.disks}
	if at := slices.Index(modes, true); at >= 0 && slices.Contains(modes[at+1:], true) {
		fmt.Fprintln(os.Stderr, "chaos: choose one of -rules, -redis, -machines and -disks")
		os.Exit(2)
	}
	o.machines = o.machines || o.disks
	logging.Disable() // go-redis logs each connection that fails
	for o.seed == 0 {
		o.seed = rand.Uint64()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	passed, err := run(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
	}
	if err != nil || !passed {
		os.Exit(1)
	}
}

// run runs a cluster and checks it. Errors are those of the test itself, not of the cluster.
func run(ctx context.Context, o options) (passed bool, err error) {
	if o.disks {
		if hasRun, passed, err := inNamespace(ctx); hasRun {
			return passed, err
		}
	}
	dir, err := os.MkdirTemp("", "chaos")
	if err != nil {
		return false, err
	}
	defer func() {
		if passed {
			_ = os.RemoveAll(dir)
		} else {
			fmt.Fprintln(o.out, "kept:", dir)
		}
	}()
	if o.programs == "" {
		o.programs = dir
		if err := testcluster.Build(dir, "raft-node", "tidelock"); err != nil {
			return false, err
		}
	}
	clients := fmt.Sprint(o.clients, " clients")
	if o.rules {
		clients = "a gateway, clients of all protocols"
	}
	fmt.Fprintf(o.out, "seed %d: %d nodes, %s, %v\n", o.seed, nodes, clients, o.duration)
	c, err := newCluster(ctx, dir, o)
	if err != nil {
		return false, err
	}
	defer c.close()
	if o.rules {
		return runRules(ctx, c, o.out)
	}
	if o.machines {
		if err := c.createMachines(ctx); err != nil {
			return false, err
		}
	}
	r, err := runFaults(ctx, c, o)
	if err != nil {
		return false, err
	}
	return r.print(o.out, dir)
}

// runFaults runs the clients and the faults, heals all faults, and collects the data for the
// checks.
func runFaults(ctx context.Context, c *cluster, o options) (*report, error) {
	w, n := newWorkload(c, o), newNemesis(c, o)
	working, stopClients := context.WithCancel(context.WithoutCancel(ctx))
	defer stopClients()
	var clients sync.WaitGroup
	client, queues := w.client, &jobs{workload: w}
	if o.redis {
		client = w.redisClient
		queues.start(working, &clients)
	}
	for i := range o.clients {
		clients.Go(func() { client(working, i) }) // ended by stopClients
	}
	faults, stopFaults := context.WithTimeout(ctx, o.duration)
	defer stopFaults()
	n.run(faults)
	healed := w.now()
	recovered := testcluster.Await(ctx, "writes after all was healed", func() bool {
		return w.wrote() > healed
	})
	stopClients()
	clients.Wait()
	r := &report{workload: w, nemesis: n, healed: healed, history: w.history()}
	if r.verdicts.Fail("recovery", recovered) {
		return r, ctx.Err()
	}
	r.verdicts.Pass("recovery", "writes resume within %v after all was healed",
		(w.wrote() - healed).Round(time.Millisecond))
	if o.disks {
		n.judgeDisks(&r.verdicts)
	}
	if r.settle(ctx) {
		finals, err := w.readAll(ctx, r.history)
		r.finals = finals
		r.verdicts.Fail("last reads", err)
		if o.redis {
			queues.judge(ctx, &r.verdicts)
		}
	}
	c.finding(c.Stop(syscall.SIGTERM))
	return r, ctx.Err()
}
