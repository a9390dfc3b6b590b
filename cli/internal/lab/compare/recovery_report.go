package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// row is a figure of all systems, 0 if it was not measured. Its goal is an absolute value.
type row struct {
	name   string
	cell   func(*recovered) string
	figure func(*recovered) float64
	goal   float64 // 0: none
	shown  func(float64) string
}

// none is printed for missing figures.
const none = "–"

func millis(v float64) string { return fmt.Sprintf("%.1f ms", v) }

func seconds(v float64) string { return fmt.Sprintf("%.2f s", v) }

// spread formats the median, the minimum and the maximum of an ascending list.
func spread(list []float64, shown func(float64) string) string {
	if len(list) == 0 {
		return none
	}
	return fmt.Sprintf("%s (%s–%s)", shown(median(list)), shown(list[0]), shown(list[len(list)-1]))
}

// middle returns the median, or 0 for an empty list.
func middle(list []float64) float64 {
	if len(list) == 0 {
		return 0
	}
	return median(list)
}

// waitsOf returns the longest write and the p99 of each run, in milliseconds and ascending, and the
// number of writes that failed in all runs.
func waitsOf(runs []load.Steadied) (longest, p99 []float64, failed int) {
	for _, s := range runs {
		longest, p99 = append(longest, inMillis(s.Longest)), append(p99, inMillis(s.P99))
		failed += s.Errors
	}
	slices.Sort(longest)
	slices.Sort(p99)
	return longest, p99, failed
}

func inMillis(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

func (r *recovery) rows() []row {
	waits := func(name string, of func(*recovered) []load.Steadied, goal float64) row {
		return row{name, func(o *recovered) string {
			longest, p99, failed := waitsOf(of(o))
			if len(longest) == 0 {
				return none
			}
			text := fmt.Sprintf("%s, p99 %s", spread(longest, millis), millis(median(p99)))
			if failed > 0 {
				text += fmt.Sprintf("; %d failed", failed)
			}
			return text
		}, func(o *recovered) float64 {
			longest, _, _ := waitsOf(of(o))
			return middle(longest)
		}, goal, millis}
	}
	amount := func(name string, of func(*recovered) int64, goal float64) row {
		megabytes := func(v float64) string { return thousands(v) + " MB" }
		figure := func(o *recovered) float64 { return float64(of(o)) * 1024 / 1e6 }
		return row{name, func(o *recovered) string {
			if of(o) == 0 {
				return none
			}
			return megabytes(figure(o))
		}, figure, goal, megabytes}
	}
	keys, behind := thousands(float64(r.Keys)), thousands(float64(r.Behind))
	return []row{
		{"leader killed, short timeouts: until the next write", func(o *recovered) string {
			return spread(o.Failover, millis)
		}, func(o *recovered) float64 { return middle(o.Failover) }, 250, millis},
		{"the same with default timeouts", func(o *recovered) string {
			return spread(o.Default, millis)
		}, func(o *recovered) float64 { return middle(o.Default) }, 1000, millis},
		waits("longest write, and p99", func(o *recovered) []load.Steadied { return o.Quiet }, 0),
		waits("the same while a snapshot is taken",
			func(o *recovered) []load.Steadied { return o.Snapshot }, 10),
		{"restart with " + keys + " keys", func(o *recovered) string {
			return spread(o.Restart, seconds)
		}, func(o *recovered) float64 { return middle(o.Restart) }, 0.9, seconds},
		{"restart " + behind + " writes behind, until caught up", func(o *recovered) string {
			if o.CaughtUp == 0 {
				return none
			}
			return fmt.Sprintf("%s, %s/s", seconds(o.CaughtUp.Seconds()),
				thousands(float64(r.Behind)/o.CaughtUp.Seconds()))
		}, func(o *recovered) float64 { return o.CaughtUp.Seconds() }, 0, seconds},
		amount("memory of all processes, loaded", func(o *recovered) int64 { return o.Resident }, 1200),
		amount("sum of their peaks", func(o *recovered) int64 { return o.Most }, 0),
	}
}

// write writes the table to the file of -docs, and the goals to standard output.
func (r *recovery) write(all []*recovered) error {
	var text, goals strings.Builder
	r.print(&text, all)
	r.printRatios(&goals, all)
	fmt.Print(goals.String())
	if r.Docs == "" {
		_, err := fmt.Print(text.String())
		return err
	}
	return recoveryPart.Replace(r.Docs, text.String())
}

func (r *recovery) print(w *strings.Builder, all []*recovered) {
	fmt.Fprintf(w, "\n%s. Three processes each, GOMAXPROCS %d, and the clients "+
		"in a fourth; %s keys, values of %d bytes.\n\n| |",
		measuredIn(r.Dir), r.Procs, thousands(float64(r.Keys)), r.Bytes)
	for _, o := range all {
		fmt.Fprintf(w, " %s |", o.Name)
	}
	fmt.Fprintf(w, "\n|---|%s\n", strings.Repeat("---|", len(all)))
	for _, row := range r.rows() {
		fmt.Fprintf(w, "| %s |", row.name)
		for _, o := range all {
			fmt.Fprintf(w, " %s |", row.cell(o))
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, `
- *Leader killed*: median, minimum and maximum of %d kills in new clusters (default timeouts: %d), elections
  after 150 to 300 ms without a heartbeat; a write is tried every %v.
- *Longest write*: median, minimum and maximum of %d runs in new clusters, and the median p99. A run sends
  %d writes a second by a fixed schedule, and times each from when it was due: first for %v, and then
  while each replica takes a snapshot. Tidelock's snapshots come by themselves, the others' by request.
- *Restart*: a follower (Redis: the server) is killed and started, %d times, until it holds the
  last acknowledged key; then once with %s more written while it was down.
- *Memory*: resident, without the copy of itself that Redis makes for a snapshot.
- etcd-io/raft is a library without snapshots, and here over a log that is not read back.
`, r.Kills, r.Kills/2, pace, r.Runs, r.Rate, r.Quiet, restarts, thousands(float64(r.Behind)))
	for _, o := range all {
		if o.Err != nil {
			fmt.Fprintf(w, "\n%s could not be measured to the end: %s.\n", o.Name,
				strings.ReplaceAll(o.Err.Error(), "\n", "; "))
		}
	}
}

// printRatios compares the figures of this project with the best ones of the libraries and with its
// goals. Smaller is better for all of them.
func (r *recovery) printRatios(w *strings.Builder, all []*recovered) {
	var rows strings.Builder
	for _, row := range r.rows() {
		var own, best float64
		name := none
		for _, o := range all {
			switch v := row.figure(o); {
			case v == 0:
			case o.Name == system.Tidelock.Name:
				own = v
			case o.OwnCluster == nil && (best == 0 || v < best):
				best, name = v, o.Name
			}
		}
		if own == 0 {
			continue
		}
		ratio, goal, met := none, none, none
		if best > 0 {
			name = fmt.Sprintf("%s (%s)", row.shown(best), name)
			ratio = fmt.Sprintf("%.2f", own/best)
		}
		if row.goal > 0 {
			goal, met = "≤ "+row.shown(row.goal), yes(own <= row.goal)
		}
		fmt.Fprintf(&rows, "| %s | %s | %s | %s | %s | %s |\n", row.name, row.shown(own),
			name, ratio, goal, met)
	}
	if rows.Len() > 0 {
		fmt.Fprintf(w, "\n| | %s | best of the others with three replicas | ratio | goal | met |\n"+
			"|---|---|---|---|---|---|\n%s", system.Tidelock.Name, rows.String())
	}
}
