package main

// The table compares three nodes of 1 GiB with three servers of PostgreSQL. Both have the same
// accounts, and a majority syncs each write. A side is a process that calls the leader or the
// primary from a number of callers, each of which waits for its answer. The sides of a contest are
// warmed, and then take turns at laps. The one that begins rotates.

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	tableMiB = 1024
	accounts = 100_000
	fillStep = 1000 // accounts in one command

	transfer, read, leaseRead = "transfer", "read", "lease" // the loads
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
		{label: "pg, batched manually", driver: "pg-joined"},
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

func measureTable(ctx context.Context, o options) error {
	b, err := newBench(ctx, o,
		[]string{o.python, "-c", "import asyncpg; print('asyncpg', asyncpg.__version__)"},
		[]string{"node", "-p",
			"`Node ${process.versions.node} with pg ${require('pg/package.json').version}`"})
	if err != nil {
		return err
	}
	if err := b.withServers(ctx, b.table); err != nil {
		return err
	}
	return b.publish(tableSection)
}

// table runs all contests, and prints their rows as they are measured.
func (b *bench) table(ctx context.Context) error {
	b.print(tableHead)
	for _, load := range []string{transfer, read} {
		for _, c := range contests {
			r, err := b.run(ctx, c.under(load), load)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", load, c.label, err)
			}
			b.print(r.rows())
		}
	}
	return nil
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
			theirs, err = b.startRater(ctx, c.crowd, r.driver, b.postgres.address, load)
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
