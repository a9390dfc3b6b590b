// Command drift measures three containers that hold a fixed amount of data, while rows are written
// and deleted at random and their lengths drift. Now and then a neighbour takes memory in one
// container. `make measure WHAT=drift` runs it.
//
// It prints the memory and the written bytes of each node over time, and the longest write. It
// fails if a write does, if a node ends, or if the replicas differ afterwards.
//
// It needs Linux and Docker, but no registry. It must run at the root of the module, where it
// builds an image of the program tidelock. It must be linked statically, because it also runs in
// the containers, as the neighbour.
//
// Read next: writers.go for the load, and containers.go for the nodes and the neighbour.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const (
	lines       = 40 // of the table, unless that is more than one in minLineTime
	minLineTime = 5 * time.Second
	samplePause = 200 * time.Millisecond
)

// options are the flags of the command.
type options struct {
	duration, period, timeout               time.Duration
	nodeMiB, dataMiB, rateMiB, neighbourMiB int
	dir                                     string
	isNeighbour                             bool
}

func main() {
	var o options
	flag.DurationVar(&o.duration, "for", 20*time.Minute, "time of the run")
	flag.DurationVar(&o.period, "period", 4*time.Minute, "time in which the lengths rise and fall "+
		"once, and the neighbour comes three times")
	flag.DurationVar(&o.timeout, "timeout", 0, "of a write; default: that of the client")
	flag.IntVar(&o.nodeMiB, "node-memory", 512, "`MiB` for each container")
	flag.IntVar(&o.dataMiB, "data", 150, "`MiB` of values")
	flag.IntVar(&o.rateMiB, "rate", 4, "`MiB` of values that are written in a second")
	flag.IntVar(&o.neighbourMiB, "neighbour", 200, "`MiB` that the neighbour takes")
	flag.StringVar(&o.dir, "dir", "/var/tmp", "a directory on a disk, for the data")
	flag.BoolVar(&o.isNeighbour, "be-neighbour", false, "be the neighbour; the command sets this")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.isNeighbour {
		takeMemory(ctx, o.neighbourMiB, o.duration)
	} else if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "drift:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) (err error) {
	if min(o.duration, o.period) <= 0 || min(o.nodeMiB, o.dataMiB, o.rateMiB) <= 0 {
		return errors.New("-for, -period, -node-memory, -data and -rate must be positive")
	}
	if o.dir, err = os.MkdirTemp(o.dir, "tidelock-drift-"); err != nil {
		return err
	}
	c, err := startContainers(ctx, o)
	if err == nil {
		err = measure(ctx, o, c)
	}
	if err = errors.Join(err, c.close()); err != nil {
		return fmt.Errorf("%w\nthe logs are in %s", err, o.dir)
	}
	return os.RemoveAll(o.dir)
}

// measure runs the writers and the neighbour, and prints the table and the verdicts.
func measure(ctx context.Context, o options, c *containers) error {
	l := &load{options: o, client: c.Admin, began: time.Now()}
	if err := l.fill(ctx); err != nil {
		return err
	}
	running, cancel := context.WithTimeout(ctx, o.duration)
	defer cancel()
	var all sync.WaitGroup
	var visits int
	var visitErr error
	all.Go(func() { l.drift(running) })                          // ends with running
	all.Go(func() { visits, visitErr = c.visitInTurn(running) }) // likewise
	longest := report(running, l, c)
	all.Wait()

	var v testcluster.Verdicts
	v.Judge("writes", l.failure(), "none of %d has failed, and the longest took %v", l.writes,
		max(longest, l.takeLongest()).Round(time.Millisecond))
	v.Judge("nodes", errors.Join(c.checkRunning(), visitErr),
		"none has ended; a neighbour took %d MiB %d times", o.neighbourMiB, visits)
	status, err := c.Agree(ctx)
	v.Judge("replicas", errors.Join(err, l.checkRows(ctx)),
		"the nodes have the same %d rows at index %d", l.rows(), status.AppliedIndex)
	if !v.Print(os.Stdout) {
		return errors.New("a check has failed")
	}
	return nil
}

// report prints the table until ctx ends, and returns the time of the longest write in it.
func report(ctx context.Context, l *load, c *containers) (longest time.Duration) {
	const format = "%6v %6v %9v  %-12v %-12v %-12v %-18v %v\n"
	fmt.Println("Sizes are MiB for each node; those of memory are peaks since the line before.")
	fmt.Printf(format, "time", "length", "neighbour", "resident", "in use", "gaps", "written",
		"longest write")
	began, each := time.Now(), max(l.duration/lines, minLineTime)
	for line := 1; ctx.Err() == nil; line++ {
		var u usage
		for end := began.Add(time.Duration(line) * each); time.Now().Before(end) && ctx.Err() == nil; {
			c.sample(ctx, &u)
			testcluster.Sleep(ctx, samplePause)
		}
		took := l.takeLongest()
		longest = max(longest, took)
		fmt.Printf(format, time.Since(began).Round(time.Second), l.length(), u.visited, u.resident,
			u.used, u.gaps, u.written, took.Round(time.Millisecond))
	}
	return longest
}

// sizes are bytes for each node.
type sizes [nodes]int64

func (s sizes) String() string {
	var words []string
	for _, bytes := range s {
		words = append(words, fmt.Sprint(bytes>>20))
	}
	return strings.Join(words, " ")
}
