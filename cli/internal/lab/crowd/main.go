// Command crowd measures the peak memory of a node whose clients want more than it has: they send
// large requests, or never read their replies. `make measure WHAT=crowd` runs it.
//
//	go run ./cli/internal/lab/crowd                         every load in every API
//	go run ./cli/internal/lab/crowd -apis all -gateway      all APIs at once, through a gateway
//	go run ./cli/internal/lab/crowd -loads 'large requests' -clients 500
//
// Each row has a new process, whose peak is its VmHWM, so the command needs Linux. It fails if that
// process ends, exceeds its limit by more than -excess, or does not answer a small query within
// 30 s. That query is repeated after busy and not_leader, unless the budget has refused it.
//
// Read next: loads.go for what the clients send, and clients.go for how.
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
	limitMiB    int
	excessMiB   int
	hold        time.Duration
	gateway     bool
	programs    string // the directory of tidelock; empty: build it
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
