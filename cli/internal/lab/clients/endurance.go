package main

// In the endurance run, three processes keep one client each: Node makes half of the calls, and
// Python's threads and asyncio a quarter each. A call increments its caller's counter, and returns
// it with 1 kB of text, so the caller sees at once if one was lost or applied twice. The calls come
// in rounds of equal size. In each but the first, the leader is killed while they are under way.
// Node 1 hands its leadership over instead, because a restart would hide a leak.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const (
	enduranceMiB         = 512
	minRounds, maxRounds = 6, 30
	minRoundCalls        = 5000 // unless that makes fewer than minRounds
	minCalls             = 1000
	samplePause          = 200 * time.Millisecond
)

var enduranceCrowds = []crowd{
	{kind: "node", callers: 64}, {kind: "threads", callers: 16}, {kind: "asyncio", callers: 64},
}

// endurance is a running cluster with its clients.
type endurance struct {
	cluster *testcluster.Cluster
	workers []*worker
	rounds  []round

	shortest time.Duration // the least time that a worker has taken for a round
}

func endure(ctx context.Context, o options) (err error) {
	p, err := install(ctx, o)
	if err != nil {
		return err
	}
	e := &endurance{}
	if e.cluster, err = startNodes(ctx, o, p, enduranceMiB); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.cluster.Close()) }()
	nginx, url, err := startNginx(ctx, o.dir, e.cluster)
	if err != nil {
		return err
	}
	defer nginx.stop()
	for _, c := range enduranceCrowds {
		w, err := startWorker(ctx, p, c, url)
		if err != nil {
			return err
		}
		defer w.stop()
		e.workers = append(e.workers, w)
	}
	if err := e.run(ctx, o.calls); err != nil {
		return err
	}
	if !e.judge(ctx, o.calls).Print(os.Stdout) {
		return errors.New("a check has failed")
	}
	return nil
}

// run makes the calls, and prints a line for each round.
func (e *endurance) run(ctx context.Context, calls int) error {
	n, begin := min(max(calls/minRoundCalls, minRounds), maxRounds), time.Now()
	fmt.Printf("%9s %7s %6s  %-16s %s\n", "calls", "time", "killed", "resident MiB", "in use MiB")
	for i := range n {
		done := calls * (i + 1) / n
		r, err := e.round(ctx, done-calls*i/n)
		if err != nil {
			return err
		}
		e.rounds = append(e.rounds, r)
		fmt.Printf("%9d %7v %6s  %-16s %s\n", done, time.Since(begin).Round(time.Second),
			r.victim(), r.resident, r.used)
	}
	return nil
}

// round makes some calls, and kills the leader among them.
func (e *endurance) round(ctx context.Context, calls int) (r round, err error) {
	leader, err := e.mortalLeader(ctx)
	if err != nil {
		return r, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var sampling, calling sync.WaitGroup
	var m memory
	sampling.Go(func() { m = e.sample(ctx) }) // ends with ctx
	shares := []int{calls - calls/4*2, calls / 4, calls / 4}
	errs, times := make([]error, len(shares)), make([]time.Duration, len(shares))
	for i, w := range e.workers {
		calling.Go(func() { times[i], errs[i] = w.call(shares[i]) }) // ends with the worker's ctx
	}
	if len(e.rounds) > 0 && testcluster.Sleep(ctx, e.shortest/8+rand.N(e.shortest/2)) {
		r.killed, err = leader.ID, e.kill(ctx, leader)
	}
	calling.Wait()
	cancel()
	sampling.Wait()
	if len(e.rounds) > 0 {
		times = append(times, e.shortest)
	}
	r.memory, e.shortest = m, slices.Min(times)
	return r, errors.Join(append(errs, err)...)
}

// mortalLeader returns a leader other than the first node.
func (e *endurance) mortalLeader(ctx context.Context) (leader *testcluster.Node, err error) {
	members := e.cluster.Members()
	err = testcluster.Await(ctx, "a leader other than node 1", func() bool {
		if leader, _ = e.cluster.Leader(); leader == members[0] {
			_, _, _ = e.cluster.Admin.Transfer(ctx, 0) // the next check shows the outcome
		}
		return leader != nil && leader != members[0]
	})
	return leader, err
}

// kill kills a node, and starts it again when the others have a leader.
func (e *endurance) kill(ctx context.Context, n *testcluster.Node) error {
	if err := n.Stop(syscall.SIGKILL); err != nil {
		return err
	}
	if _, err := e.cluster.AwaitLeader(ctx); err != nil {
		return err
	}
	if err := n.Start(); err != nil {
		return err
	}
	return testcluster.Await(ctx, fmt.Sprint("the restart of node ", n.ID), func() bool {
		_, ok := e.cluster.Status(n)
		return ok
	})
}

// sample returns the peaks of the nodes' memory until ctx ends.
func (e *endurance) sample(ctx context.Context) (m memory) {
	for more := true; more; more = testcluster.Sleep(ctx, samplePause) {
		for i, n := range e.cluster.Members() {
			m.resident[i] = max(m.resident[i], n.Resident())
			asking, cancel := context.WithTimeout(ctx, time.Second)
			if s, err := e.cluster.Admin.Status(asking, n.API); err == nil && s.Memory != nil {
				m.used[i] = max(m.used[i], s.Memory.UsedBytes)
			}
			cancel()
		}
	}
	return m
}

func (e *endurance) judge(ctx context.Context, calls int) (v testcluster.Verdicts) {
	status, err := e.cluster.Agree(ctx)
	v.Judge("replicas", err, "the nodes have the same state at index %d", status.AppliedIndex)
	applied, err := ask(ctx, e.cluster.Members()[0], "queries/steps", "[]")
	if err == nil && applied != calls {
		err = fmt.Errorf("%d calls were applied, want %d", applied, calls)
	}
	repeated := 0
	for _, w := range e.workers {
		repeated += w.Repeated
	}
	v.Judge("once", err, "%d calls were applied once each, through %d kills; callers repeated %d "+
		"after Unknown", calls, len(e.rounds)-1, repeated)
	err = nil
	for _, w := range e.workers {
		if len(w.Refused) > 0 {
			err = errors.Join(err, fmt.Errorf("%s: refused, by code: %v", w.name, w.Refused))
		}
	}
	v.Judge("room", err, "no call was refused")
	if calls < minJudgedCalls {
		fmt.Printf("memory is not judged below %d calls, because caches are still filling\n",
			minJudgedCalls)
		return v
	}
	text, err := flatness(e.rounds)
	v.Judge("memory", err, "flat: %s", text)
	return v
}
