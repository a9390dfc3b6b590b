package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// push pushes version 2, interrupts that once the middle machine has it, and repeats the command.
func (s *site) push(ctx context.Context) (string, error) {
	const line = "script push v2.lua --on-machine " + pattern
	began := time.Now()
	first, err := testcluster.Start(s.command(ctx, line))
	if err != nil {
		return "", err
	}
	middle := s.ledger.client.On(nameOf(s.machines / 2))
	err = testcluster.Await(ctx, "the push at the middle machine", func() bool {
		version, _ := tidelock.Query[int](ctx, middle, "version")
		return version == 2
	})
	if err == nil {
		err = first.Signal(syscall.SIGINT)
	}
	if err != nil {
		return "", err
	}
	first.Wait() // with few machines, it may have finished
	if _, err := output(s.command(ctx, line)); err != nil {
		return "", err
	}
	took := time.Since(began)
	versions, err := s.queryAll(ctx, "version")
	if i := slices.IndexFunc(versions, func(v int64) bool { return v != 2 }); err == nil && i >= 0 {
		err = fmt.Errorf("%s runs version %d, want 2", nameOf(i), versions[i])
	}
	return seconds(took), err
}

// query returns the median time of a query over all machines.
func (s *site) query(ctx context.Context) (string, error) {
	var times []time.Duration
	for range queryRuns {
		before, began := s.ledger.counts(), time.Now()
		got, err := s.queryAll(ctx, "count")
		times = append(times, time.Since(began))
		if err == nil {
			err = between(got, before, s.ledger.counts())
		}
		if err != nil {
			return "", err
		}
	}
	return seconds(median(times)), nil
}

// queryAll returns the result of a query on each machine of a tenant.
func (s *site) queryAll(ctx context.Context, query string) ([]int64, error) {
	text, err := output(s.command(ctx, "query "+query+" --output json --on-machine "+pattern))
	if err != nil {
		return nil, err
	}
	byName := map[string]int64{}
	for line := range strings.Lines(text) {
		var answer struct {
			Machine string
			Result  int64
		}
		if err := json.Unmarshal([]byte(line), &answer); err != nil {
			return nil, fmt.Errorf("%w: %s", err, line)
		}
		byName[answer.Machine] = answer.Result
	}
	results := make([]int64, s.machines)
	for i := range results {
		result, ok := byName[nameOf(i)]
		if !ok {
			return nil, fmt.Errorf("the query has no line for %s", nameOf(i))
		}
		results[i] = result
	}
	return results, nil
}

// between checks counts that were read between two readings of the ledger. One write to each
// machine may have been under way at the second.
func between(got, before, after []int64) error {
	for i := range got {
		if got[i] < before[i] || got[i] > after[i]+1 {
			return fmt.Errorf("%s: got the count %d, want %d to %d", nameOf(i), got[i], before[i],
				after[i]+1)
		}
	}
	return nil
}
