// Command scale measures the performance of clusters by number of nodes, size of values, number of
// keys, of connections and of groups. `make measure WHAT=scale` runs it.
//
//	go run ./cli/internal/lab/scale       all parts, to the terminal: about ten minutes
//	go run ./cli/internal/lab/scale -parts keys -keys 1000000 -details
//	go run ./cli/internal/lab/scale -parts groups,idle,growth -for 1s
//	go run ./cli/internal/lab/scale -docs figures.md -parts values
//
// Nodes are processes with default settings, each on its own loopback address, which Linux supports
// without configuration. The parts groups, idle and growth run nodes of the library in this
// process. Clients are in this process; each waits for an answer before its next request. Tables
// name the limiting resource; see figures.limit. Without -details, write rates of three nodes with
// 64 clients appear only as ratios, because docs/reference/performance.md has the absolute figure.
//
// Read next: measure.go for the measurements, and one file for each part: nodes.go, values.go,
// keys.go, connections.go, groups.go, idle.go, machines.go, growth.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// options are the flags of the command.
type options struct {
	parts       string // names, separated by commas
	laps        int
	hold        time.Duration // duration of each measurement
	nodes       list
	clients     list // clients in the part nodes
	sizes       list // value sizes in bytes
	keys        list
	connections int
	groups      list
	writers     list   // clients in the part groups
	replicas    list   // for the parts idle and machines
	simulated   list   // nodes in the part growth
	host        string // host for all nodes; empty: random loopback addresses
	details     bool   // show all columns
	docs        string
	raftNode    string // the program; empty: build it
	nodeGiB     int    // the memory of a node; zero: testcluster.NodeGiB
	dir         string
	out         io.Writer
}

// defaultOptions returns the options of `make measure WHAT=scale`.
func defaultOptions() options {
	return options{
		parts: "nodes,values,keys,connections,groups,idle,machines,growth",
		laps:  3, hold: 3 * time.Second,
		nodes:   list{3, 5, 7},
		clients: list{64, 256}, sizes: list{128, 1 << 10, 64 << 10, 1 << 20},
		keys: list{1_000_000, 10_000_000}, connections: 10_000, groups: list{1, 16, 256},
		writers: list{256, 4096}, replicas: list{1, 1024}, simulated: list{3, 6, 12, 30},
		out: os.Stdout,
	}
}

func main() {
	o := defaultOptions()
	flag.StringVar(&o.parts, "parts", o.parts, "`LIST` of parts to measure")
	flag.IntVar(&o.laps, "laps", o.laps, "`NUMBER` of measurements, in turn, for parts with ratios")
	flag.DurationVar(&o.hold, "for", o.hold, "time of each measurement")
	flag.Var(&o.nodes, "nodes", "sizes of clusters, in nodes")
	flag.Var(&o.sizes, "sizes", "sizes of values, in bytes")
	flag.Var(&o.keys, "keys", "numbers of keys")
	flag.IntVar(&o.connections, "connections", o.connections, "number of connected clients")
	flag.Var(&o.groups, "groups", "numbers of groups per node")
	flag.Var(&o.writers, "writers", "numbers of clients that write to the groups")
	flag.Var(&o.replicas, "replicas", "numbers of idle groups per node")
	flag.Var(&o.simulated, "simulated", "sizes of simulated clusters, in nodes, at least 3")
	flag.StringVar(&o.host, "host", "", "`ADDRESS` of all nodes; default: a random one for each")
	flag.BoolVar(&o.details, "details", false, "show all columns, including absolute rates")
	flag.StringVar(&o.docs, "docs", "", "file in which to replace the part between markers")
	flag.StringVar(&o.raftNode, "raft-node", "", "the program; default: build it")
	flag.StringVar(&o.dir, "dir", "", "directory for temporary data; default: that of the system")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

// run measures the selected parts in order.
func run(ctx context.Context, o options) (err error) {
	if o.dir, err = os.MkdirTemp(o.dir, "scale"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.dir)) }()
	for _, p := range parts {
		if !slices.Contains(strings.Split(o.parts, ","), p.name) {
			continue
		}
		if p.hasProcesses && o.raftNode == "" {
			if err := testcluster.Build(o.dir, "raft-node"); err != nil {
				return err
			}
			o.raftNode = filepath.Join(o.dir, "raft-node")
		}
		text, err := p.measure(ctx, o)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		text = fmt.Sprintf("### %s\n\n%s %s\n", p.title, surroundings(), text)
		fmt.Fprint(o.out, text)
		if o.docs != "" {
			if err := record(o.docs, text); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// part is one measurement.
type part struct {
	name, title  string
	measure      func(context.Context, options) (string, error)
	hasProcesses bool
}

var parts = []part{
	{"nodes", "Nodes", measureNodes, true},
	{"values", "Values", measureValues, true},
	{"keys", "Keys", measureKeys, true},
	{"connections", "Connections", measureConnections, true},
	{"groups", "Groups", measureGroups, false},
	{"idle", "Idle groups", measureIdle, false},
	{"machines", "Idle machines", measureMachines, true},
	{"growth", "Growth, simulated", measureGrowth, false},
}

// list is a flag with numbers, separated by commas.
type list []int

// String implements flag.Value.
func (l *list) String() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(*l), "&[]"), " ", ",")
}

// Set implements flag.Value.
func (l *list) Set(text string) error {
	*l = nil
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 {
			return fmt.Errorf("%q is not a positive number", word)
		}
		*l = append(*l, n)
	}
	return nil
}
