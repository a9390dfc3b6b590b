package main

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"time"
)

// runner runs a load for about the time given.
type runner func(time.Duration) (outcome, error)

// schedule says how the two sides of a row are measured.
type schedule struct {
	pairs            int
	warmUp, duration time.Duration
}

const (
	defaultWarmUp = 3 * time.Second
	minLap        = 4 * time.Millisecond // h2load may run for a quarter, and takes whole milliseconds
)

// addFlags declares the flags of a schedule. Its fields are their defaults.
func (s *schedule) addFlags(f *flag.FlagSet) {
	f.IntVar(&s.pairs, "pairs", s.pairs, "pairs of laps of each row; with 1, no ratio is judged")
	f.DurationVar(&s.warmUp, "warm-up", s.warmUp, "of each side of a row, before its first lap")
	f.DurationVar(&s.duration, "duration", s.duration, "of each lap")
}

// isTooLow reports whether a ratio is below least, or is no number. A single pair of laps is too
// noisy for that comparison, so it fails only if a side has answered nothing.
func (s schedule) isTooLow(ratio, least float64) bool {
	if s.pairs == 1 {
		return !(ratio > 0) || math.IsInf(ratio, 0)
	}
	return !(ratio >= least)
}

// significance is the one-sided level of each call of isMedianClear. Seven pairs can reach it.
const significance = 0.01

// isMedianClear reports whether so many ratios are on one side of limit that noise is an unlikely
// cause. It is a sign test, so a lap that was disturbed counts no more than any other.
func isMedianClear(ratios []float64, limit float64) bool {
	n, above := len(ratios), 0
	for _, ratio := range ratios {
		if ratio >= limit {
			above++
		}
	}
	// chance is the probability of a minority this small on one side, if the median were limit.
	// The terms are logarithms, because 2 to the power of -n is zero from 1,075 pairs on.
	chance, term := 0.0, -float64(n)*math.Ln2
	for k := range min(above, n-above) + 1 {
		chance += math.Exp(term)
		term += math.Log(float64(n-k) / float64(k+1))
	}
	return chance <= significance
}

func (s schedule) check() error {
	if s.pairs < 1 || min(s.warmUp, s.duration) < minLap {
		return errors.New("-pairs must be positive, and -warm-up and -duration at least 4ms")
	}
	return nil
}

// String describes the schedule for the line below a table.
func (s schedule) String() string {
	return fmt.Sprintf("Medians of %d pairs of runs of %v, after a warm-up of %v", s.pairs,
		s.duration, s.warmUp)
}

// measure warms both sides of a row, and then runs pairs of laps. The sides take turns at being
// first, also from one call for a row to the next. theirs may be nil.
func (s schedule) measure(row *ratioRow, ours, theirs runner) error {
	runners, figures := [2]runner{ours, theirs}, [2]*figure{&row.ours, &row.theirs}
	earlier := len(row.ours.rates)
	for n := range 1 + s.pairs {
		isWarmUp, d := n == 0, s.duration
		if isWarmUp {
			d = s.warmUp
		}
		for _, side := range inTurn(earlier + n) {
			if runners[side] == nil {
				continue
			}
			o, err := runners[side](d)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", row.name, sideNames[side], err)
			}
			if !isWarmUp {
				figures[side].add(o)
				fmt.Fprintf(os.Stderr, "%-50s %-6s %v\n", row.name, sideNames[side], o)
			}
		}
	}
	return nil
}

var sideNames = [2]string{"ours", "theirs"}

// inTurn returns the order of the two sides in pair n.
func inTurn(n int) [2]int { return [2]int{n % 2, 1 - n%2} }

// ratios returns the ratio of the rates of each pair.
func (r ratioRow) ratios() (all []float64) {
	for i, rate := range r.ours.rates {
		all = append(all, rate/r.theirs.rates[i])
	}
	return all
}

// meter returns the runner of a load that returns its requests a second; see metered.
func meter(servers []int, load func(time.Duration) (float64, error)) runner {
	return func(d time.Duration) (outcome, error) {
		return metered(servers, func() (float64, error) { return load(d) })
	}
}

// repeated returns a runner that repeats a failed lap once. h2load sometimes does not end.
func repeated(run runner) runner {
	return func(d time.Duration) (outcome, error) {
		o, err := run(d)
		if err != nil {
			fmt.Fprintf(os.Stderr, "this lap is repeated: %v\n", err)
			return run(d)
		}
		return o, nil
	}
}
