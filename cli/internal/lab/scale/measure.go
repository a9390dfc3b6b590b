package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/bench/histogram"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// figures are the results of a measurement.
type figures struct {
	rate            float64 // answered requests per second
	p50, p99, worst float64 // ms
	cpu             float64 // µs of processor time of the servers per request
	busy            float64 // share of all processors in use by any process
	own             float64 // share in use by servers and clients
	disk            float64 // share of the time in which the leader wrote its log
}

// limit returns the limiting resource.
func (f figures) limit() string {
	switch {
	case f.busy >= 0.85:
		return "processors"
	case f.disk >= 0.7:
		return "fsync"
	}
	return "round trips"
}

// request sends one request of a client, and waits for the answer.
type request func(client int, random *rand.Rand) error

// shards is the number of histograms. Several of them reduce the contention of the clients.
const shards = 8

// closedLoop runs clients that each wait for an answer before their next request. Each client makes
// at least one request, and stops when ctx ends or after the duration d. closedLoop returns an
// error if a request fails.
func closedLoop(ctx context.Context, clients int, d time.Duration, one request) (figures, error) {
	ctx, stop := context.WithTimeout(ctx, d)
	defer stop()
	measured := make([]histogram.Histogram, shards)
	var running sync.WaitGroup
	var failures atomic.Int64
	var cause atomic.Pointer[error]
	began := time.Now()
	for i := range clients {
		running.Go(func() { // ended by ctx
			random := rand.New(rand.NewPCG(uint64(i), uint64(began.UnixNano())))
			for now := time.Now(); ; {
				if err := one(i, random); err != nil {
					failures.Add(1)
					cause.CompareAndSwap(nil, &err)
					stop()
					return
				}
				since := now
				now = time.Now()
				measured[i%shards].Add(now.Sub(since))
				if ctx.Err() != nil {
					return
				}
			}
		})
	}
	running.Wait()
	if n := failures.Load(); n > 0 {
		return figures{}, fmt.Errorf("%d requests failed, one with: %w", n, *cause.Load())
	}
	h := &measured[0]
	for i := range measured[1:] {
		h.Merge(&measured[i+1])
	}
	if h.Count() == 0 {
		return figures{}, fmt.Errorf("no request was answered in %v", d)
	}
	return figures{
		rate: float64(h.Count()) / time.Since(began).Seconds(),
		p50:  ms(h.Quantile(0.5)), p99: ms(h.Quantile(0.99)), worst: ms(h.Max()),
	}, nil
}

func ms(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1e6 }

// resident returns the resident memory of a process in bytes.
func resident(pid int) float64 { return float64(testcluster.Resident(pid)) }

// maxFiles returns the limit of open files of this process.
func maxFiles() int {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil {
		return 0
	}
	return int(min(r.Cur, 1<<30))
}

// meter measures processor time.
type meter struct {
	began      time.Time
	processes  []int
	servers    time.Duration
	own        time.Duration
	idle, time time.Duration
}

func startMeter(servers ...int) meter {
	idle, all := testcluster.HostTime()
	own := testcluster.ProcessorTime(os.Getpid())
	return meter{time.Now(), servers, testcluster.ProcessorTime(servers...), own, idle, all}
}

// usage is the result of a meter.
type usage struct {
	wall, servers, all time.Duration // all: of servers and this process
	busy, own          float64       // as in figures
}

func (m meter) read() usage {
	idle, all := testcluster.HostTime()
	u := usage{wall: time.Since(m.began)}
	u.servers = testcluster.ProcessorTime(m.processes...) - m.servers
	u.all = u.servers + testcluster.ProcessorTime(os.Getpid()) - m.own
	u.busy = 1 - float64(idle-m.idle)/float64(max(all-m.time, 1))
	u.own = u.all.Seconds() / u.wall.Seconds() / float64(runtime.NumCPU())
	return u
}

// medianAndRange formats the median of the laps and, if there are several, the minimum and the
// maximum.
func medianAndRange[L any](format string, laps []L, of func(L) float64) string {
	text, all := number(format, median(laps, of)), sorted(laps, of)
	if n := len(all); n > 1 {
		text += " (" + number(format, all[0]) + "–" + number(format, all[n-1]) + ")"
	}
	return text
}

func median[L any](laps []L, of func(L) float64) float64 {
	all := sorted(laps, of)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

func sorted[L any](laps []L, of func(L) float64) (all []float64) {
	for _, lap := range laps {
		all = append(all, of(lap))
	}
	slices.Sort(all)
	return all
}
