package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const (
	timedCreations = 20 // the last ones, which are made one at a time
	signUps        = 8  // the others are made so many at a time
	queryRuns      = 3
	settleTime     = 5 * time.Second // before idle nodes are measured
)

// job is a row of the table.
type job struct {
	name, title string
	run         func(*site, context.Context) (figure string, err error)
	isQuiet     bool // the writers of the ledger pause
}

// jobs are in the order in which they run. Nodes are idle after they have done most of the work.
var jobs = []job{
	{"create", "create one machine, until its first write", (*site).create, true},
	{"push", "push to all, interrupted once and repeated", (*site).push, false},
	{"query", "a query over all", (*site).query, false},
	{"follow", "threads and connections of Python that follows a query on each", (*site).follow,
		false},
	{"idle", "the busiest and the largest idle node", (*site).rest, true},
	{"kill", "a write to every machine after a node is killed", (*site).kill, false},
	{"drain", "drain a node", (*site).drain, false},
	{"restore", "back up all, and restore into five new nodes", (*site).restore, false},
}

// runJobs runs the chosen jobs, and puts their figures into c.
func (s *site) runJobs(ctx context.Context, c column) error {
	for i, j := range jobs {
		if i > 0 && s.only != "" && !slices.Contains(strings.Split(s.only, ","), j.name) {
			continue
		}
		if !j.isQuiet {
			s.ledger.start(ctx)
		}
		before := s.processorTime()
		figure, err := j.run(s, ctx)
		used := s.processorTime() - before
		if err = errors.Join(err, s.ledger.stop()); err != nil {
			return fmt.Errorf("%s: %w", j.name, err)
		}
		c.figures[j.name] = figure
		fmt.Fprintf(os.Stderr, "%d machines, %s: %s", s.machines, j.name, figure)
		if j.name != "kill" && j.name != "restore" { // these replace processes
			fmt.Fprintf(os.Stderr, " (nodes: %v of processor time)", used)
		}
		fmt.Fprintln(os.Stderr)
	}
	var writes int64
	for _, n := range s.ledger.counts() {
		writes += n
	}
	fmt.Fprintf(os.Stderr, "%d machines: the ledger has checked %d writes\n", s.machines, writes)
	return nil
}

func (s *site) processorTime() (sum time.Duration) {
	for _, n := range s.cluster.Members() {
		if n.IsRunning() {
			sum += testcluster.ProcessorTime(n.PID())
		}
	}
	return sum
}

func seconds(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func median(times []time.Duration) time.Duration {
	slices.Sort(times)
	return times[len(times)/2]
}

// create creates all machines as the application does. The figure is the median of the last ones.
func (s *site) create(ctx context.Context) (string, error) {
	signUp := func(machine int) error {
		isCreated, err := s.ledger.client.CreateMachine(ctx, nameOf(machine), template)
		if err == nil && !isCreated {
			err = fmt.Errorf("%s existed", nameOf(machine))
		}
		if err == nil {
			_, err = tidelock.Call[any](ctx, s.ledger.client.On(nameOf(machine)), "fill")
		}
		return err
	}
	if err := each(s.machines-timedCreations, signUps, signUp); err != nil {
		return "", err
	}
	var times []time.Duration
	for machine := s.machines - timedCreations; machine < s.machines; machine++ {
		began := time.Now()
		if err := signUp(machine); err != nil {
			return "", err
		}
		times = append(times, time.Since(began))
	}
	return seconds(median(times)), s.writeToAll(ctx, signUps)
}

func (s *site) writeToAll(ctx context.Context, parallel int) error {
	return each(s.machines, parallel, func(machine int) error { return s.ledger.write(ctx, machine) })
}

// rest measures nodes that get no request.
func (s *site) rest(ctx context.Context) (string, error) {
	testcluster.Sleep(ctx, min(settleTime, s.idle))
	var before []time.Duration
	for _, n := range s.cluster.Members() {
		before = append(before, testcluster.ProcessorTime(n.PID()))
	}
	if !testcluster.Sleep(ctx, s.idle) {
		return "", ctx.Err()
	}
	var used time.Duration
	var resident int64
	for i, n := range s.cluster.Members() {
		used = max(used, testcluster.ProcessorTime(n.PID())-before[i])
		resident = max(resident, n.Resident())
	}
	share := 100 * used.Seconds() / s.idle.Seconds()
	return fmt.Sprintf("%.1f %% of a CPU, %d MiB", share, resident>>20), nil
}

// kill kills the leader of the default machine, which also leads a fifth of the others. All
// machines then get a write at once. Afterwards the node returns.
func (s *site) kill(ctx context.Context) (string, error) {
	victim, err := s.cluster.AwaitLeader(ctx)
	if err != nil {
		return "", err
	}
	began := time.Now()
	if err := victim.Stop(syscall.SIGKILL); err != nil {
		return "", err
	}
	if err := s.writeToAll(ctx, s.machines); err != nil {
		return "", err
	}
	took := time.Since(began)
	if err := victim.Start(); err != nil {
		return "", err
	}
	return seconds(took), testcluster.Await(ctx, "the return of the node", func() bool {
		d, err := s.cluster.Admin.Machines(ctx)
		_, answers := s.cluster.Status(victim)
		return err == nil && answers && !slices.ContainsFunc(d.Nodes, isDown)
	})
}

func isDown(n directory.Node) bool { return n.Down }

// drain drains the last node.
func (s *site) drain(ctx context.Context) (string, error) {
	began := time.Now()
	if _, err := output(s.command(ctx, fmt.Sprint("cluster drain ", nodes))); err != nil {
		return "", err
	}
	took := time.Since(began)
	d, err := s.cluster.Admin.Machines(ctx)
	if err != nil {
		return "", err
	}
	for _, g := range d.Groups {
		if slices.Contains(g.Replicas, nodes) || g.IsMoving() || len(g.Replicas) != 3 {
			return "", fmt.Errorf("%s is on the nodes %v, moving: %t", g.Name, g.Replicas, g.IsMoving())
		}
	}
	return seconds(took), s.writeToAll(ctx, signUps)
}
