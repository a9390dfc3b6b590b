// Command churn changes the membership of a cluster while 64 clients write to it, and measures the
// effect on the clients: `make churn`.
//
//	go run ./cli/internal/lab/churn              all steps, about a minute and a half
//	go run ./cli/internal/lab/churn -hold 10s    measure each step for longer
//	go run ./cli/internal/lab/churn -from DIR    upgrade a cluster from the programs in DIR to these
//
// Nodes are processes with default settings, each on its own loopback address, and raft-client runs
// the commands of the administrator. The steps add nodes, transfer leadership, kill and replace
// nodes, remove nodes, and change addresses. For each step, the command prints the time until it
// had its effect. For that time and -hold after it, the command prints the number of acknowledged
// writes, the longest time without one, the 99th percentile and the maximum of the latency, and the
// number of failed writes.
//
// At the end, every node must have each acknowledged write exactly once. The exit code is 1 if a
// verdict is FAIL. The command then keeps the directory with the logs of the nodes, and prints its
// name.
//
// With -from, the steps are those of a rolling upgrade from a released version, and half of the
// clients are of that version: `make upgrade`.
//
// Read next: steps.go and upgrade.go for the steps, audit.go for the verdicts.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

type options struct {
	from      string
	store     string
	transport string
	clients   int
	hold      time.Duration
	pause     time.Duration
	keep      bool
	out       io.Writer
}

func main() {
	o := options{out: os.Stdout}
	flag.StringVar(&o.from, "from", "", "directory with raft-node and raft-client of a released "+
		"version: upgrade a cluster from it to this one instead")
	flag.StringVar(&o.store, "store", "wal", "store of the nodes")
	flag.StringVar(&o.transport, "transport", "tcp", "transport of the nodes")
	flag.IntVar(&o.clients, "clients", 64, "number of clients")
	flag.DurationVar(&o.hold, "hold", 3*time.Second, "time after each step that is measured, too")
	flag.DurationVar(&o.pause, "pause", time.Second,
		"the longest time without an acknowledged write, unless a leader is killed; 0: any")
	flag.BoolVar(&o.keep, "keep", false, "keep the directory with the nodes' logs")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	passed, err := run(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "churn:", err)
	}
	if err != nil || !passed {
		os.Exit(1)
	}
}

// run runs a cluster and checks it. Errors are those of the test itself, not of the cluster.
func run(ctx context.Context, o options) (passed bool, err error) {
	dir, err := os.MkdirTemp("", "churn")
	if err != nil {
		return false, err
	}
	defer func() {
		if passed && !o.keep {
			_ = os.RemoveAll(dir)
		} else {
			fmt.Fprintln(o.out, "kept:", dir)
		}
	}()
	if err := testcluster.Build(dir, "raft-node", "raft-client"); err != nil {
		return false, err
	}
	first, todo := dir, steps
	flags := []string{"--store", o.store, "--transport", o.transport}
	if o.from != "" {
		first, todo = o.from, upgrade(o.from, dir)
		flags = append(flags, "--snapshot-entries", "2000") // so that logs are cut
	}
	c, err := newCluster(ctx, dir, first, flags...)
	if err != nil {
		return false, err
	}
	defer c.Close()
	l, err := newLoad(c, o.clients, o.from)
	if err != nil {
		return false, err
	}
	defer l.stop()
	fmt.Fprintf(o.out, "3 nodes, store %s, transport %s, %d clients\n\n", o.store, o.transport,
		o.clients)
	r := &report{options: o, cluster: c, load: l, steps: todo}
	r.perform(ctx)
	l.stop()
	r.judge(ctx)
	return r.print(), ctx.Err()
}
