package stats

import (
	"cmp"
	"slices"
	"time"
)

// A timeline has at most maxPoints points, each for a period.
const (
	period    = 10 * time.Second
	maxPoints = 61
)

// Point counts the calls of ten seconds.
type Point struct {
	Time     int64  `json:"time"` // their beginning, in Unix seconds
	Calls    uint64 `json:"calls"`
	Refusals uint64 `json:"refusals"`
	Crashes  uint64 `json:"crashes"`
	Timed    uint64 `json:"timed"` // the calls that NS is an estimate for
	NS       uint64 `json:"ns"`
}

// timeline has the newest periods that had calls, oldest first.
type timeline []Point

// at returns the point for a time in Unix nanoseconds. If the clock was set back, that is the last.
func (l *timeline) at(t int64) *Point {
	begin := t / int64(period) * int64(period/time.Second)
	if n := len(*l); n == 0 || (*l)[n-1].Time < begin {
		*l = append(slices.Delete(*l, 0, max(0, n+1-maxPoints)), Point{Time: begin})
	}
	return &(*l)[len(*l)-1]
}

// addPoints adds points to those of sum, and returns the newest maxPoints.
func addPoints(sum, points []Point) []Point {
	for _, p := range points {
		i, ok := slices.BinarySearchFunc(sum, p, func(a, b Point) int {
			return cmp.Compare(a.Time, b.Time)
		})
		if !ok {
			sum = slices.Insert(sum, i, Point{Time: p.Time})
		}
		s := &sum[i]
		s.Calls, s.Refusals, s.Crashes = s.Calls+p.Calls, s.Refusals+p.Refusals, s.Crashes+p.Crashes
		s.Timed, s.NS = s.Timed+p.Timed, s.NS+p.NS
	}
	return sum[max(0, len(sum)-maxPoints):]
}
