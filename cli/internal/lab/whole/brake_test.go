package whole

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// crampedRows is the number of rows with which withCramped fills a machine.
const crampedRows = 100

// withCramped runs a test for the default machine and for a named one, each on three nodes with
// plenty of memory. cramp leaves nodes hardly more than they use.
func withCramped(t *testing.T, test func(t *testing.T, h hoard, cramp func(...core.NodeID))) {
	for _, name := range []string{core.DefaultMachine, "big"} {
		withHoard(t, 3, core.StalledMemory, name, nil, func(t *testing.T, h hoard) {
			for i := range crampedRows {
				h.Check(h.call(1, "make", i, hoardBytes))
			}
			h.Pass(3 * time.Second)
			test(t, h, func(ids ...core.NodeID) {
				for _, id := range ids {
					host := h.Host(id)
					host.MemoryLimit.Store(host.Status().Memory.UsedBytes * 105 / 100)
				}
			})
		})
	}
}

// toss deletes the rows from lo up to hi through a node, and repeats what is refused.
func (h hoard) toss(id core.NodeID, lo, hi int) {
	h.t.Helper()
	for i, end := lo, time.Now().Add(time.Minute); i < hi; {
		switch err := h.call(id, "toss", i); {
		case err == nil:
			i++
		case time.Now().After(end):
			h.t.Fatalf("row %d of %s is not deleted: %v", i, h.name, err)
		default:
			h.Pass(200 * time.Millisecond)
		}
	}
}

func TestBrakedNodeKeepsTheMajorityAndPassesReadsOn(t *testing.T) {
	withCramped(t, func(t *testing.T, h hoard, cramp func(...core.NodeID)) {
		cramp(3)
		h.Pass(3 * time.Second)
		h.Host(2).Stop()
		h.Pass(5 * time.Second)
		before := h.replica(3).AppliedIndex
		h.toss(3, 0, 1)
		h.Pass(time.Second)
		if own := h.replica(3); own.AppliedIndex != before || own.Stalled != core.StalledMemory {
			t.Fatalf("got %+v, want a replica that has stalled at entry %d", own, before)
		}
		if has, err := h.QueryOn(3, h.name, "has", 0); err != nil || has != false {
			t.Errorf("a read at node 3: got %v, %v, want false", has, err)
		}
		if h.name == core.DefaultMachine && !h.hasFinding("stalled", 3) { // report checks no other
			t.Errorf("got %v, want the finding stalled", h.report().Findings)
		}
		if said := h.report().Headline; strings.Contains(said, "commit") {
			t.Errorf("got %q, although deletions are committed", said)
		}

		h.toss(1, 1, crampedRows)
		h.Pass(10 * time.Second)
		if own, ahead := h.replica(3), h.replica(1); own.Stalled != "" || own.Digest != ahead.Digest {
			t.Fatalf("got %+v, want the state of %+v", own, ahead)
		}
		h.Check(h.call(3, "make", "new", hoardBytes))
	})
}

// No node can lead before it has replayed its log, and none has the memory for that.
func TestNodesThatAllStartWithTooLittleMemoryTakeDeletions(t *testing.T) {
	withCramped(t, func(t *testing.T, h hoard, cramp func(...core.NodeID)) {
		cramp(1, 2, 3)
		for _, step := range []func(*Host){(*Host).Stop, (*Host).Start} {
			for id := core.NodeID(1); id <= 3; id++ {
				step(h.Host(id))
			}
		}
		h.toss(1, 0, crampedRows)
		h.Pass(10 * time.Second)
		h.wantCaughtUp(3)
	})
}

func TestDropFreesTheMemoryOfABrakedReplica(t *testing.T) {
	withCramped(t, func(t *testing.T, h hoard, cramp func(...core.NodeID)) {
		if h.name == core.DefaultMachine {
			return
		}
		for i := range crampedRows / 6 { // too much for a small default machine
			h.Check(hoard{h.hosting, core.DefaultMachine}.call(1, "make", i, hoardBytes))
		}
		h.Pass(3 * time.Second)
		cramp(3)
		h.Host(2).Stop()
		h.Pass(5 * time.Second)
		h.toss(1, 0, 1)
		h.Check(h.Ask(1, directory.Request{Verb: directory.Drop, Name: h.name}, nil))
		h.Pass(10 * time.Second)
		h.wantWithinMemory(50)
	})
}

// Node 3 has the longest log, and would need twice its memory to end the replay of its start.
func TestNodeThatIsBrakedInItsReplayHandsOverWithoutEndingIt(t *testing.T) {
	withCramped(t, func(t *testing.T, h hoard, _ func(...core.NodeID)) {
		small := h.Host(3)
		small.Stop()
		small.MemoryLimit.Store(crampedRows * hoardBytes / 2)
		small.Start()
		h.Pass(5 * time.Second)
		h.Host(2).Stop()
		h.Pass(5 * time.Second)
		h.toss(1, 0, 2)
		h.Host(1).Kill()
		h.Host(2).Start()
		h.Pass(10 * time.Second)
		h.toss(2, 2, 3)
		if has, err := h.QueryOn(2, h.name, "has", 1); err != nil || has != false {
			t.Errorf("got %v, %v, want the deletion that only node 3 had", has, err)
		}
		h.wantWithinMemory(100)
	})
}
