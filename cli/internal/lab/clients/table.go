package main

// The table compares the three nodes of a site with three servers of PostgreSQL. Both have TLS,
// credentials and the same accounts, and a majority syncs each write. A side is a process with a
// number of callers, each of which waits for its answer. The sides of a contest are warmed, and
// then take turns at laps. Each side begins in turn.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	accounts = 100_000
	fillStep = 10_000 // accounts in one command

	transfer, read, leaseRead = "transfer", "read", "lease" // the loads

	// The ways to call Tidelock, which stand where PostgreSQL's sides have a driver.
	oneToken = "token" // the site, as one user
	manyJWTs = "jwts"  // the site, with the JWT of a random end user for each call
	plain    = "plain" // the leader of other nodes, in the plain set-up
)

// crowd is a process with concurrent callers.
type crowd struct {
	label, kind string // kind is that of project.caller
	callers     int
}

// contest compares a crowd that calls Tidelock with ways to call PostgreSQL.
type contest struct {
	crowd
	ways   []string // to call Tidelock; the first is oneToken
	rivals []rival  // the first is the plain use of a driver
}

// rival is a way to call PostgreSQL: from the same crowd through a driver, or else with pgbench.
type rival struct {
	label    string
	driver   string // of rate.py or rate.ts
	pipeline pipeline
	only     string // a load; default: both
}

var contests = []contest{
	{crowd{"Node, 64 callers", "node", 64}, []string{oneToken, manyJWTs, plain}, []rival{
		{label: "pg", driver: "pg"},
		{label: "pg, batched manually", driver: "pg-joined"},
		{"pgbench, 32 connections", "", pipeline{32, 1, false}, transfer},
		{"pgbench, 16 pipelines of 16, a commit for each call", "", pipeline{16, 16, true}, transfer},
		{"pgbench, a pipeline of 64 with one commit", "", pipeline{1, 64, false}, transfer},
		{"pgbench, 16 connections", "", pipeline{16, 1, false}, read},
		{"pgbench, 2 pipelines of 64", "", pipeline{2, 64, false}, read},
	}},
	{crowd{"Node, 1 caller", "node", 1}, []string{oneToken, plain},
		[]rival{{label: "pg", driver: "pg"}}},
	{crowd{"Python, `asyncio` with 64 tasks", "asyncio", 64}, []string{oneToken, manyJWTs},
		[]rival{{label: "asyncpg", driver: "asyncpg"}}},
	{crowd{"Python, 16 threads", "threads", 16}, []string{oneToken},
		[]rival{{label: "psycopg2", driver: "psycopg2"}}},
	{crowd{"Python, 1 caller", "threads", 1}, []string{oneToken},
		[]rival{{label: "psycopg2", driver: "psycopg2"}}},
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
func (b *bench) table(ctx context.Context) (err error) {
	o := b.options
	o.dir = b.site.dir
	plainNodes, err := startNodes(ctx, o, b.project, testcluster.NodeGiB<<10)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, plainNodes.Close()) }()
	if b.targets[plain], err = fillPlain(ctx, plainNodes); err != nil {
		return err
	}
	b.print(tableHead)
	gains := plainHead
	for _, load := range []string{transfer, read} {
		for _, c := range contests {
			r, err := b.run(ctx, c.under(load), load)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", load, c.label, err)
			}
			b.print(r.rows())
			gains += r.plainRow()
		}
	}
	b.print(gains)
	return nil
}

// fillPlain opens the accounts of the plain set-up, and returns its leader.
func fillPlain(ctx context.Context, c *testcluster.Cluster) (target, error) {
	leader, err := c.AwaitLeader(ctx)
	if err != nil {
		return target{}, err
	}
	for first := 1; first <= accounts && err == nil; first += fillStep {
		_, err = ask(ctx, leader, "commands/fill", fmt.Sprintf("[%d,%d]", first, fillStep))
	}
	return target{url: "http://" + leader.API, machine: core.DefaultMachine}, err
}

// run measures one contest.
func (b *bench) run(ctx context.Context, c contest, load string) (result, error) {
	var sides team
	defer func() { sides.stop() }()
	for _, way := range c.ways {
		ours, err := b.startRater(ctx, c.crowd, way, load)
		if err != nil {
			return result{}, err
		}
		sides = append(sides, ours)
	}
	for _, r := range c.rivals {
		theirs, err := b.startRival(ctx, c.crowd, r, load)
		if err != nil {
			return result{}, err
		}
		sides = append(sides, theirs)
	}
	rates, err := takeTurns(ctx, sides, b.options)
	if err != nil {
		return result{}, err
	}
	ours := map[string][]float64{}
	for i, way := range c.ways {
		ours[way] = rates[i]
	}
	return result{c, load, ours, rates[len(c.ways):]}, nil
}

func (b *bench) startRival(ctx context.Context, c crowd, r rival, load string) (side, error) {
	if r.driver == "" {
		return newPgbench(&b.postgres, r.pipeline, load)
	}
	return b.startRater(ctx, c, r.driver, load)
}

func (b *bench) startRater(ctx context.Context, c crowd, driver, load string) (side, error) {
	program, t := driver, target{url: b.postgres.url}
	if ours, ok := b.targets[driver]; ok {
		program, t = "tidelock", ours
	}
	command := b.project.command(ctx, b.site.withName(b.project.caller("rate", c.kind, program, t.url,
		load, fmt.Sprint(c.callers), fmt.Sprint(accounts), t.machine, t.tokensPath))...)
	ca := b.site.path("certs/ca.pem")
	command.Env = append(command.Env, "SSL_CERT_FILE="+ca, "NODE_EXTRA_CA_CERTS="+ca)
	p, err := startChild(driver, command)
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
