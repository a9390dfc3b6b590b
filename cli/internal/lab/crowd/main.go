// Command crowd measures the peak memory of a node whose clients want more than it has: they send
// large requests, or never read their replies. `make measure WHAT=crowd` runs it.
//
//	go run ./cli/internal/lab/crowd                         every load in every API
//	go run ./cli/internal/lab/crowd -apis all -gateway      all APIs at once, through a gateway
//	go run ./cli/internal/lab/crowd -loads 'large requests' -clients 500
//	go run ./cli/internal/lab/crowd -profiles out           also out/ROW/heap-03s, cpu, node.log
//
// Each row has a new process, whose peak is its VmHWM, so the command needs Linux. It fails if that
// process ends, exceeds its limit by more than -excess, or does not answer a small query within
// 30 s. That query is repeated after busy and not_leader, unless the budget has refused it.
//
// With -users it measures something else: so many end users follow a query each at three nodes of
// 1 GiB, while a greedy user takes each way of greedy.go in turn. It fails if a request or a stream
// of the others does, or if a node ends. `make measure WHAT=users` runs that.
//
// With -visitors, so many visitors keep two connections each to the routes of three such nodes,
// while a webhook delivers. It fails if a request does. `make measure WHAT=visitors` runs that.
//
// With -followers, so many clients follow a list of their own at three such nodes, under -writes a
// second. It prints the delay of an update and the processor time of the nodes, and fails if a
// write does not arrive. `make measure WHAT=followers` runs that.
//
// Read next: loads.go for what the clients send, clients.go for how; users.go for -users,
// visitors.go for -visitors, and followers.go for -followers.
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
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// options are the flags of the command.
type options struct {
	apis, loads string // names, separated by commas; no loads: all
	clients     int    // clients per API
	users       int    // end users; zero: measure loads instead
	visitors    int    // likewise
	followers   int    // likewise
	writes      int    // a second, beside the followers
	visit       string // the number and the address of a node; see party
	quota       string
	nodeMiB     int // the memory of each node for end users
	limitMiB    int
	excessMiB   int
	hold        time.Duration
	gateway     bool
	programs    string // the directory of tidelock; empty: build it
	profiles    string // the directory for profiles and logs; empty: none are saved
	dir         string
	out         io.Writer
}

func main() {
	o := options{out: os.Stdout}
	flag.StringVar(&o.apis, "apis", "native,http,grpc,redis,all", "`LIST` of APIs; all: together")
	flag.StringVar(&o.loads, "loads", "", "`LIST` of loads; default: all")
	flag.IntVar(&o.clients, "clients", 2000, "connections of each API")
	flag.IntVar(&o.limitMiB, "limit", 512, "GOMEMLIMIT in MiB")
	flag.IntVar(&o.excessMiB, "excess", 64, "MiB that the peak may have beyond the limit, which "+
		"leaves out the program itself")
	flag.DurationVar(&o.hold, "for", 4*time.Second, "time of each row")
	flag.BoolVar(&o.gateway, "gateway", false, "measure a gateway in front of the node")
	flag.StringVar(&o.programs, "programs", "", "directory with tidelock; default: build it")
	flag.StringVar(&o.profiles, "profiles", "", "`DIR` for the profiles and logs of each row")
	flag.IntVar(&o.users, "users", 0, "measure so many end users beside a greedy one, whose ways "+
		"-loads selects")
	flag.IntVar(&o.visitors, "visitors", 0, "measure so many visitors of routes, beside a webhook")
	flag.IntVar(&o.followers, "followers", 0, "measure so many followers of their own lists")
	flag.IntVar(&o.writes, "writes", 1000, "writes a second, with -followers")
	flag.StringVar(&o.visit, "visit", "", "be the visitors of one node; -visitors sets this itself")
	flag.StringVar(&o.quota, "quota", "--requests 1000 --bytes 4MiB --connections 16",
		"`FLAGS` of user quota for each end user; empty: none")
	flag.IntVar(&o.nodeMiB, "node-memory", 1024, "`MiB` for each of three nodes")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "crowd:", err)
		os.Exit(1)
	}
}

// run measures the selected rows, and prints a table.
func run(ctx context.Context, o options) (err error) {
	if o.visit != "" {
		return visit(ctx, o)
	}
	if o.dir, err = os.MkdirTemp("", "crowd"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.dir)) }()
	if o.programs == "" {
		o.programs = o.dir
		if err := testcluster.Build(o.dir, "tidelock"); err != nil {
			return err
		}
	}
	if o.visitors > 0 {
		return runVisitors(ctx, o)
	}
	if o.followers > 0 {
		return runFollowers(ctx, o)
	}
	if o.users > 0 {
		return runUsers(ctx, o)
	}
	fmt.Fprint(o.out, "| load | API | clients | peak MiB | small query | outcomes |\n"+
		"|---|---|--:|--:|---|---|\n")
	rows := 0
	for _, l := range loads {
		for name := range strings.SplitSeq(o.apis, ",") {
			apis := slices.DeleteFunc(slices.Clone(protocols), func(p protocol) bool {
				return name != "all" && name != p.name
			})
			if o.loads != "" && !slices.Contains(strings.Split(o.loads, ","), l.name) {
				continue
			}
			groups := groupsOf(l, apis)
			if len(groups) == 0 || name == "all" && len(groups) == 1 || ctx.Err() != nil {
				continue
			}
			rows++
			row, failure := measure(ctx, o, filepath.Join(o.dir, fmt.Sprint(rows)), groups)
			fmt.Fprintf(o.out, "| %s | %s | %d | %s |\n", l.name, name, len(groups)*o.clients, row)
			if failure != nil {
				err = errors.Join(err, fmt.Errorf("%s, %s: %w", l.name, name, failure))
			}
		}
	}
	if rows == 0 {
		return errors.New("no such load in these APIs")
	}
	return errors.Join(err, ctx.Err())
}
