package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestBothSidesAreWarmedAndTakeTurns(t *testing.T) {
	var laps []string
	side := func(name string) runner {
		return func(d time.Duration) (outcome, error) {
			laps = append(laps, fmt.Sprint(name, d))
			return outcome{rate: float64(len(laps))}, nil
		}
	}
	var row ratioRow
	s := schedule{pairs: 3, warmUp: 5 * time.Second, duration: time.Second}
	if err := s.measure(&row, side("a"), side("b")); err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(laps, " "), "a5s b5s b1s a1s a1s b1s b1s a1s"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := row.ratios(), []float64{4.0 / 3, 5.0 / 6, 8.0 / 7}; !slices.Equal(got, want) {
		t.Errorf("got the ratios %v, want %v", got, want)
	}
	laps = nil
	if err := s.measure(&row, side("a"), side("b")); err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(laps, " "), "b5s a5s a1s b1s b1s a1s a1s b1s"; got != want {
		t.Errorf("second round: got %s, want %s", got, want)
	}
}

func TestSinglePairFailsOnlyWithoutAnswers(t *testing.T) {
	for _, c := range []struct {
		pairs int
		ratio float64
		want  bool
	}{
		{1, 0.5, false}, {1, 0, true}, {1, math.NaN(), true}, {1, math.Inf(1), true},
		{3, 0.5, true}, {3, 0.9, false}, {3, math.NaN(), true},
	} {
		if got := (schedule{pairs: c.pairs}).isTooLow(c.ratio, 0.9); got != c.want {
			t.Errorf("%v of %d pairs: got %v, want %v", c.ratio, c.pairs, got, c.want)
		}
	}
}

// The limits are those of a table of the sign test, one-sided at 1 %.
func TestMedianIsClearByTheSignTest(t *testing.T) {
	for _, c := range []struct {
		pairs, minority int
		want            bool
	}{
		{6, 0, false}, {7, 0, true}, {7, 1, false}, {14, 2, true}, {14, 3, false},
		{21, 4, true}, {21, 5, false}, {2000, 900, true}, {2000, 990, false},
	} {
		for _, sides := range [][2]float64{{0.9, 0.95}, {0.95, 0.9}} {
			ratios := slices.Concat(slices.Repeat(sides[:1], c.minority),
				slices.Repeat(sides[1:], c.pairs-c.minority))
			if got := isMedianClear(ratios, 0.95); got != c.want {
				t.Errorf("%d of %d ratios are %v: got %v", c.minority, c.pairs, sides[0], got)
			}
		}
	}
}
