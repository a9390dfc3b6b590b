package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// raftNode builds the program once.
func raftNode(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := testcluster.Build(dir, "raft-node"); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "raft-node")
}

// short returns options for the shortest measurements.
func short(t *testing.T, out *strings.Builder) options {
	o := defaultOptions()
	o.laps, o.hold, o.nodes, o.clients = 2, 200*time.Millisecond, list{1, 3}, list{4}
	o.sizes, o.keys, o.connections = list{128, 1 << 20}, list{20_000}, 200
	o.groups, o.dir, o.out = list{1, 3}, t.TempDir(), out
	o.writers, o.replicas, o.simulated = list{16}, list{3}, list{3, 4}
	return o
}

// TestPartsMeasure runs each part on real nodes. It checks the number of rows of its table, and the
// columns that must not be zero.
func TestPartsMeasure(t *testing.T) {
	program := raftNode(t)
	for name, c := range map[string]struct {
		rows, columns int
		first         []string
	}{
		"nodes":       {2, 10, []string{"1", "3"}},
		"values":      {2, 10, []string{"128", "1,048,576"}},
		"keys":        {1, 13, []string{"20,000"}},
		"connections": {2, 11, []string{"64", "264"}},
		"groups":      {2, 11, []string{"1", "3"}},
		"idle":        {1, 6, []string{"3"}},
		"machines":    {1, 5, []string{"3"}},
		"growth":      {2, 9, []string{"3", "4"}},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			o := short(t, &out)
			o.raftNode, o.parts, o.details = program, name, true
			if err := run(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			rows := rowsOf(out.String())
			if len(rows) != c.rows+2 {
				t.Fatalf("got %d rows, want %d:\n%s", len(rows)-2, c.rows, &out)
			}
			for i, row := range rows[2:] {
				if len(row) != c.columns || row[0] != c.first[i] || row[len(row)-1] == "" {
					t.Errorf("got %q, want %d cells that begin with %s", row, c.columns, c.first[i])
				}
				if strings.Contains(strings.Join(row, "|"), "NaN") {
					t.Errorf("got %q", row)
				}
			}
			if left, err := os.ReadDir(o.dir); err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, %v", left, err)
			}
		})
	}
}

func TestDetailsAreShownOnRequest(t *testing.T) {
	for details, want := range map[bool]string{
		false: "| a | c |\n| - | - |\n| 1,000 | z |\n",
		true:  "| a | b | c |\n| - | - | - |\n| 1,000 | y | z |\n",
	} {
		table := options{details: details}.newTable("a", "+b", "c")
		table.row(1000, "y", "z")
		if got := table.String(); got != want {
			t.Errorf("details %v: got %q, want %q", details, got, want)
		}
	}
}

// rowsOf returns the cells of the only table.
func rowsOf(text string) (rows [][]string) {
	for line := range strings.Lines(text) {
		if cells, ok := strings.CutPrefix(strings.TrimSpace(line), "| "); ok {
			rows = append(rows, strings.Split(strings.TrimSuffix(cells, " |"), " | "))
		}
	}
	return rows
}

func TestWhatFailsIsNoFigure(t *testing.T) {
	refused := errors.New("refused")
	n := 0
	_, err := closedLoop(t.Context(), 1, time.Minute, func(int, *rand.Rand) error {
		if n++; n == 3 {
			return refused
		}
		return nil
	})
	if !errors.Is(err, refused) || n != 3 {
		t.Errorf("got %v after %d requests, want it to end with the third", err, n)
	}
	if _, err := closedLoop(t.Context(), 0, time.Millisecond, nil); err == nil {
		t.Error("nothing was measured, and that is no error")
	}
}

// TestLoadThatIsOverHasOneRequest checks that each client makes a request even if the context has
// ended before.
func TestLoadThatIsOverHasOneRequest(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	n := 0
	one := func(int, *rand.Rand) error { n++; return nil }
	if f, err := closedLoop(ctx, 1, time.Minute, one); err != nil || n != 1 || f.rate == 0 {
		t.Errorf("got %+v, %v after %d requests, want one", f, err, n)
	}
}

func TestLimitIsWhatThereWasNoMoreOf(t *testing.T) {
	for want, f := range map[string]figures{
		"processors":  {busy: 0.9, disk: 0.9},
		"fsync":       {busy: 0.5, disk: 0.9},
		"round trips": {busy: 0.5, disk: 0.5},
	} {
		if got := f.limit(); got != want {
			t.Errorf("%+v: got %s, want %s", f, got, want)
		}
	}
}

func TestSpreadIsOfAllLaps(t *testing.T) {
	laps := []figures{{rate: 1234567.8}, {rate: 20}, {rate: 1000}}
	for n, want := range map[int]string{
		1: "1,234,567.8", 2: "617,293.9 (20.0–1,234,567.8)", 3: "1,000.0 (20.0–1,234,567.8)",
	} {
		if got := medianAndRange("%.1f", laps[:n], rate); got != want {
			t.Errorf("%d laps: got %s, want %s", n, got, want)
		}
	}
}

// TestProcessorTimeAndMemoryAreRead uses processor time and memory.
func TestProcessorTimeAndMemoryAreRead(t *testing.T) {
	w := startMeter()
	held := make([]byte, 32<<20)
	for deadline := time.Now().Add(time.Minute); ; {
		for i := range held {
			held[i]++
		}
		if w.read().all >= 100*time.Millisecond {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("no processor time is seen")
		}
	}
	if got := resident(os.Getpid()); got < float64(len(held)) {
		t.Errorf("got %.0f bytes resident, want at least %d", got, len(held))
	}
	if maxFiles() < 64 {
		t.Errorf("got %d files", maxFiles())
	}
}

// TestRecordReplacesItsPart writes several parts, one of them twice.
func TestRecordReplacesItsPart(t *testing.T) {
	const markerBegin, markerEnd = "<!-- scale: begin; a remark -->\n", "<!-- scale: end -->\n"
	path := filepath.Join(t.TempDir(), "page.md")
	page := "before\n" + markerBegin + markerEnd + "after\n"
	if err := os.WriteFile(path, []byte(page), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		"### Keys\n\nold\n", "### Groups\n\ng\n", "### Nodes\n\nn\n", "### Keys\n\nnew\n\n",
	} {
		if err := record(path, text); err != nil {
			t.Fatal(err)
		}
	}
	want := "before\n" + markerBegin + "\n### Nodes\n\nn\n\n### Keys\n\nnew\n\n### Groups\n\ng\n\n" +
		markerEnd + "after\n"
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
	if err := os.WriteFile(path, []byte("nothing"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := record(path, "### Keys\n")
	if err == nil || !strings.Contains(err.Error(), "scale: begin") {
		t.Errorf("got %v, want that there are no markers", err)
	}
}

func TestListIsRead(t *testing.T) {
	var l list
	if err := l.Set("1,16,256"); err != nil || fmt.Sprint([]int(l)) != "[1 16 256]" ||
		l.String() != "1,16,256" {
		t.Errorf("got %v, %q, %v", []int(l), l.String(), err)
	}
	for _, text := range []string{"", "0", "1,,2", "x"} {
		if err := l.Set(text); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
