//go:build redis

package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	schedules = flag.Int("schedules", 100, "the number of random schedules with blocked clients")
	firstSeed = flag.Uint64("seed", 1, "of the first schedule")
	nodePath  = flag.String("node", "", "the raft-node for the schedules; default: build one")
)

const (
	scheduleSteps = 40
	blockingSlots = 6 // clients that may block
)

// scheduleWords has what a capital letter stands for in the forms of schedules.
var scheduleWords = map[string]string{
	"L": "l1 l1 l2 l3", "Z": "z1 z1 z2", "A": "x1 x1 x2", "K": "l1 l2 l3 z1 z2 x1 x2 t1",
	"V": "a b c d e", "P": "1 2 3", "C": "g1 g1 g2", "U": "ann bo", "I": "0 $ 5 99", "D": "0 0 1",
}

// A move is what a step of a schedule does.
type move string

// The moves. The first three are those of a client that may block, and the others of the writer.
const (
	block    move = "block"    // sends its lines, unless it is blocked
	hangUp   move = "hang up"  // and connects again
	unblock  move = "unblock"  // by CLIENT UNBLOCK
	pipeline move = "pipeline" // sends its lines at once
	multi    move = "multi"
	script   move = "script"
	restore  move = "restore" // the first of its lines, a key, gets the dump of the second
	expire   move = "expire"  // its line, a key, expires
)

// step is a step of a schedule.
type step struct {
	move   move
	client int
	lines  []string
}

func (s step) String() string {
	if s.move == block || s.move == hangUp || s.move == unblock {
		return fmt.Sprintf("client %d: %s %s", s.client, s.move, strings.Join(s.lines, "; "))
	}
	return fmt.Sprintf("%s: %s", s.move, strings.Join(s.lines, "; "))
}

// TestSchedulesOfBlockedClientsAreEqual runs random schedules on Redis and on three nodes, among
// which the clients are spread. It compares all replies, the step in which each client is served,
// and the keys at the end.
func TestSchedulesOfBlockedClientsAreEqual(t *testing.T) {
	s := servers{program: *nodePath}
	defer s.stop()
	if err := s.start(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	var nodes []string
	for _, n := range s.Members() {
		nodes = append(nodes, n.API)
	}
	equal, served := 0, 0
	for seed := *firstSeed; seed < *firstSeed+uint64(*schedules); seed++ {
		steps := newSchedule(t, seed)
		want := play(t, []string{s.redisAddress}, steps, nil)
		got := play(t, nodes, steps, want)
		for _, o := range want {
			served += o.served
		}
		last := len(got) - 1
		if got[last].String() == want[last].String() {
			equal++
			continue
		}
		var before strings.Builder
		for i := range min(last+1, len(steps)) {
			fmt.Fprintf(&before, "%v -> %v\n", steps[i], want[i])
		}
		t.Errorf("-seed %d:\n%sgot  %v\nwant %v", seed, &before, got[last], want[last])
	}
	t.Logf("%d of %d schedules are equal; Redis has served %d blocked clients",
		equal, *schedules, served)
	if served < *schedules {
		t.Error("too few clients have blocked")
	}
}

// newSchedule returns the steps of a seed. After SWAPDB, Redis serves keys in a random order, so
// schedules with that command have no client whose reply depends on it.
func newSchedule(t *testing.T, seed uint64) []step {
	waits := newGenerator(t, scheduleWords, "blocking", "blocking_several")
	writes := newGenerator(t, scheduleWords, "waking")
	writes.forms = append(writes.forms, "flushdb", "flushall")
	if seed%4 == 0 {
		waits = newGenerator(t, scheduleWords, "blocking")
		writes.forms = append(writes.forms, slices.Repeat([]string{"swapdb 0 1"}, 6)...)
	}
	r := rand.New(rand.NewPCG(seed, 0))
	waits.Rand, writes.Rand = r, r
	key := func() string { return strings.Fields(scheduleWords["K"])[r.IntN(8)] }
	steps := []step{{move: pipeline, lines: []string{
		"flushall", "xgroup create x1 g1 $ mkstream", "xgroup create x2 g1 $ mkstream",
	}}}
	for id := 0; len(steps) < scheduleSteps; {
		s := step{client: r.IntN(blockingSlots)}
		switch n := r.IntN(40); {
		case n < 17:
			s.move = block
			s.lines = append([]string{fmt.Sprint("select ", r.IntN(6)/5)}, waits.lines(1)...)
		case n < 19:
			s.move = []move{hangUp, unblock}[n%2]
		case n < 21:
			s.move, s.lines = []move{restore, expire}[n%2], []string{key(), key()}
		default:
			s.move = []move{pipeline, pipeline, multi, script}[n%4]
			s.lines = clearDestinations(writes.lines(1 + r.IntN(5)))
		}
		for i, line := range s.lines { // # is a new id of an entry, and @ the newest
			id += strings.Count(line, "#")
			s.lines[i] = strings.NewReplacer("#", fmt.Sprint(id), "@", fmt.Sprint(id)).Replace(line)
		}
		steps = append(steps, s)
	}
	for i := range blockingSlots {
		steps = append(steps, step{move: unblock, client: i})
	}
	return append(steps, step{move: pipeline, lines: readAllKeys()})
}

// destination matches the key that a command stores a list or a sorted set in.
var destination = regexp.MustCompile(`(?:^z\w+| )store (\w+)`)

// clearDestinations deletes such keys first. If one has another type, Redis overlooks the clients
// that wait for it.
func clearDestinations(lines []string) (all []string) {
	for _, line := range lines {
		if found := destination.FindStringSubmatch(line); found != nil {
			all = append(all, "del "+found[1])
		}
		all = append(all, line)
	}
	return all
}

// readAllKeys returns commands that read the keys of schedules, whatever their types.
func readAllKeys() (lines []string) {
	for db := range 2 {
		lines = append(lines, fmt.Sprint("select ", db))
		for key := range strings.FieldsSeq(scheduleWords["K"]) {
			for _, form := range []string{
				"lrange K 0 -1", "zrange K 0 -1 withscores", "xrange K - +", "xinfo groups K",
				"xpending K g1", "xpending K g2", "persist K",
			} {
				lines = append(lines, strings.Replace(form, "K", key, 1))
			}
		}
	}
	return lines
}
