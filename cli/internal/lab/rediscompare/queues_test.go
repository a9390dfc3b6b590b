//go:build redis

package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

var (
	control = flag.String("control", "",
		"run TestQueues against redis-server, whose faults are of this kind: pause or restart")
	isImpatient = flag.Bool("impatient", false,
		"run TestQueues with the default timeouts of nodes and clients, with which queues lose jobs")
)

const (
	outage = 20 * time.Second      // of the majority
	pace   = 40 * time.Millisecond // between two jobs of a producer
	// longTimeout is that of nodes and clients: longer than the outage on any machine.
	longTimeout = 5 * time.Minute
	// drainTime is how long jobs may take after the last fault. If a slow machine lets a lease of
	// asynq expire, that takes up to 2 minutes to notice.
	drainTime = 3 * time.Minute
)

// programs returns the queues. Each has the database of its index.
func programs(t *testing.T) []program {
	asynq := filepath.Join(t.TempDir(), "asynq")
	out, err := exec.Command("go", "build", "-C", "asynq", "-o", asynq).CombinedOutput()
	if err != nil {
		t.Fatalf("build asynq: %v\n%s", err, out)
	}
	kinds := []string{"plain", "delayed", "plain", "retried"}
	rubyProducer := []string{"ruby", "sidekiq_jobs.rb"}
	rubyWorker := []string{"sidekiq", "-r", "./sidekiq_jobs.rb"}
	return []program{{
		name: "RQ", kinds: kinds, isSlow: true, producer: []string{python, "rq_jobs.py"},
		worker: []string{"sh", "-c", `exec rq worker --with-scheduler --quiet --url "$REDIS_URL"`},
	}, {
		name: "Celery", kinds: kinds, producer: []string{python, "celery_jobs.py"},
		worker: []string{python, "-m", "celery", "-A", "celery_jobs", "worker", "--concurrency", "2"},
	}, {
		name: "Sidekiq", kinds: kinds, producer: rubyProducer, worker: rubyWorker, hasTimeout: true,
	}, {
		name: "asynq", kinds: kinds, producer: []string{asynq, "produce"},
		worker: []string{asynq, "work"}, hasTimeout: true,
	}, {
		name: "Sidekiq that hangs up", kinds: []string{"plain"}, producer: rubyProducer,
		worker: rubyWorker,
	}}
}

// TestQueues runs job queues while the leader is killed, and while the majority is away. Each job
// that was accepted has to run.
//
// RQ, Celery and Sidekiq hold a job only in memory between a pop and their next command, and drop
// it if that command fails, on Redis too. So they use a node that stays, and all timeouts are
// longer than the outage.
//
// The last queue keeps its timeout of 5 s, so its threads abandon their pops again and again. Its
// jobs need no command after the pop. A reply that is written just as a thread hangs up would be
// lost with any server, so this worker is killed before the majority returns.
func TestQueues(t *testing.T) {
	begin := time.Now()
	note := func(what string) { t.Logf("%3.0f s: %s", time.Since(begin).Seconds(), what) }
	all, server := programs(t), startServer(t)
	note("programs are built, and the servers answer")
	ctx, cancel := signal.NotifyContext(t.Context(), os.Interrupt) // it does not reach the workers
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, longTimeout+drainTime)
	defer cancel()
	var qs queues
	for db, p := range all {
		env := []string{fmt.Sprintf("REDIS_URL=redis://%s/%d", server.address(), db)}
		if p.hasTimeout && !*isImpatient {
			env = append(env, fmt.Sprint("TIMEOUT=", longTimeout.Seconds()))
		}
		qs = append(qs, startQueue(ctx, t, p, env...))
	}
	hasty := qs[len(qs)-1]
	defer func() {
		for _, q := range qs {
			q.judge(q != hasty && !*isImpatient && *control != "restart")
		}
	}()
	qs.submit(ctx, 1, func() {})
	qs.drain(ctx)
	if t.Failed() {
		return
	}
	note("all workers run")
	qs.submit(ctx, 60, server.killLeader)
	server.restart()
	note("the leader was killed, and is back")
	hold := hasty.record + ".hold" // so that it pops from a full queue as the outage begins
	check(t, os.WriteFile(hold, nil, 0o600))
	qs.submit(ctx, 60, func() {
		server.killMajority()
		check(t, os.Remove(hold))
		testcluster.Sleep(ctx, outage)
		hasty.stop()
		server.restart()
		hasty.startWorker(ctx)
	})
	note("the majority was away, and is back")
	qs.drain(ctx)
	server.judge()
}

type queues []*queue

