package session

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestSlidingWindowReusesItsMemory(t *testing.T) {
	for _, window := range []uint64{1, 16, 1024, MaxWindow} {
		table, e := newTable(), &core.Entry{Position: core.Position{Index: 1}}
		s, sequence := table.open(e), uint64(0)
		if n := testing.AllocsPerRun(1, func() {
			for range 8 * window {
				sequence++
				table.touch(s, e, max(sequence, window)-window)
				table.addPending(s, len(s.replies), sequence)
				table.setResult(s, sequence, core.Result{})
				table.large.reset()
			}
		}); n > 0 {
			t.Errorf("window of %d: got %v allocations, want none", window, n)
		}
	}
}

func TestRepliesAreFoundAcrossGaps(t *testing.T) {
	table := newTable()
	s := table.open(&core.Entry{Position: core.Position{Index: 1}})
	var added []uint64
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(100) {
		sequence := uint64(n + 1)
		i, _ := s.find(sequence)
		table.addPending(s, i, sequence)
		added = append(added, sequence)
		slices.Sort(added)
		for sought := range uint64(102) {
			want, exists := slices.BinarySearch(added, sought)
			if got, found := s.find(sought); got != want || found != exists {
				t.Fatalf("%d in %v: got %d, %t", sought, added, got, found)
			}
		}
	}
}
