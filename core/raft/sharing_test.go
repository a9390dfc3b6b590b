package raft

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestLowerLimitShrinksTheCache: its chunks shrink with it, and with no cache only entries stay
// that are yet to be applied.
func TestLowerLimitShrinksTheCache(t *testing.T) {
	const limit = 8 << 10
	r := &Raft{config: Config{CacheBytes: 2 << 20}}
	r.SetLimits(Limits{CacheBytes: limit, ApplyBytes: 1 << 20})
	for i := core.Index(1); i <= 1000; i++ {
		r.log.append([]core.Entry{{Position: core.Position{Term: 1, Index: i}, Data: make([]byte, 100)}})
		r.log.durable, r.applied = i, i-1
		r.trim()
		if r.log.bytes > 2*limit {
			t.Fatalf("%d bytes are cached at entry %d, the limit is %d", r.log.bytes, i, limit)
		}
	}
	r.SetLimits(Limits{ApplyBytes: 1 << 20})
	if len(r.log.chunks) != 1 {
		t.Errorf("%d chunks, want that of the entry to apply", len(r.log.chunks))
	}
	r.applied = r.log.durable
	r.trim()
	if r.log.bytes != 0 {
		t.Errorf("%d bytes are cached, want none", r.log.bytes)
	}
}

// TestDelayedCommitIsDueForAFollowersRead: the follower would otherwise wait for the next tick.
func TestDelayedCommitIsDueForAFollowersRead(t *testing.T) {
	for from, want := range map[core.NodeID]bool{0: false, 2: true} {
		r := new(Raft)
		r.reads.waiting.Push(read{from: from})
		r.reads.confirming = 1
		r.releaseReads(0, 1)
		if r.commitDue != want {
			t.Errorf("read from node %d: got %v, want %v", from, r.commitDue, want)
		}
	}
}
