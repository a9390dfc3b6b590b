package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/bench/histogram"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	busyClients = 64   // each with its own connection
	dialers     = 128  // clients that connect concurrently
	spareFiles  = 1000 // files other than connections
	slowPeriod  = time.Second
)

// measureConnections connects many clients to one server, the leader of three nodes.
func measureConnections(ctx context.Context, o options) (string, error) {
	n, note := min(o.connections, maxFiles()-maxFiles()/4-spareFiles), ""
	if n < o.connections {
		note = fmt.Sprintf("\nOf %d clients, %d may be connected: the system lets a process have %d "+
			"files open.\n", o.connections, n, maxFiles())
	}
	c, err := newCluster(ctx, o, 3, "--api-connections", fmt.Sprint(n+spareFiles/2))
	if err != nil {
		return "", err
	}
	crowd, text, err := measureCrowd(ctx, o, c, n)
	for _, one := range crowd {
		if one != nil {
			_ = one.Close() // the measurement is complete
		}
	}
	if err = errors.Join(err, c.Close()); err != nil {
		return "", err
	}
	return text + note, nil
}

// measureCrowd measures a cluster with a few busy clients, and then with many slow ones in
// addition.
func measureCrowd(ctx context.Context, o options, c *cluster, n int) (
	crowd []*client.Client, text string, err error,
) {
	leader, err := c.AwaitLeader(ctx)
	if err != nil {
		return nil, "", err
	}
	few, _, err := connect(leader.API, busyClients)
	crowd = few
	if err != nil {
		return crowd, "", err
	}
	ask := func(i int, random *rand.Rand) error { return write(few[i], random.IntN(fewKeys), "v") }
	if _, err = c.measure(ctx, busyClients, warmUp, ask); err != nil {
		return crowd, "", err
	}
	alone, err := c.measure(ctx, busyClients, c.hold, ask)
	if err != nil {
		return crowd, "", err
	}
	memory := resident(leader.PID())
	many, took, err := connect(leader.API, n)
	crowd = append(crowd, many...)
	if err != nil {
		return crowd, "", err
	}
	memory = (resident(leader.PID()) - memory) / float64(n)
	w := startMeter(leader.PID())
	testcluster.Sleep(ctx, c.hold)
	idle := w.read()
	s := startSlow(ctx, many)
	testcluster.Sleep(ctx, time.Until(s.began))
	beside, err := c.measure(ctx, busyClients, c.hold, ask)
	if err = errors.Join(err, s.end()); err != nil {
		return crowd, "", err
	}
	t := o.newTable("clients", "+busy: writes/s", "busy: relative writes/s", "+p50 ms", "p99 ms",
		"slow: writes/s", "+p50 ms", "p99 ms", "+CPU µs per write", "+processors busy (ours)", "+limit")
	slow := float64(s.Count()) / s.took.Seconds()
	total := beside.rate + slow
	t.row(busyClients, number("%.0f", alone.rate), "1.00", number("%.2f", alone.p50),
		number("%.2f", alone.p99), "", "", "", number("%.0f", alone.cpu),
		used([]figures{alone}), alone.limit())
	t.row(n+busyClients, number("%.0f", beside.rate), number("%.2f", beside.rate/alone.rate),
		number("%.2f", beside.p50), number("%.2f", beside.p99),
		number("%.0f", slow), number("%.2f", ms(s.Quantile(0.5))),
		number("%.2f", ms(s.Quantile(0.99))), number("%.0f", beside.cpu*beside.rate/total),
		used([]figures{beside}), beside.limit())
	return crowd, fmt.Sprintf("%s clients connect to one node in %.2f s. Idle, they use %.1f KiB "+
		"each and %.1f ms of CPU per second in all. Then each writes once a second, beside %d busy "+
		"clients.\n\n%s", number("%.0f", float64(n)), took.Seconds(), memory/1024,
		ms(idle.servers)/idle.wall.Seconds(), busyClients, t), nil
}

// connect creates clients that have one server as endpoint, and sends a query from each.
func connect(api string, n int) (all []*client.Client, took time.Duration, err error) {
	all = make([]*client.Client, n)
	began := time.Now()
	var next atomic.Int64
	var running sync.WaitGroup
	var mu sync.Mutex
	for range dialers {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				one, failed := client.New(client.Config{
					Endpoints: []string{api}, DialTimeout: patience, Timeout: patience,
				})
				if failed == nil {
					all[i] = one
					failed = get(one, client.Request{Level: core.Stale, Target: api})
				}
				if failed != nil {
					mu.Lock()
					err = failed
					mu.Unlock()
				}
			}
		})
	}
	running.Wait()
	if err != nil {
		err = fmt.Errorf("connect %d clients: %w", n, err)
	}
	return all, time.Since(began), err
}

// patience is the timeout of a client for connecting and for answers.
const patience = 30 * time.Second

// slow has clients that write once a second, and their latencies.
type slow struct {
	histogram.Histogram
	stop    context.CancelFunc
	running sync.WaitGroup
	began   time.Time
	took    time.Duration
	mu      sync.Mutex
	failed  error
}

// startSlow starts clients that each write once a second, until end.
func startSlow(ctx context.Context, clients []*client.Client) *slow {
	s := &slow{began: time.Now().Add(2 * slowPeriod)} // the clients open their sessions first
	ctx, s.stop = context.WithCancel(ctx)
	for i, one := range clients {
		s.running.Go(func() { // ended by end
			testcluster.Sleep(ctx, time.Duration(rand.Int64N(int64(slowPeriod))))
			tick := time.NewTicker(slowPeriod)
			defer tick.Stop()
			for ctx.Err() == nil {
				since := time.Now()
				if err := write(one, i, "v"); err != nil {
					s.mu.Lock()
					s.failed = err
					s.mu.Unlock()
				} else if since.After(s.began) {
					s.Add(time.Since(since))
				}
				select {
				case <-tick.C:
				case <-ctx.Done():
				}
			}
		})
	}
	return s
}

// end stops the clients, and returns an error of a write.
func (s *slow) end() error {
	s.stop()
	s.took = time.Since(s.began)
	s.running.Wait()
	return s.failed
}
