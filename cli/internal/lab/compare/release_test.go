package main

import (
	"errors"
	"strings"
	"testing"
)

func TestReleaseNamesTheRowsThatLostInMostPairs(t *testing.T) {
	r := &release{plan: plan{lap: new(lap)}}
	if err := r.choose("set,logic,reads"); err != nil {
		t.Fatal(err)
	}
	before := []float64{100, 200, 400}
	for i, after := range [][]float64{{96, 192, 40}, {94, 188, 800}, {100, 200, 400}} {
		for n := range before {
			r.rows[i].theirs.add(outcome{1000 * before[n], 1.5})
			r.rows[i].ours.add(outcome{1000 * after[n], 1})
		}
	}
	var w strings.Builder
	err := r.report(&w, "old", "new")
	if !errors.Is(err, errLost) || err.Error() != "lost more than 5 %: reads (0.94)" {
		t.Errorf("got %v", err)
	}
	want := "| with logic, 256 clients | 96.0 | 200.0 | 0.96 | 0.10–0.96 | 3 | 1.0 / 1.5 |"
	if !strings.Contains(w.String(), want) {
		t.Errorf("no %q in %s", want, w.String())
	}
	r.rows = r.rows[:1]
	if r.report(&w, "old", "new") != nil {
		t.Error("a loss of 4 % is reported")
	}
	if r.choose("reads,raeds") == nil {
		t.Error("an unknown row is accepted")
	}
}

func TestReleaseRepeatsARowUntilItIsClear(t *testing.T) {
	for name, c := range map[string]struct {
		pairs             int
		first, later      []float64 // rates beside 100, in turn, of the first round and the others
		wantPairs         int
		isLost, isUnclear bool
	}{
		"level":              {7, []float64{100}, nil, 7, false, false},
		"slower":             {7, []float64{90}, nil, 7, true, false},
		"unlucky at first":   {7, []float64{90, 100}, []float64{100}, 21, false, false},
		"lucky at first":     {7, []float64{100, 90}, []float64{90}, 21, true, false},
		"just above a loss":  {7, []float64{100, 90}, []float64{100, 90}, 63, false, true},
		"just a loss":        {7, []float64{90, 100}, []float64{90, 100}, 63, true, true},
		"one pair, unjudged": {1, []float64{90}, nil, 1, false, false},
	} {
		row, rates := &releaseRow{key: "puts"}, c.first
		r := &release{laps: schedule{pairs: c.pairs}, rounds: defaultRounds, rows: []*releaseRow{row}}
		err := r.measureUntilClear(row, func() error {
			for n := range c.pairs {
				row.ours.add(outcome{rate: rates[n%len(rates)]})
				row.theirs.add(outcome{rate: 100})
			}
			rates = c.later
			return nil
		})
		if got := len(row.ratios()); err != nil || got != c.wantPairs {
			t.Errorf("%s: got %d pairs and %v, want %d", name, got, err, c.wantPairs)
		}
		var w strings.Builder
		err = r.report(&w, "old", "new")
		if errors.Is(err, errLost) != c.isLost ||
			strings.Contains(w.String(), "median alone: puts") != c.isUnclear {
			t.Errorf("%s: got %v and %s", name, err, w.String())
		}
	}
}

func TestOnePairOfClustersDoesNotDecideARow(t *testing.T) {
	r := &release{plan: plan{lap: new(lap)}, laps: schedule{pairs: 7}, rounds: defaultRounds}
	if err := r.choose("node-writes"); err != nil {
		t.Fatal(err)
	}
	row, rate := r.rows[0], 100.0
	err := r.measureUntilClear(row, func() error {
		for range r.laps.pairs {
			row.ours.add(outcome{rate: rate})
			row.theirs.add(outcome{rate: 100})
		}
		rate = 90
		return nil
	})
	if err == nil {
		err = r.report(new(strings.Builder), "old", "new")
	}
	if !errors.Is(err, errLost) {
		t.Errorf("got %v, want the loss that only the first clusters hide", err)
	}
}
