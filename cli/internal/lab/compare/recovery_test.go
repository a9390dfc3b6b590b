package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// TestRecovery runs all measurements with little data, and checks that no files are left.
func TestRecovery(t *testing.T) {
	for _, s := range []system.System{
		system.Tidelock, system.EtcdRaft, system.Dragonboat, system.Hashicorp, system.Etcd,
	} {
		t.Run(s.Name, func(t *testing.T) {
			r := &recovery{
				Dir: t.TempDir(), Keys: 200, Bytes: 16, Rate: 1000, Quiet: 300 * time.Millisecond,
				Around: 100 * time.Millisecond, Behind: 100, Kills: 1, Procs: 2, Runs: 2,
			}
			out := &recovered{System: s}
			if err := errors.Join(r.state(out), r.failovers(out)); err != nil {
				t.Fatal(err)
			}
			if len(out.Failover) != 1 || runsWithWrites(out.Quiet) != r.Runs || out.Resident == 0 ||
				out.Most < out.Resident {
				t.Errorf("got %+v", out)
			}
			measured := runsWithWrites(out.Snapshot) == r.Runs && len(out.Restart) == restarts &&
				out.CaughtUp > 0
			if measured == s.Forgets {
				t.Errorf("got %+v", out)
			}
			if left, err := os.ReadDir(r.Dir); err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, %v", left, err)
			}
		})
	}
}

func runsWithWrites(runs []load.Steadied) (n int) {
	for _, run := range runs {
		n += min(run.Count, 1)
	}
	return n
}

func TestRecoveryReportShowsWhatThereIs(t *testing.T) {
	waits := func(milliseconds ...time.Duration) (runs []load.Steadied) {
		for _, n := range milliseconds {
			d := n * time.Millisecond
			runs = append(runs, load.Steadied{Longest: d, P99: d / 2, Count: 10})
		}
		return runs
	}
	own := &recovered{
		System: system.Tidelock, Failover: []float64{190, 200, 290}, Quiet: waits(900, 4, 3, 6, 5),
		Snapshot: waits(18, 30, 700, 20, 19), Restart: []float64{0.5, 0.75, 1},
		CaughtUp: 2 * time.Second, Resident: 1_000_000, Most: 1_500_000,
	}
	other := &recovered{System: system.Hashicorp, Failover: []float64{400}, Restart: []float64{0.5},
		Snapshot: waits(10, 10)}
	other.Snapshot[0].Errors, other.Snapshot[1].Errors = 1, 2
	failed := &recovered{System: system.EtcdRaft, Err: errors.New("it\nbroke")}
	docs := filepath.Join(t.TempDir(), "docs.md")
	content := "<!-- recovery: begin -->\nold\n<!-- recovery: end -->\n"
	if err := os.WriteFile(docs, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	r := &recovery{Docs: docs, Keys: 1000, Behind: 300, Kills: 3, Runs: 5}
	if err := r.write([]*recovered{own, other, failed}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(docs)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"| 200.0 ms (190.0 ms–290.0 ms) | 400.0 ms (400.0 ms–400.0 ms) | – |",
		"| the same with default timeouts | – | – | – |",
		"and p99 | 5.0 ms (3.0 ms–900.0 ms), p99 2.5 ms | – | – |", // one stall decides nothing
		"a snapshot is taken | 20.0 ms (18.0 ms–700.0 ms), p99 10.0 ms |",
		"| 10.0 ms (10.0 ms–10.0 ms), p99 5.0 ms; 3 failed | – |",
		"maximum of 5 runs",
		"| restart with 1,000 keys | 0.75 s (0.50 s–1.00 s) | 0.50 s (0.50 s–0.50 s) | – |",
		"| restart 300 writes behind, until caught up | 2.00 s, 150/s | – | – |",
		"| memory of all processes, loaded | 1,024 MB | – | – |",
		"etcd-io/raft could not be measured to the end: it; broke.",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
	if strings.Contains(string(text), "\nold\n") {
		t.Errorf("got\n%s", text)
	}
	var goals strings.Builder
	r.printRatios(&goals, []*recovered{own, other, failed})
	for _, want := range []string{
		"next write | 200.0 ms | 400.0 ms (hashicorp/raft) | 0.50 | ≤ 250.0 ms | yes |",
		"taken | 20.0 ms | 10.0 ms (hashicorp/raft) | 2.00 | ≤ 10.0 ms | **no** |",
	} {
		if !strings.Contains(goals.String(), want) {
			t.Errorf("%q is missing in\n%s", want, goals.String())
		}
	}
}

func TestUntilWrittenWaitsForTheFirstThatSucceeds(t *testing.T) {
	since := time.Now()
	took, err := untilWritten(since, func() error {
		if time.Since(since) < 50*time.Millisecond {
			return errors.New("nobody leads")
		}
		return nil
	})
	if err != nil || took < 50*time.Millisecond {
		t.Errorf("got %v, %v", took, err)
	}
}
