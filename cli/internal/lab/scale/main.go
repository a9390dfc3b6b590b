// Command scale measures the performance of clusters by number of nodes, size of values, number of
// keys, of connections and of groups. `make scale` runs it and writes the results to
// docs/scale.md.
//
//	go run ./cli/internal/lab/scale       all parts, to the terminal: about ten minutes
//	go run ./cli/internal/lab/scale -parts keys -keys 1000000
//	go run ./cli/internal/lab/scale -docs docs/scale.md -parts values
//
// Nodes are processes with default settings, each on its own loopback address, which Linux supports
// without configuration. Only the groups are measured with three nodes of the library in this
// process, because raft-node has one group. Clients are in this process; each waits for an answer
// before its next request. Each table names the limiting resource; see figures.limit.
//
// Read next: measure.go for the measurements, and one file for each part: nodes.go, values.go,
// keys.go, connections.go, groups.go.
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
	hold        time.Duration // of each measurement
	nodes       list
	clients     list // of part nodes
	sizes       list // of values, in bytes
	keys        list
	connections int
	groups      list
	docs        string
	raftNode    string // the program; empty: build it
	dir         string
	out         io.Writer
}

// defaultOptions returns the options of `make scale`.
func defaultOptions() options {
	return options{
		parts: "nodes,values,keys,connections,groups", laps: 3, hold: 3 * time.Second,
		nodes:   list{3, 5, 7},
		clients: list{64, 256}, sizes: list{128, 1 << 10, 64 << 10, 1 << 20},
		keys: list{1_000_000, 10_000_000}, connections: 10_000, groups: list{1, 16, 256},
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
	if o.raftNode == "" {
		if err := testcluster.Build(o.dir, "raft-node"); err != nil {
			return err
		}
		o.raftNode = filepath.Join(o.dir, "raft-node")
	}
	for _, p := range parts {
		if !slices.Contains(strings.Split(o.parts, ","), p.name) {
			continue
		}
		began := time.Now()
		text, err := p.measure(ctx, o)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		text = fmt.Sprintf("### %s\n\n%s\n%s\n", p.title, surroundings(began), text)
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
	name, title string
	measure     func(context.Context, options) (string, error)
}

var parts = []part{
	{"nodes", "Nodes", measureNodes},
	{"values", "Values", measureValues},
	{"keys", "Keys", measureKeys},
	{"connections", "Connections", measureConnections},
	{"groups", "Groups", measureGroups},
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
