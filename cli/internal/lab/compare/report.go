package main

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// The sections of the page that are replaced.
const ratesPart, recoveryPart testcluster.Section = "compare", "recovery"

// report formats the results.
type report struct {
	*plan
	contestants []*contestant
}

// write prints all figures and the goals, and writes a summary to the file of -docs.
func (r *report) write() error {
	var all, summary strings.Builder
	r.print(&all, false)
	for _, layout := range strings.Split(r.Layouts, ",") {
		printGoals(&all, layout, r.in(layout))
	}
	if _, err := fmt.Print(all.String()); err != nil || r.Docs == "" {
		return err
	}
	r.print(&summary, true)
	return ratesPart.Replace(r.Docs, summary.String())
}

// print prints the tables. A summary does not repeat the figures of `compare table`.
func (r *report) print(w *strings.Builder, isSummary bool) {
	fmt.Fprintf(w, "\nMeasured %s. %s. Medians of %d runs of %v, in turn; "+
		"%d keys, values of %d bytes.\n",
		time.Now().UTC().Format(time.DateOnly), machine(r.Dir), r.Runs, r.Duration, r.Keys, r.Bytes)
	for _, layout := range strings.Split(r.Layouts, ",") {
		r.printLayout(w, layout, isSummary)
	}
	fmt.Fprint(w, "\nGOMAXPROCS is the best of ", strings.ReplaceAll(procsTried, ",", ", "),
		". The settings:\n\n")
	seen := map[string]bool{}
	for _, c := range r.contestants {
		if !seen[c.Name] {
			fmt.Fprintf(w, "- **%s** (machine in %s): %s.\n", c.Name, c.Machine, c.Setup)
			seen[c.Name] = true
		}
	}
}

// titles are the headings of the layouts.
var titles = map[string]string{
	oneProcess: "Three replicas and the load in one process",
	apart:      "Three processes, and the load in a fourth, over the network",
}

// printLayout prints the table of a layout, without workloads that were not measured.
func (r *report) printLayout(w *strings.Builder, layout string, isSummary bool) {
	here := r.in(layout)
	fmt.Fprintf(w, "\n%s. Requests a second ± half the range of the runs / p99 in ms; a batch of 64 "+
		"puts counts as 64:\n\n", titles[layout])
	printHead(w, here)
	var relative []string
	for _, load := range load.Workloads() {
		isMeasured := func(c *contestant) bool { return len(c.sample(load.Name).rates) > 0 }
		switch {
		case !slices.ContainsFunc(here, isMeasured):
		case isSummary && isInTable(load.Name):
			relative = append(relative, load.Name)
		default:
			printRow(w, load.Name, here, func(c *contestant) string { return c.sample(load.Name).rate() })
		}
	}
	printRow(w, "p50 of 1 client, ms", here, func(c *contestant) string {
		return number("%.2f", median(c.sample("1 clients").p50s))
	})
	printRow(w, "µs of processor time a write, 1024 clients", here, func(c *contestant) string {
		return number("%.1f", median(c.sample("1024 clients").cpus))
	})
	printRow(w, "GOMAXPROCS", here, func(c *contestant) string { return fmt.Sprint(c.Procs) })
	printRatios(w, relative, here)
	for _, c := range r.contestants {
		if c.Layout != layout {
			continue
		}
		if c.Absent != "" {
			fmt.Fprintf(w, "\n%s could not be measured: %s.\n", c.Name, c.Absent)
		} else if n, cause := c.errors(); n > 0 {
			fmt.Fprintf(w, "\n%d requests to %s failed, the first with: %s.\n", n, c.Name, cause)
		}
	}
}

// rate returns the median rate, half the range of the laps, and the median p99.
func (s sample) rate() string {
	if len(s.rates) == 0 {
		return "–"
	}
	spread := 50 * (s.rates[len(s.rates)-1] - s.rates[0]) / median(s.rates)
	return fmt.Sprintf("%s ±%.0f%% / %.1f", thousands(median(s.rates)), spread, median(s.p99s))
}

// printRatios prints a table of the rate of each contestant as a fraction of Tidelock's. It omits
// the libraries that `compare table` measures.
func printRatios(w *strings.Builder, workloads []string, here []*contestant) {
	ours := slices.IndexFunc(here, func(c *contestant) bool { return c.Name == system.Tidelock.Name })
	if len(workloads) == 0 || ours < 0 {
		return
	}
	others := slices.DeleteFunc(slices.Clone(here), func(c *contestant) bool {
		return slices.ContainsFunc(baselines, func(s system.System) bool { return s.Name == c.Name })
	})
	w.WriteString("\nRates as a fraction of Tidelock's. The command table has these loads " +
		"for the other two libraries:\n\n")
	printHead(w, others)
	for _, workload := range workloads {
		base := median(here[ours].sample(workload).rates)
		printRow(w, workload, others, func(c *contestant) string {
			return number("%.2f", median(c.sample(workload).rates)/base)
		})
	}
}

// printHead begins a table with a column for each contestant.
func printHead(w *strings.Builder, here []*contestant) {
	printRow(w, "", here, func(c *contestant) string { return c.Name })
	fmt.Fprintf(w, "|---|%s\n", strings.Repeat("---|", len(here)))
}

// printRow prints a row with a cell for each contestant.
func printRow(w *strings.Builder, name string, here []*contestant, cell func(*contestant) string) {
	fmt.Fprintf(w, "| %s |", name)
	for _, c := range here {
		fmt.Fprintf(w, " %s |", cell(c))
	}
	w.WriteString("\n")
}

// in returns the contestants that were measured in a layout.
func (r *report) in(layout string) (here []*contestant) {
	for _, c := range r.contestants {
		if c.Layout == layout && c.Absent == "" {
			here = append(here, c)
		}
	}
	return here
}

// number formats a number, or – for NaN.
func number(format string, v float64) string {
	if math.IsNaN(v) {
		return "–"
	}
	return fmt.Sprintf(format, v)
}

// thousands formats a rate with commas between thousands.
func thousands(v float64) string { return testcluster.Number("%.0f", v) }

// machine describes the machine and the time of a synced write.
func machine(dir string) string {
	processor := "unknown CPU"
	if info, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(info)) {
			if name, value, ok := strings.Cut(line, ":"); ok &&
				strings.TrimSpace(name) == "model name" {
				processor = strings.TrimSpace(value)
			}
		}
	}
	var name unix.Utsname
	kernel := "unknown kernel"
	if unix.Uname(&name) == nil {
		kernel = "Linux " + unix.ByteSliceToString(name.Release[:])
	}
	text := fmt.Sprintf("%d CPUs (%s), %s, %s", runtime.NumCPU(), processor, kernel,
		runtime.Version())
	if d, err := syncTime(dir); err == nil {
		text += fmt.Sprintf("; a write of 4 KiB with fdatasync takes %.2f ms alone",
			float64(d.Microseconds())/1e3)
	}
	return text
}

// syncTime returns the median time of a synced write to a file of zeros.
func syncTime(dir string) (time.Duration, error) {
	f, err := os.CreateTemp(dir, "compare")
	if err != nil {
		return 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	const writes, size = 200, 4096
	if _, err := f.Write(make([]byte, writes*size)); err != nil {
		return 0, err
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	times := make([]float64, 0, writes)
	for i := range writes {
		since := time.Now()
		if _, err := f.WriteAt(make([]byte, size), int64(i*size)); err != nil {
			return 0, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return 0, err
		}
		times = append(times, float64(time.Since(since)))
	}
	return time.Duration(median(slices.Sorted(slices.Values(times)))), nil
}
