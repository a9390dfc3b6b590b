package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load"
)

// outcome is the result of one lap of a load.
type outcome struct {
	rate float64 // requests a second
	busy float64 // processors, on average, with those of the clients
}

func outcomeOf(r load.Result) outcome { return outcome{r.Rate, r.Rate * r.CPU / 1e6} }

// String formats the outcome for the lines of progress.
func (o outcome) String() string { return fmt.Sprintf("%9.0f/s, %.2f busy", o.rate, o.busy) }

// metered runs a load that returns its rate. It counts the processor time of some servers, of this
// process, and of the programs that the load runs.
func metered(servers []int, run func() (float64, error)) (outcome, error) {
	spent := func() time.Duration {
		var children syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &children) // the arguments are valid
		ended := time.Duration(children.Utime.Nano() + children.Stime.Nano())
		return ended + (&cluster{pids: servers}).cpu()
	}
	before, began := spent(), time.Now()
	rate, err := run()
	return outcome{rate, (spent() - before).Seconds() / time.Since(began).Seconds()}, err
}

// figure has the outcomes of all laps.
type figure struct {
	name        string // of what has run; may be empty
	rates, busy []float64
}

func (f *figure) add(o outcome) {
	f.rates, f.busy = append(f.rates, o.rate), append(f.busy, o.busy)
}

func (f figure) median() float64 { return medianOf(f.rates) }

// medianOf is median for a list in any order.
func medianOf(list []float64) float64 { return median(slices.Sorted(slices.Values(list))) }

// String returns the median in thousands, half the range of the laps, and the name.
func (f figure) String() string {
	if len(f.rates) == 0 {
		return "–"
	}
	spread := 50 * (slices.Max(f.rates) - slices.Min(f.rates)) / f.median()
	text := fmt.Sprintf("%.1f ±%.0f%%", f.median()/1000, spread)
	if f.name == "" {
		return text
	}
	return text + ", " + f.name
}

// ratioRow is a load on Tidelock, and on what it is compared with.
type ratioRow struct {
	name         string
	ours, theirs figure
}

// busy formats the busy processors of both sides.
func (r ratioRow) busy() string {
	return number("%.1f", medianOf(r.ours.busy)) + " / " + number("%.1f", medianOf(r.theirs.busy))
}

// ratioTable formats rows. other is the heading of the second side.
func ratioTable(other string, rows []ratioRow) string {
	var w strings.Builder
	fmt.Fprintf(&w, "Thousands of requests a second ± half the range of the runs:\n\n"+
		"| load | Tidelock | %s | ratio | busy CPUs |\n|---|---|---|---|---|\n", other)
	for _, r := range rows {
		fmt.Fprintf(&w, "| %s | %v | %v | %s | %s |\n", r.name, r.ours, r.theirs,
			number("%.2f", r.ours.median()/r.theirs.median()), r.busy())
	}
	return w.String()
}

// measuredIn says on which day and on which hardware a measurement was made in a directory.
func measuredIn(dir string) string {
	return fmt.Sprintf("Measured %s. %s", time.Now().UTC().Format(time.DateOnly), machine(dir))
}

// inTemporary calls use with a new directory under parent, which it removes afterwards.
func inTemporary(parent string, use func(dir string) error) error {
	dir, err := os.MkdirTemp(parent, "compare")
	if err != nil {
		return err
	}
	return errors.Join(use(dir), os.RemoveAll(dir))
}
