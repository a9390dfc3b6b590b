package main

// The table of workers has the systems and the laps of table.go. A side is a number of Python
// processes with one caller each. The second half has new servers, which clients and other servers
// reach only through one relay.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

const (
	workerDelay = 500 * time.Microsecond // each way
	manyWorkers = 16

	// The one-way trips of a call are the time of the fastest of tripCalls, divided by tripDelay and
	// rounded down. The delay is far above all other costs of a call.
	tripDelay = 20 * time.Millisecond
	tripCalls = 7
)

// team is a side of several processes.
type team []side

func (t team) lap(ctx context.Context, d time.Duration) (sum float64, err error) {
	rates, errs := make([]float64, len(t)), make([]error, len(t))
	var running sync.WaitGroup
	for i, member := range t {
		running.Go(func() { rates[i], errs[i] = member.lap(ctx, d) }) // ends with the lap
	}
	running.Wait()
	for _, rate := range rates {
		sum += rate
	}
	return sum, errors.Join(errs...)
}

func (t team) stop() {
	for _, member := range t {
		member.stop()
	}
}

// holding is the time for which a relay has held some pieces of data.
type holding struct {
	sum    time.Duration
	pieces int
}

func (h *holding) add(other holding) { h.sum += other.sum; h.pieces += other.pieces }

func (h holding) mean() time.Duration { return h.sum / time.Duration(max(h.pieces, 1)) }

// delayedSide records the real delay during the laps of a side, without the warm-up.
type delayedSide struct {
	side
	relay  *relay
	held   *holding
	isWarm bool
}

func (s *delayedSide) lap(ctx context.Context, d time.Duration) (float64, error) {
	s.relay.takeHeld()
	rate, err := s.side.lap(ctx, d)
	if s.isWarm {
		s.held.add(s.relay.takeHeld())
	}
	s.isWarm = true
	return rate, err
}

func measureWorkers(ctx context.Context, o options) (err error) {
	b, err := newBench(ctx, o)
	if err != nil {
		return err
	}
	b.print(workersHead)
	if err := b.withServers(ctx, b.workerRates); err != nil {
		return err
	}
	if b.relay, err = startRelay(workerDelay); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.relay.close()) }()
	if err := raisePriority(); err != nil {
		fmt.Fprintln(os.Stderr, "clients: the relay may be late; raise its priority as root:", err)
	}
	b.nodeFlags = []string{"--clock-drift", "1000"} // allows leases
	if err := b.withServers(ctx, b.workerRates, b.trips); err != nil {
		return err
	}
	return b.publish(workersSection)
}

// workerRates prints a row for each load and number of processes.
func (b *bench) workerRates(ctx context.Context) error {
	for _, load := range []string{transfer, read} {
		for _, processes := range []int{1, manyWorkers} {
			r, err := b.runWorkers(ctx, load, processes)
			if err != nil {
				return fmt.Errorf("%s, %d processes: %w", load, processes, err)
			}
			b.print(r.row())
		}
	}
	return nil
}

func (b *bench) runWorkers(
	ctx context.Context, load string, processes int,
) (r workersResult, err error) {
	r.load, r.processes = load, processes
	var sides []side
	for i, driver := range []string{oneToken, "psycopg2"} {
		s, err := b.startTeam(ctx, driver, load, processes)
		if err != nil {
			return r, err
		}
		defer s.stop()
		if b.relay != nil {
			s = &delayedSide{side: s, relay: b.relay, held: &r.held[i]}
		}
		sides = append(sides, s)
	}
	r.rates, err = takeTurns(ctx, sides, b.options)
	return r, err
}

func (b *bench) startTeam(ctx context.Context, driver, load string, processes int) (side, error) {
	var t team
	for range processes {
		member, err := b.startRater(ctx, crowd{kind: "threads", callers: 1}, driver, load)
		if err != nil {
			t.stop()
			return nil, err
		}
		t = append(t, member)
	}
	return t, nil
}

// trips prints the table of one-way trips.
func (b *bench) trips(ctx context.Context) error {
	var counts []any
	for _, c := range []struct{ driver, load string }{
		{oneToken, transfer}, {oneToken, read}, {oneToken, leaseRead},
		{"psycopg2", transfer}, {"psycopg2", read},
	} {
		n, err := b.countTrips(ctx, c.driver, c.load)
		if err != nil {
			return fmt.Errorf("trips of a %s through %s: %w", c.load, c.driver, err)
		}
		counts = append(counts, n)
	}
	b.print(fmt.Sprintf(tripsTable, counts...))
	return nil
}

func (b *bench) countTrips(ctx context.Context, driver, load string) (int, error) {
	s, err := b.startTeam(ctx, driver, load, 1)
	if err != nil {
		return 0, err
	}
	defer s.stop()
	if _, err := s.lap(ctx, b.warmUp); err != nil {
		return 0, err
	}
	b.relay.setDelay(tripDelay)
	defer b.relay.setDelay(workerDelay)
	var best float64
	for range tripCalls {
		rate, err := s.lap(ctx, 0) // one call
		if err != nil {
			return 0, err
		}
		best = max(best, rate)
	}
	return int(1 / best / tripDelay.Seconds()), nil
}
