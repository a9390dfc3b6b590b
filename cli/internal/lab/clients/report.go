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
| Tidelock | three voters of 1 GiB with discovery, TLS, access control and a named machine ` +
	`| two of the three have synced it | the leader, once a majority has confirmed that it leads |
| PostgreSQL | a primary and two standbys with TLS, passwords and ` +
	"`synchronous_standby_names = '" + quorum + "'`" + ` | the primary and one standby have ` +
	`synced it | the primary alone |

Calls a second ± half the range of the runs:

| load | callers | Tidelock | PostgreSQL | ratio | PostgreSQL through |
|---|---|---|---|---|---|
`

const plainHead = `
The plain set-up has fixed ids, the default machine, and neither TLS nor access control.
Its client has only the address of the leader:

| load | callers | plain set-up | ratio to the figure above |
|---|---|---|---|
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
	ours   map[string][]float64 // for each way
	theirs [][]float64          // for each rival
}

// rows returns a row of the table for each rival. JWTs are compared with the first rival only.
func (r result) rows() (text string) {
	for i := range r.rivals {
		text += r.row(r.label, r.ours[oneToken], i)
	}
	if laps, ok := r.ours[manyJWTs]; ok {
		text += r.row(fmt.Sprintf("%s, JWTs of %d users", r.label, endUsers), laps, 0)
	}
	return text
}

func (r result) row(label string, ours []float64, rival int) string {
	theirs := r.theirs[rival]
	return fmt.Sprintf("| %s | %s | %s | %s | %.2f | %s |\n", r.load, label, figure(ours),
		figure(theirs), median(ours)/median(theirs), r.rivals[rival].label)
}

// plainRow returns the row of the plain set-up, if the contest has one.
func (r result) plainRow() string {
	laps, ok := r.ours[plain]
	if !ok {
		return ""
	}
	return fmt.Sprintf("| %s | %s | %s | %.2f |\n", r.load, r.label, figure(laps),
		median(laps)/median(r.ours[oneToken]))
}

func figure(laps []float64) string {
	return fmt.Sprintf("%s ±%.0f%%", testcluster.Number("%.0f", median(laps)),
		50*(slices.Max(laps)-slices.Min(laps))/median(laps))
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
