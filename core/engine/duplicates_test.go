package engine

import (
	"math/rand"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestWindowAgainstTwin compares the window with a set of all received tokens.
func TestWindowAgainstTwin(t *testing.T) {
	rng := rand.New(rand.NewSource(1))
	var w window
	came, newest := map[uint64]bool{}, uint64(0)
	for step, base := 0, uint64(1<<32); step < 200_000; step++ {
		switch rng.Intn(2000) {
		case 0:
			base += 1 << 32 // another run
		case 1:
			base += uint64(rng.Intn(3 * windowTokens))
		}
		base += uint64(rng.Intn(3))
		token := base - uint64(rng.Intn(50))
		if rng.Intn(100) == 0 {
			token = base - uint64(rng.Intn(2*windowTokens))
		}
		newest = max(newest, token)
		want := !came[token] && newest-token < windowTokens
		if got := w.add(token); got != want {
			t.Fatalf("step %d: token %d, newest %d: got %v, want %v", step, token, newest, got, want)
		}
		came[token] = true
	}
}

// TestEarlierRunsRequestsArePassedOver: requests of a term that an earlier run of this node may
// have led are ignored, because that run may have applied them.
func TestEarlierRunsRequestsArePassedOver(t *testing.T) {
	r := duplicates{startTerm: 7, senders: map[core.NodeID]*sender{}}
	for _, c := range []struct {
		from  core.NodeID
		term  core.Term
		token uint64
		want  bool
	}{
		{2, 7, 10, false}, {2, 8, 10, true}, {2, 8, 10, false}, {3, 8, 10, true}, {2, 9, 10, false},
		{2, 9, 9, true},
	} {
		m := core.Message{From: c.from, Term: c.term, Token: c.token}
		if got := r.isNew(&m); got != c.want {
			t.Errorf("from %d in term %d token %d: got %v, want %v", c.from, c.term, c.token, got, c.want)
		}
	}
}

// TestRunsMayComeInAnyOrder: a token is new once at most, and always if it is the newest of its
// run.
func TestRunsMayComeInAnyOrder(t *testing.T) {
	rng := rand.New(rand.NewSource(1))
	r := duplicates{senders: map[core.NodeID]*sender{}}
	came, newest := map[uint64]bool{}, map[uint64]uint64{}
	for run, step := uint64(9), 0; step < 50_000; step++ {
		if rng.Intn(10) == 0 {
			run = uint64(1 + rng.Intn(20))
		}
		count := uint64(max(int(newest[run])+3-rng.Intn(8), 1))
		m := core.Message{From: 2, Term: 1, Token: run<<32 | count}
		got := r.isNew(&m)
		if got && came[m.Token] || !got && count > newest[run] {
			t.Fatalf("step %d: token %d of run %d, newest %d: got %v", step, count, run, newest[run], got)
		}
		came[m.Token], newest[run] = came[m.Token] || got, max(newest[run], count)
	}
}
