package main

// The table compares three nodes of 1 GiB with three servers of PostgreSQL. Both have the same
// accounts, and a majority syncs each write. A side is a process that calls the leader or the
// primary from a number of callers, each of which waits for its answer. The sides of a contest are
// warmed, and then take turns at laps. The one that begins rotates.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	tableMiB = 1024
	accounts = 100_000
	fillStep = 1000 // accounts in one command

	transfer, read = "transfer", "read" // the loads
)

// crowd is a process with concurrent callers.
type crowd struct {
	label, kind string // kind is that of project.caller
	callers     int
}

// contest compares a crowd that calls Tidelock with ways to call PostgreSQL.
type contest struct {
	crowd
	rivals []rival // the first is the plain use of a driver
}

// rival is a way to call PostgreSQL: from the same crowd through a driver, or else with pgbench.
type rival struct {
	label    string
	driver   string // of rate.py or rate.ts
	pipeline pipeline
	only     string // a load; default: both
}

var contests = []contest{
	{crowd{"Node, 64 callers", "node", 64}, []rival{
		{label: "pg", driver: "pg"},
		{label: "pg, calls joined by hand", driver: "pg-joined"},
		{"pgbench, 32 connections", "", pipeline{32, 1, false}, transfer},
		{"pgbench, 16 pipelines of 16, a commit for each call", "", pipeline{16, 16, true}, transfer},
		{"pgbench, a pipeline of 64 with one commit", "", pipeline{1, 64, false}, transfer},
		{"pgbench, 16 connections", "", pipeline{16, 1, false}, read},
		{"pgbench, 2 pipelines of 64", "", pipeline{2, 64, false}, read},
	}},
	{crowd{"Node, 1 caller", "node", 1}, []rival{{label: "pg", driver: "pg"}}},
	{crowd{"Python, `asyncio` with 64 tasks", "asyncio", 64},
		[]rival{{label: "asyncpg", driver: "asyncpg"}}},
	{crowd{"Python, 16 threads", "threads", 16},
		[]rival{{label: "psycopg2", driver: "psycopg2"}}},
	{crowd{"Python, 1 caller", "threads", 1}, []rival{{label: "psycopg2", driver: "psycopg2"}}},
}

// under returns the contest without the rivals of other loads.
func (c contest) under(load string) contest {
	c.rivals = slices.DeleteFunc(slices.Clone(c.rivals), func(r rival) bool {
		return r.only != "" && r.only != load
	})
	return c
}

// side makes calls to one of the systems.
type side interface {
	// lap makes calls for about d, and returns their number a second.
	lap(ctx context.Context, d time.Duration) (float64, error)
	stop()
}

// rater is a process of rate.py or rate.ts. It exits if a result is wrong.
type rater struct{ *child }

func (r rater) lap(_ context.Context, d time.Duration) (rate float64, err error) {
	err = r.ask(d.Seconds(), &rate) // the process ends with the context of its start
	return rate, err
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
	footer := fmt.Sprintf("\nMeasured %s in %v. %d processors, %s; %s. Medians of %d laps of %v, "+
		"after a warm-up of %v.\n", time.Now().UTC().Format("2006-01-02 15:04 UTC"),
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
		{b.python, "-c", "import asyncpg, platform, psycopg2; print('Python', " +
			"platform.python_version(), 'with psycopg2', psycopg2.__version__.split()[0], " +
			"'and asyncpg', asyncpg.__version__)"},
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

// table runs all contests, and prints their rows as they are measured.
func (b *bench) table(ctx context.Context) (string, error) {
	if err := b.checkDurability(ctx); err != nil {
		return "", err
	}
	text := tableHead
	fmt.Print(text)
	for _, load := range []string{transfer, read} {
		for _, c := range contests {
			r, err := b.run(ctx, c.under(load), load)
			if err != nil {
				return "", fmt.Errorf("%s, %s: %w", load, c.label, err)
			}
			fmt.Print(r.rows())
			text += r.rows()
		}
	}
	return text, b.checkDurability(ctx)
}

// checkDurability returns an error unless each system has three replicas, and waits for two.
func (b *bench) checkDurability(ctx context.Context) error {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "RAFT_") {
			return fmt.Errorf("unset %s: the nodes must have default flags", name)
		}
	}
	status, err := b.cluster.Agree(ctx)
	if err != nil {
		return err
	}
	voters := slices.DeleteFunc(status.Members, func(m core.MemberStatus) bool {
		return m.Role != "voter"
	})
	if len(voters) != nodes {
		return fmt.Errorf("the cluster has %d voters, want %d", len(voters), nodes)
	}
	return b.postgres.checkDurability(ctx)
}

// run measures one contest.
func (b *bench) run(ctx context.Context, c contest, load string) (result, error) {
	leader, err := b.cluster.AwaitLeader(ctx)
	if err != nil {
		return result{}, err
	}
	ours, err := b.startRater(ctx, c.crowd, "tidelock", leader.API, load)
	if err != nil {
		return result{}, err
	}
	defer ours.stop()
	sides := []side{ours}
	for _, r := range c.rivals {
		var theirs side
		if r.driver == "" {
			theirs, err = newPgbench(&b.postgres, r.pipeline, load)
		} else {
			theirs, err = b.startRater(ctx, c.crowd, r.driver, b.postgres.address(), load)
		}
		if err != nil {
			return result{}, err
		}
		defer theirs.stop()
		sides = append(sides, theirs)
	}
	rates, err := takeTurns(ctx, sides, b.options)
	if err != nil {
		return result{}, err
	}
	return result{c, load, rates[0], rates[1:]}, nil
}

func (b *bench) startRater(
	ctx context.Context, c crowd, driver, address, load string,
) (side, error) {
	p, err := startChild(driver, b.project.caller(ctx, "rate", c.kind, driver, address, load,
		fmt.Sprint(c.callers), fmt.Sprint(accounts)))
	return rater{p}, err
}

// takeTurns returns the calls a second of each side in each lap.
func takeTurns(ctx context.Context, sides []side, o options) ([][]float64, error) {
	for _, s := range sides {
		if _, err := s.lap(ctx, o.warmUp); err != nil {
			return nil, err
		}
	}
	rates := make([][]float64, len(sides))
	for first := range o.laps {
		for turn := range sides {
			i := (first + turn) % len(sides)
			rate, err := sides[i].lap(ctx, o.lap)
			if err != nil {
				return nil, err
			}
			rates[i] = append(rates[i], rate)
		}
	}
	return rates, nil
}
