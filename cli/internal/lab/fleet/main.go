// Fleet measures the jobs of an operator who has a machine for each tenant.
//
// Five nodes of 1 GiB run on this host, with access control and otherwise the default flags. Each
// machine has three replicas and 100 rows. The jobs run as a user would run them, with raft-client,
// HTTP and the Python package. Meanwhile a ledger writes to all machines in turn, and compares each
// answer with the writes that were acknowledged before.
//
// The program fails if a job or the ledger does. It judges no speed. It needs Linux and Python.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// options are the flags.
type options struct {
	program, python string
	dir, docs       string
	sizes, only     string
	idle, limit     time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.program, "program", "./tidelock", "the program, with raft-client beside it")
	flag.StringVar(&o.python, "python", "python3", "the interpreter")
	flag.StringVar(&o.dir, "dir", "/var/tmp", "where the data is kept meanwhile")
	flag.StringVar(&o.docs, "docs", "", "the page that gets the table")
	flag.StringVar(&o.sizes, "machines", "100,1000", "the numbers of machines, with commas")
	flag.StringVar(&o.only, "only", "", "the jobs besides create, with commas; default all")
	flag.DurationVar(&o.idle, "idle", 30*time.Second, "how long idle nodes are measured")
	flag.DurationVar(&o.limit, "limit", 30*time.Minute, "the time limit for each number of machines")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "fleet:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	var columns []column
	for word := range strings.SplitSeq(o.sizes, ",") {
		machines, err := strconv.Atoi(word)
		if err != nil || machines < timedCreations {
			return fmt.Errorf("-machines must be numbers of at least %d, got %q", timedCreations, word)
		}
		c, err := measure(ctx, o, machines)
		if err != nil {
			return err
		}
		columns = append(columns, c)
	}
	text := table(columns)
	fmt.Print(text)
	if o.docs == "" {
		return nil
	}
	return testcluster.Section("fleet").Replace(o.docs, text)
}

// column has the figure of each job that has run with a number of machines.
type column struct {
	machines int
	figures  map[string]string // by job.name
}

// measure runs the jobs on a new cluster. After an error it keeps the logs and the data.
func measure(ctx context.Context, o options, machines int) (c column, err error) {
	ctx, cancel := context.WithTimeout(ctx, o.limit)
	defer cancel()
	if o.dir, err = os.MkdirTemp(o.dir, "fleet-"); err != nil {
		return c, err
	}
	s, err := start(ctx, o, machines)
	if err == nil {
		c = column{machines, map[string]string{}}
		err = errors.Join(s.runJobs(ctx, c), s.close())
	}
	if err != nil {
		return c, fmt.Errorf("%d machines, with the logs in %s: %w", machines, o.dir, err)
	}
	return c, os.RemoveAll(o.dir)
}

func table(columns []column) string {
	var b strings.Builder
	b.WriteString("| job |")
	for _, c := range columns {
		fmt.Fprintf(&b, " %s machines |", testcluster.Number("%.0f", float64(c.machines)))
	}
	b.WriteString("\n|---|" + strings.Repeat("--:|", len(columns)) + "\n")
	for _, j := range jobs {
		if columns[0].figures[j.name] == "" {
			continue
		}
		fmt.Fprintf(&b, "| %s |", j.title)
		for _, c := range columns {
			fmt.Fprintf(&b, " %s |", c.figures[j.name])
		}
		b.WriteString("\n")
	}
	return b.String()
}
