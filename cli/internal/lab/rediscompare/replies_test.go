//go:build redis

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// words has what a capital letter in testdata/forms.txt stands for.
var words = map[string]string{
	"T": "t1 t2 t1 t2 h1", "H": "h1 h2 h1 h2 l1", "L": "l1 l2 l1 l2 s1", "S": "s1 s2 s1 s2 z1",
	"Z": "z1 z2 z1 z2 t1", "K": "t1 t2 h1 h2 l1 l2 s1 s2 z1 z2",
	"V": "a b c ab 1 -7 0.5", "N": "-3 -2 -1 0 1 2 5", "P": "0 1 2 3", "F": "0 1 2 -1.5 0.1 inf -inf",
	"R": "-inf +inf 0 (0 1 (2", "X": "- + [a (a [b (c", "E": "left right", "M": "min max",
	"O": "nx xx gt lt", "G": "* ?1 [h-s]* [^z]2 *s*", "W": "9000000000 9000000001 1",
}

// testReplies sends the same random commands to both, in both versions of the protocol.
func (s *servers) testReplies(t *testing.T) { s.compareRounds(t, newGenerator(t, nil, "forms")) }

// compareRounds compares 30,000 commands in each version of the protocol.
func (s *servers) compareRounds(t *testing.T, g *generator) {
	for protocol := 2; protocol <= 3; protocol++ {
		ours, theirs := dial(t, s.Members()[0].API, protocol), dial(t, s.redisAddress, protocol)
		for range 300 {
			compare(t, ours, theirs, g.round(100))
		}
	}
}

// compare reports the first command to which the servers reply differently.
func compare(t *testing.T, ours, theirs *redis.Client, lines []string) {
	got, want := replies(t, ours, lines), replies(t, theirs, lines)
	for i := range lines {
		if got[i] != want[i] {
			t.Errorf("%s: got %.200s, want %.200s", lines[i], got[i], want[i])
			return
		}
	}
}

// unordered are the commands whose arrays have no defined order.
const unordered = " keys hkeys hvals hgetall smembers sinter sunion sdiff "

// replies runs commands in a transaction, where none blocks.
func replies(t *testing.T, c *redis.Client, lines []string) (all []string) {
	p := c.TxPipeline()
	for _, line := range lines {
		var args []any
		for word := range strings.FieldsSeq(line) {
			args = append(args, word)
		}
		p.Do(t.Context(), args...)
	}
	commands, err := p.Exec(t.Context())
	if redis.HasErrorPrefix(err, "EXECABORT") {
		t.Fatal(err)
	}
	for _, command := range commands {
		v, err := command.(*redis.Cmd).Result()
		if list, ok := v.([]any); ok && strings.Contains(unordered, " "+command.Name()+" ") {
			slices.SortFunc(list, func(a, b any) int { return cmp.Compare(a.(string), b.(string)) })
		}
		if command.Name() == "xinfo" || command.Name() == "xpending" {
			v = withoutTimes(command.Name(), v)
		}
		all = append(all, fmt.Sprintf("%q %v", v, err))
	}
	return all
}
