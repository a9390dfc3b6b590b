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
	want := "| with logic, 256 clients | 96.0 | 200.0 | 0.96 | 0.10–0.96 | 1.0 / 1.5 |"
	if !strings.Contains(w.String(), want) {
		t.Errorf("no %q in %s", want, w.String())
	}
	if rows := r.libraryRows(); len(rows) != 2 {
		t.Errorf("got the rows %v, want two of the library", rows)
	}
	r.rows = r.rows[:1]
	if r.report(&w, "old", "new") != nil {
		t.Error("a loss of 4 % is reported")
	}
	if r.choose("reads,raeds") == nil {
		t.Error("an unknown row is accepted")
	}
}
