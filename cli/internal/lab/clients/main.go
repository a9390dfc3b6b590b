// Clients measures the Python and JavaScript packages. It packs them as a release does, and
// installs them outside the checkout. It must run at the root of the module.
//
//	clients table       calls a second from one process, beside PostgreSQL
//	clients workers     the same from processes with one caller each, also with a network's delay
//	clients features    what single features cost, beside Redis, PostgreSQL or a floor
//	clients endurance   millions of calls through nginx, while leaders are killed
//
// The programs that make the calls are in callers. table.go, teams.go, features.go and endurance.go
// describe the methods.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

type options struct {
	program string // tidelock
	python  string
	dir     string
	limit   time.Duration

	docs        string
	postgres    string
	laps        int
	lap, warmUp time.Duration

	calls int
	only  string
}

var commands = map[string]func(context.Context, options) error{
	"table": measureTable, "workers": measureWorkers, "endurance": endure,
	"features": measureFeatures,
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "clients:", err)
		os.Exit(1)
	}
}

func run(args []string) (err error) {
	if len(args) == 0 || commands[args[0]] == nil {
		return errors.New("the first argument must be table, workers, features or endurance")
	}
	o, err := parse(args[1:])
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeoutCause(ctx, o.limit, fmt.Errorf("not done within %v", o.limit))
	defer cancel()
	if o.dir, err = os.MkdirTemp(o.dir, "tidelock-clients-"); err != nil {
		return err
	}
	if err := commands[args[0]](ctx, o); err != nil {
		return fmt.Errorf("%w\nthe logs are in %s", errors.Join(context.Cause(ctx), err), o.dir)
	}
	return os.RemoveAll(o.dir)
}

func parse(args []string) (o options, err error) {
	f := flag.NewFlagSet("clients", flag.ExitOnError)
	f.StringVar(&o.program, "program", "./tidelock", "the program tidelock")
	f.StringVar(&o.python, "python", cmp.Or(os.Getenv("PYTHON"), "/usr/bin/python3"),
		"an interpreter with pip and, for the tables, psycopg2 and asyncpg")
	f.StringVar(&o.dir, "dir", "/var/tmp", "a directory on a disk, for the data")
	f.DurationVar(&o.limit, "limit", time.Hour, "fail after this time")
	f.StringVar(&o.docs, "docs", "", "tables: write the figures into this page")
	f.StringVar(&o.postgres, "postgres", "/usr/lib/postgresql/15/bin", "tables: PostgreSQL's programs")
	f.IntVar(&o.laps, "laps", 3, "tables: the laps of each side of a row")
	f.DurationVar(&o.lap, "lap", 2*time.Second, "tables: the measured time of a lap")
	f.DurationVar(&o.warmUp, "warm-up", 2*time.Second, "tables: the time of a side before its laps")
	f.IntVar(&o.calls, "calls", 3_000_000, "endurance: the calls of all clients together")
	f.StringVar(&o.only, "only", "", "features: a regular expression for the rows")
	_ = f.Parse(args) // exits after an error
	if f.NArg() > 0 || o.laps < 1 || o.lap <= 0 || o.calls < minCalls {
		return o, fmt.Errorf("want only flags, positive -laps and -lap, and at least %d -calls", minCalls)
	}
	if o.program, err = filepath.Abs(o.program); err == nil {
		o.dir, err = filepath.Abs(o.dir)
	}
	return o, err
}
