package monitor

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
)

// The number of batches that a timeline remembers of each stage.
const (
	keptBatches      = 1024 // of the default machine, whose traces read them later
	keptNamedBatches = 32   // of each other machine
)

// timeline records when the newest batches of a group's entries passed each stage.
type timeline struct {
	kept uint64

	mu      sync.Mutex
	batches [node.Stages][]batch // batch number n is at n % kept
	counts  [node.Stages]uint64
}

func newTimeline(kept uint64) *timeline {
	t := &timeline{kept: kept}
	for s := range t.batches {
		t.batches[s] = make([]batch, kept)
	}
	return t
}

// stageDurations has the histogram of each stage, which all groups share.
type stageDurations [node.Stages]prometheus.Observer

// batch records that the entries from lo to hi-1 passed a stage.
type batch struct {
	lo, hi core.Index
	at     core.Instant
}

// Passed implements node.Observer. It measures the stage for the first entry of the batch, which
// has spent the most time in it.
func (m *Monitor) Passed(g core.GroupID, s node.Stage, lo, hi core.Index, at core.Instant) {
	t := m.timeline
	if g != core.DefaultGroup {
		named, ok := m.machines.timelines.Load(g)
		if !ok {
			return
		}
		t = named.(*timeline)
	}
	t.add(s, batch{lo, hi, at})
	if s == node.StageQueue { // only sampled requests know when it began
		return
	}
	if began, ok := t.end(s-1, lo); ok {
		m.stages.observe(s, began, at)
	}
}

func (d *stageDurations) register(durations *prometheus.HistogramVec) {
	for s := range node.Stage(node.Stages) {
		d[s] = durations.WithLabelValues(s.String())
	}
}

func (d *stageDurations) observe(s node.Stage, began, ended core.Instant) {
	d[s].Observe(seconds(max(ended-began, 0)))
}

func (t *timeline) add(s node.Stage, b batch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.batches[s][t.counts[s]%t.kept] = b
	t.counts[s]++
}

// end returns when a stage ended for an entry, if it has. For an entry whose batch is forgotten, it
// returns the time of the oldest batch, so that the slowest entries still count as slow.
func (t *timeline) end(s node.Stage, index core.Index) (core.Instant, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.counts[s]
	var b batch
	for age := range min(n, t.kept) {
		if b = t.batches[s][(n-1-age)%t.kept]; b.lo <= index {
			return b.at, index < b.hi
		}
	}
	return b.at, n > t.kept
}
