package main

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

var sample = result{
	contest: contest{crowd{label: "Node"}, []string{oneToken, manyJWTs, plain}, []rival{
		{label: "pg", driver: "pg"}, {label: "joined", driver: "pg-joined"},
	}},
	load:   read,
	ours:   map[string][]float64{oneToken: {3300, 2700, 3000}, manyJWTs: {1800}, plain: {3600}},
	theirs: [][]float64{{1000, 1400}, {12_345}},
}

func TestRowsHaveMediansAndTheirRatio(t *testing.T) {
	want := "| read | Node | 3,000 ±10% | 1,200 ±17% | 2.50 | pg |\n" +
		"| read | Node | 3,000 ±10% | 12,345 ±0% | 0.24 | joined |\n" +
		"| read | Node, JWTs of 256 users | 1,800 ±0% | 1,200 ±17% | 1.50 | pg |\n" +
		"| read | Node | 3,600 ±0% | 1.20 |\n"
	if got := sample.rows() + sample.plainRow(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRowOfWorkersHasTheDelayOfEachSide(t *testing.T) {
	r := workersResult{read, 16, [][]float64{{300}, {1200}},
		[2]holding{{time.Millisecond, 2}, {3 * time.Millisecond, 5}}}
	want := "| read | 16 | 0.50 / 0.60 ms | 300 ±0% | 1,200 ±0% | 0.25 |\n"
	if got := r.row(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPagesHaveTheSections(t *testing.T) {
	const manual = "../../../../docs/reference/performance.md"
	for section, name := range map[testcluster.Section]string{
		tableSection: manual, featuresSection: manual, workersSection: "../README.md",
	} {
		page, err := os.ReadFile(name)
		path := filepath.Join(t.TempDir(), "page")
		if err == nil {
			err = os.WriteFile(path, page, 0o600)
		}
		if err == nil {
			err = section.Replace(path, "")
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// counter is a side whose rate is the number of laps that all sides have run.
type counter struct{ laps *float64 }

func (c counter) lap(context.Context, time.Duration) (float64, error) {
	*c.laps++
	return *c.laps, nil
}

func (counter) stop() {}

func TestSidesAreWarmedAndBeginInTurn(t *testing.T) {
	c := counter{new(float64)}
	got, err := takeTurns(t.Context(), []side{c, c, c}, options{laps: 3})
	want := [][]float64{{4, 9, 11}, {5, 7, 12}, {6, 8, 10}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}

func TestDefaultLapsTakeUnderSixMinutes(t *testing.T) {
	const limit, toStart = 6 * time.Minute, 45 * time.Second
	o, err := parse(nil)
	if err != nil {
		t.Fatal(err)
	}
	sides := 0
	for _, c := range contests {
		sides += 2*len(c.ways) + len(c.under(transfer).rivals) + len(c.under(read).rivals)
	}
	if got := toStart + time.Duration(sides)*(o.warmUp+time.Duration(o.laps)*o.lap); got > limit {
		t.Errorf("%d sides take %v, want at most %v", sides, got, limit)
	}
}

func TestPipelineHasItsCallsAndCommits(t *testing.T) {
	for _, c := range []struct {
		pipeline
		load                    string
		calls, commits, batches int
	}{
		{pipeline{32, 1, false}, transfer, 1, 0, 0},
		{pipeline{16, 16, true}, transfer, 16, 16, 1},
		{pipeline{1, 64, false}, transfer, 64, 0, 1},
		{pipeline{2, 64, false}, read, 64, 0, 1},
	} {
		script := c.script(c.load)
		call := map[string]string{transfer: "select transfer(", read: "select n from"}[c.load]
		got := [...]int{strings.Count(script, call), strings.Count(script, "commit;"),
			strings.Count(script, `\endpipeline`)}
		if want := [...]int{c.calls, c.commits, c.batches}; got != want {
			t.Errorf("%+v: got %v calls, commits and pipelines, want %v", c, got, want)
		}
	}
}

func TestFlatness(t *testing.T) {
	steady := func(int) int64 { return 100 }
	filling := func(i int) int64 { return 10 * min(int64(i), 12) }
	leak := func(i int) int64 { return 100 + 3*int64(i) }
	for name, c := range map[string]struct {
		first, used, third func(round int) int64 // MiB
		isFlat             bool
	}{
		"steady":               {steady, steady, steady, true},
		"caches fill":          {filling, steady, steady, true},
		"one peak":             {func(i int) int64 { return 100 + 99*int64(i/29) }, steady, steady, true},
		"node 1 leaks":         {leak, steady, func(int) int64 { return 400 }, false},
		"garbage hides a leak": {steady, leak, steady, false},
		"another node leaks":   {steady, steady, leak, false},
		"no status":            {steady, func(int) int64 { return 0 }, steady, false},
	} {
		rounds := make([]round, maxRounds)
		for i := range rounds {
			rounds[i].memory = memory{sizes{c.first(i) << 20, 0, c.third(i) << 20}, sizes{c.used(i) << 20}}
		}
		if text, err := flatness(rounds); (err == nil) != c.isFlat {
			t.Errorf("%s: got %q and %v, want flat: %v", name, text, err, c.isFlat)
		}
	}
}
