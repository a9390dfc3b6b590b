package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Memory is flat if the last third of the rounds needs at most this much more than the middle one.
// The first third fills the caches.
const (
	growthPercent  = 10
	growthBytes    = 8 << 20
	minJudgedCalls = 300_000
)

// round is the outcome of a round of calls.
type round struct {
	memory
	killed core.NodeID // zero: none
}

// memory has the peaks of a round.
type memory struct {
	resident sizes
	used     sizes // as the nodes report it, without garbage
}

// sizes has bytes for each node.
type sizes [nodes]int64

func (s sizes) String() string {
	text := ""
	for _, bytes := range s {
		text += fmt.Sprintf("%4d ", bytes>>20)
	}
	return text
}

func (r round) victim() string {
	if r.killed == 0 {
		return "-"
	}
	return fmt.Sprint(r.killed)
}

// flatness compares the median rounds of the last two thirds, for the node that is never killed and
// for the largest node. The error says that memory has grown.
func flatness(rounds []round) (text string, err error) {
	third, isFlat := len(rounds)/3, true
	middle, last := rounds[len(rounds)-2*third:len(rounds)-third], rounds[len(rounds)-third:]
	var parts []string
	for _, measure := range []struct {
		name string
		of   func(round) int64
	}{
		{"node 1 resident", func(r round) int64 { return r.resident[0] }},
		{"in use", func(r round) int64 { return r.used[0] }},
		{"largest node resident", func(r round) int64 { return slices.Max(r.resident[:]) }},
	} {
		before, after := medianOf(middle, measure.of), medianOf(last, measure.of)
		isFlat = isFlat && before > 0 && after <= before+before*growthPercent/100+growthBytes
		parts = append(parts, fmt.Sprintf("%s %d to %d MiB", measure.name, before>>20, after>>20))
	}
	text = strings.Join(parts, ", ") + ", from the middle third to the last"
	if !isFlat {
		return text, errors.New("not flat: " + text)
	}
	return text, nil
}

func medianOf(rounds []round, of func(round) int64) int64 {
	var values []float64
	for _, r := range rounds {
		values = append(values, float64(of(r)))
	}
	return int64(median(values))
}
