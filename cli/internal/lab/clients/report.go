package main

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// The sections of the page of figures.
const tableSection, workersSection testcluster.Section = "clients", "workers"

// tableHead describes what bench.checkDurability checks.
const tableHead = `
| side | servers | a write is answered when | a read is answered by |
|---|---|---|---|
| Tidelock | three voters of 1 GiB, with default flags | two of the three have synced it ` +
	`| the leader, once a majority has confirmed that it leads |
| PostgreSQL | a primary and two standbys, with ` + "`fsync` and `synchronous_commit` on, and " +
	"`synchronous_standby_names = '" + quorum + "'`" + ` | the primary and one standby have ` +
	`synced it | the primary alone |

Calls a second ± half the range of the runs:

| load | callers | Tidelock | PostgreSQL | ratio | PostgreSQL through |
|---|---|---|---|---|---|
`

const workersHead = `
Calls a second ± half the range of the runs:

| load | processes | delay | Tidelock | PostgreSQL | ratio |
|---|---|---|---|---|---|
`

const tripsTable = `
| one-way trips of | a transfer | a read | a ` + "`lease`" + ` read |
|---|---|---|---|
| Tidelock | %d | %d | %d |
| PostgreSQL | %d | %d | – |
`

// workersResult has the figures of Tidelock, and then of PostgreSQL, for one row of workers.
type workersResult struct {
	load      string
	processes int
	rates     [][]float64 // of each lap
	held      [2]holding  // zero without a relay
}

func (r workersResult) row() string {
	delay := "none"
	if r.held != [2]holding{} {
		delay = fmt.Sprintf("%.2f / %.2f ms", 1000*r.held[0].mean().Seconds(),
			1000*r.held[1].mean().Seconds())
	}
	return fmt.Sprintf("| %s | %d | %s | %s | %s | %.2f |\n", r.load, r.processes, delay,
		figure(r.rates[0]), figure(r.rates[1]), median(r.rates[0])/median(r.rates[1]))
}

// result has the calls a second of each lap of a contest under one load.
type result struct {
	contest
	load   string
	ours   []float64
	theirs [][]float64 // for each rival
}

// rows returns a row of the table for each rival.
func (r result) rows() (text string) {
	for i, rival := range r.rivals {
		text += fmt.Sprintf("| %s | %s | %s | %s | %.2f | %s |\n", r.load, r.label, figure(r.ours),
			figure(r.theirs[i]), median(r.ours)/median(r.theirs[i]), rival.label)
	}
	return text
}

func figure(laps []float64) string {
	return fmt.Sprintf("%s ±%.0f%%", testcluster.Number("%.0f", median(laps)),
		50*(slices.Max(laps)-slices.Min(laps))/median(laps))
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
