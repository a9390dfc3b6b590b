//go:build redis

package main

import (
	"slices"
	"testing"
)

const greatest = "18446744073709551615"

// streamWords has what a capital letter in testdata/streams.txt stands for.
var streamWords = map[string]string{
	"A": "x1 x1 x1 x1 x1 x1 x2 x2 t1", "C": "g1 g1 g1 g2", "U": "ann bo",
	"I": "0 1 2 2-1 3 3 4 9 10 10-1 11 x 9-" + greatest, "J": "10-* 10-* 11-* 0-* " + greatest + "-*",
	"B": "- - + + 0 2 (2 (2-1 9 10 (0-0 (+ (" + greatest, "D": "0 0 $ > 2 9-" + greatest + " +",
	"N": "-2 -1 0 1 2 5",
}

// newStreamGenerator returns a generator whose rounds begin with a stream that has a group.
func newStreamGenerator(t *testing.T) *generator {
	g := newGenerator(t, streamWords, "streams")
	g.first = []string{
		"xadd x1 1 a 1", "xadd x1 2 a 2", "xadd x1 2-1 a 3 b 4", "xadd x1 3 a 5",
		"xgroup create x1 g1 0", "xreadgroup group g1 ann count 2 streams x1 >",
	}
	return g
}

func (s *servers) testStreams(t *testing.T) { s.compareRounds(t, newStreamGenerator(t)) }

// varying are the fields of XINFO that depend on the clock or on how Redis stores a stream.
var varying = []any{"idle", "radix-tree-keys", "radix-tree-nodes"}

// withoutTimes replaces by nil what varies in a reply of XINFO or XPENDING.
func withoutTimes(command string, v any) any {
	const leastTime = 1e12
	switch v := v.(type) {
	case int64:
		if v > leastTime {
			return nil
		}
	case map[any]any:
		for name := range v {
			v[name] = withoutTimes(command, v[name])
			if slices.Contains(varying, name) {
				v[name] = nil
			}
		}
	case []any:
		for i := range v {
			_, isNumber := v[i].(int64)
			name, _ := v[max(0, i-1)].(string)
			v[i] = withoutTimes(command, v[i])
			if isNumber &&
				(command == "xpending" && i == 2 || slices.Contains(varying, any(name))) {
				v[i] = nil
			}
		}
	}
	return v
}
