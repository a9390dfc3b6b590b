package main

// The table compares three nodes of 1 GiB with three servers of PostgreSQL. Both have the same
// accounts, and a majority syncs each write. A lap is a new process that calls the leader or the
// primary from a number of callers, each of which waits for its answer. The two sides take turns,
// and the one that begins alternates.

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const (
	tableMiB = 1024
	accounts = 100_000
	fillStep = 1000 // accounts in one command

	section testcluster.Section = "clients"
)

// crowd is a process with concurrent callers.
type crowd struct {
	label, kind string // kind is that of project.caller
	callers     int
}

var tableCrowds = []crowd{
	{"Node, 64 callers", "node", 64},
	{"Python, 1 caller", "threads", 1},
	{"Python, 16 threads", "threads", 16},
	{"Python, `asyncio` with 64 tasks", "asyncio", 64},
}

// bench has the two systems of the table.
type bench struct {
	options
	project  project
	cluster  *testcluster.Cluster
	postgres postgres
}

func measureTable(ctx context.Context, o options) (err error) {
	b, begin := &bench{options: o}, time.Now()
	if b.project, err = install(ctx, o); err != nil {
		return err
	}
	drivers, err := b.drivers(ctx)
	if err != nil {
		return err
	}
	defer b.postgres.stop()
	if err := b.postgres.start(ctx, o); err != nil {
		return err
	}
	if b.cluster, err = startNodes(ctx, o, b.project, tableMiB); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.cluster.Close()) }()
	for first := 1; first <= accounts; first += fillStep {
		args := fmt.Sprintf("[%d,%d]", first, fillStep)
		if _, err := ask(ctx, b.cluster.Members()[0], "commands/fill", args); err != nil {
			return err
		}
	}
	table, err := b.table(ctx)
	if err != nil {
		return err
	}
	footer := fmt.Sprintf("\nMeasured %s in %v. %d processors, %s; %s. Medians of %d pairs of laps "+
		"of %v, each after a warm-up of %v.\n", time.Now().UTC().Format("2006-01-02 15:04 UTC"),
		time.Since(begin).Round(time.Second), runtime.NumCPU(), runtime.Version(), drivers, o.laps,
		o.lap, o.warmUp)
	fmt.Print(footer)
	if o.docs == "" {
		return nil
	}
	return section.Replace(o.docs, table+footer)
}

// drivers returns the versions of PostgreSQL and its drivers, or an error if one is missing.
func (b *bench) drivers(ctx context.Context) (string, error) {
	var list []string
	for _, words := range [][]string{
		{b.options.postgres + "/postgres", "--version"},
		{"node", "-p", "`Node ${process.versions.node} with pg ${require('pg/package.json').version}`"},
		{b.python, "-c", "import platform, psycopg; print(f'Python {platform.python_version()} with " +
			"psycopg {psycopg.__version__} ({psycopg.pq.__impl__} implementation)')"},
	} {
		text, err := output(b.project.command(ctx, words...))
		if err != nil {
			return "", err
		}
		list = append(list, text)
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(list[0], "postgres (PostgreSQL) "), " ")
	list[0] = "PostgreSQL " + version
	return strings.Join(list, ", "), nil
}

// table prints each row when it is measured, and returns them all.
func (b *bench) table(ctx context.Context) (string, error) {
	text := "\nCalls a second ± half the range of the laps:\n\n" +
		"| load | callers | Tidelock | PostgreSQL | ratio |\n|---|---|---|---|---|\n"
	fmt.Print(text)
	for _, load := range []string{"transfer", "read"} {
		for _, c := range tableCrowds {
			var rates [2][]float64
			for i := range 2 * b.laps {
				side := (i + i/2) % 2 // 0 1, 1 0, 0 1 …
				rate, err := b.run(ctx, [...]string{"tidelock", "postgres"}[side], load, c)
				if err != nil {
					return "", err
				}
				rates[side] = append(rates[side], rate)
			}
			line := row(load, c.label, rates[0], rates[1])
			fmt.Print(line)
			text += line
		}
	}
	return text, nil
}

// run runs one lap, and returns its calls a second.
func (b *bench) run(ctx context.Context, system, load string, c crowd) (float64, error) {
	address := fmt.Sprint("127.0.0.1:", b.postgres.ports[0])
	if system == "tidelock" {
		leader, err := b.cluster.AwaitLeader(ctx)
		if err != nil {
			return 0, err
		}
		address = leader.API
	}
	text, err := output(b.project.caller(ctx, "rate", c.kind, system, address, load,
		fmt.Sprint(c.callers), fmt.Sprint(accounts), fmt.Sprint(b.warmUp.Seconds()),
		fmt.Sprint(b.lap.Seconds())))
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(text, 64)
}

func row(load, callers string, ours, theirs []float64) string {
	return fmt.Sprintf("| %s | %s | %s | %s | %.2f |\n", load, callers, figure(ours), figure(theirs),
		median(ours)/median(theirs))
}

func figure(laps []float64) string {
	return fmt.Sprintf("%s ±%.0f%%", testcluster.Number("%.0f", median(laps)),
		50*(slices.Max(laps)-slices.Min(laps))/median(laps))
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
