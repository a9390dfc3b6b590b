package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/bench/histogram"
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

// spent returns the processor time that processes have used so far.
func spent(processes ...int) (d time.Duration) {
	for _, id := range processes {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", id))
		if err != nil {
			continue // the process has ended
		}
		_, rest, _ := strings.Cut(string(stat), ") ") // the name before may have spaces
		if fields := strings.Fields(rest); len(fields) > 12 {
			user, _ := strconv.ParseInt(fields[11], 10, 64)
			system, _ := strconv.ParseInt(fields[12], 10, 64)
			d += time.Duration(user+system) * time.Second / clockTicks
		}
	}
	return d
}

// clockTicks is the number of units of processor time per second in /proc, on every architecture.
const clockTicks = 100

// resident returns the resident memory of a process in bytes.
func resident(process int) float64 {
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", process))
	if fields := strings.Fields(string(statm)); err == nil && len(fields) > 1 {
		pages, _ := strconv.ParseFloat(fields[1], 64)
		return pages * float64(os.Getpagesize())
	}
	return 0
}

// available returns the memory that is available for new processes, in bytes.
func available() float64 {
	info, _ := os.ReadFile("/proc/meminfo")
	_, rest, _ := strings.Cut(string(info), "MemAvailable:")
	if fields := strings.Fields(rest); len(fields) > 0 {
		kib, _ := strconv.ParseFloat(fields[0], 64)
		return kib * 1024
	}
	return 0
}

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
	idle, time float64
}

func startMeter(servers ...int) meter {
	idle, all := machineTime()
	return meter{time.Now(), servers, spent(servers...), spent(os.Getpid()), idle, all}
}

// usage is the result of a meter.
type usage struct {
	wall, servers, all time.Duration // all: of servers and this process
	busy, own          float64       // as in figures
}

func (m meter) read() usage {
	idle, all := machineTime()
	u := usage{wall: time.Since(m.began), servers: spent(m.processes...) - m.servers}
	u.all = u.servers + spent(os.Getpid()) - m.own
	u.busy = 1 - (idle-m.idle)/max(all-m.time, 1)
	u.own = u.all.Seconds() / u.wall.Seconds() / float64(runtime.NumCPU())
	return u
}

// machineTime returns the idle time and the total time of all processors so far, in ticks.
func machineTime() (idle, all float64) {
	stat, _ := os.ReadFile("/proc/stat")
	line, _, _ := strings.Cut(string(stat), "\n")
	for i, field := range strings.Fields(line) {
		ticks, _ := strconv.ParseFloat(field, 64) // the first field is a name
		if i == 4 || i == 5 {
			idle += ticks // includes waiting for the disk
		}
		if i <= 8 { // the time of guests is part of the user time
			all += ticks
		}
	}
	return idle, all
}

// medianAndRange formats the median of the laps and, if there are several, the minimum and the
// maximum.
func medianAndRange[L any](format string, laps []L, of func(L) float64) string {
	text, all := number(format, median(laps, of)), sorted(laps, of)
	if n := len(all); n > 1 {
		text += fmt.Sprintf(" (%s–%s)", number(format, all[0]), number(format, all[n-1]))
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

// number formats a number with commas between thousands.
func number(format string, v float64) string {
	text := fmt.Sprintf(format, v)
	whole, rest, _ := strings.Cut(text, ".")
	for i := len(whole) - 3; i > 0 && v >= 1000; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if rest != "" {
		whole += "." + rest
	}
	return whole
}
