package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	samples = 100 // of each node in a part, unless they would be closer than minSamplePause
	mib     = 1 << 20

	minSamplePause = 2 * time.Second
	maxLatency     = 5 * time.Second // in the last part
)

// table has a row for each part of the run.
type table []row

// row has the figures of one part. Those of the first two lines come from load.ts.
type row struct {
	Calls, Orders, Heap  int64
	Median, P99, Longest time.Duration

	took    time.Duration
	backups int64 // the most bytes
	nodes   [nodes]usage

	leader    core.NodeID // at the end
	processor [processes]time.Duration
	host      hostTime
	syncs     []time.Duration // at least one
}

// usage has the samples of a node.
type usage struct {
	resident, used, disk, files []int64 // disk is without the retained log
	retained                    core.RetainedLog
}

// measure returns a row for each part that has ended. The last one lasts until the events are over.
func (s *soak) measure(ctx context.Context, eventsOver <-chan struct{}) (t table, err error) {
	s.meter.take() // the start is in no part
	host, err := readHostTime()
	if err != nil {
		return nil, err
	}
	began, pause := s.began, max(s.period/samples, minSamplePause)
	for part := 1; part <= parts; part++ {
		var r row
		end := s.began.Add(time.Duration(part) * s.period)
		for isOver := false; !isOver; {
			wait := pause
			if left := time.Until(end); left > 0 {
				wait = min(wait, left)
			}
			if !testcluster.Sleep(ctx, wait) {
				return t, context.Cause(ctx)
			}
			if err := s.sample(ctx, &r); err != nil {
				return t, err
			}
			isOver = time.Now().After(end) && (part < parts || isClosed(eventsOver))
		}
		if err := s.load.ask(ctx, "figures", &r); err != nil {
			return t, err
		}
		now, err := readHostTime()
		if err != nil {
			return t, err
		}
		r.took, began = time.Since(began), time.Now()
		r.processor, r.host, host = s.meter.take(), now.since(host), now
		r.leader = s.cluster.View().Leader()
		t = append(t, r)
		s.logf("part %d: %s", part, r.summary())
	}
	return t, context.Cause(ctx)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// sample adds the present figures to r.
func (s *soak) sample(ctx context.Context, r *row) error {
	for i, p := range s.places {
		s.sampleNode(ctx, p, s.meter.pid(i), &r.nodes[i])
	}
	r.backups = max(r.backups, bytesIn(filepath.Join(s.dir, "backups")))
	took, err := s.timeSync()
	r.syncs = append(r.syncs, took)
	return err
}

// sampleNode adds the present figures of a node to u, if it runs. If it should, `why` reports it.
func (s *soak) sampleNode(ctx context.Context, p testcluster.Place, pid int, u *usage) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	status, err := s.cluster.Admin.Status(ctx, p.API)
	files, filesErr := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil || filesErr != nil || status.Memory == nil || len(status.Groups) == 0 {
		return
	}
	if retained := status.Groups[0].Retained; retained != nil {
		u.retained = *retained
	}
	u.resident = append(u.resident, testcluster.Resident(pid))
	u.used = append(u.used, status.Memory.UsedBytes)
	u.disk = append(u.disk, bytesIn(p.Dir)-u.retained.Bytes)
	u.files = append(u.files, int64(len(files)))
}

func bytesIn(dir string) (sum int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil { // files come and go
			sum += info.Size()
		}
		return nil
	})
	return sum
}

// median returns zero for no values.
func median[T ~int64](values []T) T {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

func (r row) rate() float64 { return float64(r.Calls) / r.took.Seconds() }

// each formats a figure of all nodes.
func (r row) each(unit int64, figure func(usage) int64) string {
	var words []string
	for _, u := range r.nodes {
		words = append(words, fmt.Sprint(figure(u)/unit))
	}
	return strings.Join(words, " ")
}

func (r row) summary() string {
	return fmt.Sprintf("%.0f calls a second, p99 %v, resident MiB %s", r.rate(),
		r.P99.Round(time.Millisecond), r.each(mib, func(u usage) int64 { return median(u.resident) }))
}

func (t table) total() (calls int64, rate float64) {
	var sum row
	for _, r := range t {
		sum.Calls, sum.took = sum.Calls+r.Calls, sum.took+r.took
	}
	return sum.Calls, sum.rate()
}

func (t table) String() string {
	var text strings.Builder
	text.WriteString("Latencies are ms. Sizes are MiB; those from resident to files are medians, " +
		"but for the peak.\nDisk is without the retained log. Load is the heap of the customers.\n")
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "part\tcalls/s\tp50\tp99\tmax\torders\tresident\tpeak\tin use\tdisk\tfiles\t"+
		"retained\tbackups\tload")
	for i, r := range t {
		fmt.Fprintf(w, "%d\t%.0f\t%.1f\t%.1f\t%d\t%d\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%d\n", i+1, r.rate(),
			r.Median.Seconds()*1000, r.P99.Seconds()*1000, r.Longest.Milliseconds(), r.Orders,
			r.each(mib, func(u usage) int64 { return median(u.resident) }),
			r.each(mib, func(u usage) int64 { return slices.Max(append([]int64{0}, u.resident...)) }),
			r.each(mib, func(u usage) int64 { return median(u.used) }),
			r.each(mib, func(u usage) int64 { return median(u.disk) }),
			r.each(1, func(u usage) int64 { return median(u.files) }),
			r.each(mib, func(u usage) int64 { return u.retained.Bytes }), r.backups/mib, r.Heap/mib)
	}
	_ = w.Flush() // a Builder does not fail
	return text.String()
}

// checkLevel compares the last part with the two before it, in which the data has its full size.
//
// The retained log grows for an hour, and then shrinks in steps of up to a quarter of an hour. So
// its oldest entries must have been removed in the last part.
func (t table) checkLevel() (err error) {
	last := t[parts-1]
	check := func(what string, was, is, percent, slack int64) {
		if most := was + was*percent/100 + slack; is > most || is == 0 {
			err = errors.Join(err, fmt.Errorf("%s: got %d after %d, want 1 to %d", what, is, was, most))
		}
	}
	for _, old := range t[2 : parts-1] {
		check("median latency in µs", old.Median.Microseconds(), last.Median.Microseconds(), 50, 1000)
		check("p99 latency in µs", old.P99.Microseconds(), last.P99.Microseconds(), 100, 20_000)
		check("memory of the load", old.Heap, last.Heap, 25, 8*mib)
		for i, is := range last.nodes {
			was, node := old.nodes[i], fmt.Sprintf("node %d: ", i+1)
			check(node+"resident memory", median(was.resident), median(is.resident), 10, 16*mib)
			check(node+"memory in use", median(was.used), median(is.used), 10, 8*mib)
			check(node+"disk", median(was.disk), median(is.disk), 10, 64*mib)
			check(node+"open files", median(was.files), median(is.files), 0, 10)
		}
	}
	for i, is := range last.nodes {
		if is.retained.Index <= t[parts-2].nodes[i].retained.Index {
			err = errors.Join(err, fmt.Errorf("node %d: the retained log still begins at index %d", i+1,
				is.retained.Index))
		}
	}
	check("backups", max(t[2].backups, t[parts-2].backups), last.backups, 20, 0)
	// The clients repeat a call that is refused as busy, so such refusals show only here.
	check("longest call in µs", maxLatency.Microseconds(), last.Longest.Microseconds(), 0, 0)
	return err
}