// submit gives each queue up to n jobs. It calls fault while the middle ones are under way.
func (qs queues) submit(ctx context.Context, n int, fault func()) {
	for i := 0; i < n && testcluster.Sleep(ctx, pace); i++ {
		var submitting sync.WaitGroup
		for _, q := range qs {
			if !q.isSlow || i%2 == n/2%2 {
				submitting.Go(q.submit)
			}
		}
		func() {
			defer submitting.Wait() // also if fault ends the test
			if i == n/2 {
				fault()
			}
		}()
	}
}

// drain waits until all accepted jobs have run.
func (qs queues) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	for slices.ContainsFunc(qs, func(q *queue) bool { return len(q.missing()) > 0 }) {
		if !testcluster.Sleep(ctx, pace) {
			qs[0].t.Errorf("jobs have not run within %v", drainTime)
			return
		}
	}
}

// server is the cluster or the control.
type server interface {
	address() string
	killLeader()
	killMajority()
	restart() // undoes a fault
	judge()
}

func startServer(t *testing.T) server {
	s, dir, timeout := new(servers), t.TempDir(), longTimeout
	if *isImpatient {
		timeout = 0
	}
	t.Cleanup(s.stop)
	check(t, s.start(dir, "--election", "1s", "--api.redis.timeout", timeout.String()))
	switch *control {
	case "":
		return cluster{s, t}
	case "pause":
		return pausedRedis{s, t}
	case "restart":
		return restartedRedis{pausedRedis{s, t}, dir}
	}
	t.Fatalf("-control must be pause or restart, got %q", *control)
	return nil
}

// cluster has its clients at the first node.
type cluster struct {
	*servers
	t *testing.T
}

func (c cluster) address() string { return c.Members()[0].API }

func (c cluster) killLeader() {
	c.elect(c.Members()[1])
	check(c.t, c.Members()[1].Stop(syscall.SIGKILL))
}

// killMajority leaves the leader alone, so that pops are in its log and their outcome is unknown.
func (c cluster) killMajority() {
	c.elect(c.Members()[0])
	for _, n := range c.Members()[1:] {
		check(c.t, n.Stop(syscall.SIGKILL))
	}
}

func (c cluster) elect(n *testcluster.Node) {
	check(c.t, testcluster.Await(c.t.Context(), "a transfer", func() bool {
		leader, _, err := c.Admin.Transfer(c.t.Context(), n.ID)
		return err == nil && leader == n.ID
	}))
}

// restart starts one node at a time, so that the log of the first node wins, with its pops.
func (c cluster) restart() {
	for _, n := range c.Members()[1:] {
		check(c.t, n.Start())
		_, err := c.AwaitLeader(c.t.Context())
		check(c.t, err)
	}
}

func (c cluster) judge() {
	info := dial(c.t, c.address(), 3).InfoMap(c.t.Context(), "stats")
	check(c.t, info.Err())
	c.t.Logf("%s pops put back", info.Item("Stats", "pops_put_back"))
	if lost := info.Item("Stats", "pops_lost"); lost != "0" || c.t.Failed() {
		c.t.Errorf("%s pops lost; the log of the node:\n%s", lost, tail(c.Members()[0].Log()))
	}
}

// pausedRedis answers nobody during a fault, like a node without a leader.
type pausedRedis struct {
	*servers
	t *testing.T
}

func (r pausedRedis) address() string { return r.redisAddress }
func (r pausedRedis) killLeader()     { r.pause(2 * time.Second) }
func (r pausedRedis) killMajority()   { r.pause(outage + time.Second) }
func (r pausedRedis) judge()          {}

func (r pausedRedis) pause(d time.Duration) {
	check(r.t, dial(r.t, r.redisAddress, 3).ClientPause(r.t.Context(), d).Err())
}

func (r pausedRedis) restart() {
	c := dial(r.t, r.redisAddress, 3)
	check(r.t, testcluster.Await(r.t.Context(), "an answer of Redis", func() bool {
		return c.Ping(r.t.Context()).Err() == nil
	}))
}

// restartedRedis is killed by each fault. It loses no write that it has acknowledged.
type restartedRedis struct {
	pausedRedis
	dir string
}

func (r restartedRedis) killLeader() {
	r.killMajority()
	r.restart()
}

func (r restartedRedis) killMajority() {
	check(r.t, r.redis.Signal(syscall.SIGKILL))
	r.redis.Wait()
}

func (r restartedRedis) restart() {
	select {
	case <-r.redis.Ended():
		check(r.t, r.startRedis(r.dir))
	default:
	}
	r.pausedRedis.restart()
}
