package raft_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// The engine's defaults, in ticks of 10 ms.
const (
	slowWait   = 10
	slowPeriod = 1000
	yieldTicks = 60_000
)

// spindles is three replicas whose writes take time. As in a node, what arrives during a write
// forms the next one. The leader gets a command in every tick.
type spindles struct {
	nodes     [3]*raft.Raft
	disks     [3]spindle
	out       raft.Output
	handovers int
}

type spindle struct {
	takes, left      int // ticks
	writing, waiting diskBatch
}

type diskBatch struct {
	seq   uint64
	after []core.Message
}

// newSpindles elects node 1, which has the best priority.
func newSpindles(t *testing.T) *spindles { return newSpindlesIn(t, 0) }

// newSpindlesIn is newSpindles with a Config.Epoch, as in a group of the directory.
func newSpindlesIn(t *testing.T, epoch uint64) *spindles {
	w := &spindles{}
	for i := range w.nodes {
		st := core.State{}
		for id := range core.NodeID(3) {
			st.Snapshot.Membership.Members = append(st.Snapshot.Membership.Members,
				core.Member{ID: id + 1, Role: core.Voter})
		}
		c := raft.Config{ID: core.NodeID(i + 1), Group: 1, ElectionTicks: 50, HeartbeatTicks: 10,
			SlowWaitTicks: slowWait, Priority: min(i, 1) * raft.MaxPriority, CacheBytes: 1 << 30}
		if epoch != 0 {
			c.Epoch, c.Priority = epoch, 0
		}
		var err error
		if w.nodes[i], err = raft.New(c, st, nullDisk{}); err != nil {
			t.Fatal(err)
		}
	}
	w.run(200)
	w.placeOnFirst(50)
	w.want(t, 1, 0)
	return w
}

// placeOnFirst is run, while each other leader transfers to node 1 as the directory of version 0.7
// does with its wanted leader.
func (w *spindles) placeOnFirst(ticks int) {
	for range ticks / 50 {
		for _, r := range w.nodes[1:] {
			_ = r.Transfer(1) // only a leader accepts it
		}
		w.run(50)
	}
}

func (w *spindles) run(ticks int) {
	for range ticks {
		for i, r := range w.nodes {
			r.Tick()
			w.disks[i].left--
			_ = r.Propose([]core.Entry{{Kind: core.EntryCommand}}) // only a leader accepts it
		}
		for w.step(0) || w.step(1) || w.step(2) {
		}
	}
}

// step lets a replica and its disk work, and reports whether they had anything to do.
func (w *spindles) step(i int) bool {
	r, d := w.nodes[i], &w.disks[i]
	switch {
	case d.writing.seq != 0 && d.left <= 0:
		r.Wrote(d.writing.seq)
		w.deliver(d.writing.after)
		d.writing = diskBatch{}
	case r.Take(&w.out):
		if w.out.HasWrite || len(w.out.AfterWrite) > 0 {
			d.waiting = diskBatch{w.out.Seq, append(d.waiting.after, w.out.AfterWrite...)}
		}
		if n := len(w.out.Apply); n > 0 {
			r.Applied(w.out.Apply[n-1].Index)
		}
		if w.out.YieldsTo != 0 {
			w.handovers++
		}
		w.deliver(w.out.Send)
	case d.writing.seq == 0 && d.waiting.seq != 0:
		d.writing, d.waiting, d.left = d.waiting, diskBatch{}, d.takes
	default:
		return false
	}
	return true
}

func (w *spindles) deliver(messages []core.Message) {
	for _, m := range messages {
		w.nodes[m.To-1].Step(m)
	}
}

func (w *spindles) want(t *testing.T, leader core.NodeID, handovers int) {
	t.Helper()
	if got := w.nodes[0].Leader(); got != leader || w.handovers != handovers {
		t.Fatalf("node %d leads after %d handovers, want node %d after %d", got, w.handovers, leader,
			handovers)
	}
}

func TestSlowLeaderStaysAwayForYieldTicks(t *testing.T) {
	w := newSpindles(t)
	w.disks[0].takes = 30
	w.run(slowPeriod)
	w.want(t, 1, 0)
	w.run(200)
	w.want(t, 2, 1)
	w.disks[0].takes = 0
	w.run(yieldTicks - 300)
	w.want(t, 2, 1)
	if term := w.nodes[0].Term(); term != 2 {
		t.Errorf("got term %d, want 2", term)
	}
	w.run(400)
	w.want(t, 1, 1)
}

func TestSlowLeaderThatIsPlacedAgainStaysForYieldTicks(t *testing.T) {
	w := newSpindlesIn(t, 1)
	w.disks[0].takes = 12
	w.placeOnFirst(yieldTicks)
	w.want(t, 1, 1)
	w.placeOnFirst(5 * slowPeriod)
	w.want(t, 1, 2)
}

// TestEquallySlowDisksKeepTheLeader starts the followers' writes at each offset from the leader's.
func TestEquallySlowDisksKeepTheLeader(t *testing.T) {
	for offset := range 30 {
		w := newSpindles(t)
		w.disks[0].takes = 30
		w.run(offset)
		w.disks[1].takes, w.disks[2].takes = 30, 30
		w.run(2 * slowPeriod)
		w.want(t, 1, 0)
	}
}

func TestBriefSlownessKeepsTheLeader(t *testing.T) {
	w := newSpindles(t)
	w.disks[0].takes = 30
	w.run(slowPeriod / 2)
	w.disks[0].takes = 0
	w.run(2 * slowPeriod)
	w.want(t, 1, 0)
}

func TestShortWaitsKeepTheLeader(t *testing.T) {
	w := newSpindles(t)
	w.disks[0].takes = slowWait / 2
	w.run(2 * slowPeriod)
	w.want(t, 1, 0)
}

// TestLeadershipDoesNotReturnToASlowDisk makes each leader slow in turn. The last one stays.
func TestLeadershipDoesNotReturnToASlowDisk(t *testing.T) {
	w := newSpindles(t)
	for i, next := range []core.NodeID{2, 3, 3} {
		w.disks[i].takes = 30
		w.run(slowPeriod + 200)
		w.want(t, next, int(next)-1)
		w.disks[i].takes = 0
		w.run(100)
	}
}

func TestTransferPassesOverASlowDisk(t *testing.T) {
	w := newSpindles(t)
	w.disks[0].takes = 30
	w.run(slowPeriod + 200)
	w.disks[0].takes = 0
	w.run(100)
	if err := w.nodes[1].Transfer(0); err != nil || w.nodes[1].Status().Transfer != 3 {
		t.Errorf("got a transfer to node %d, %v; want node 3", w.nodes[1].Status().Transfer, err)
	}
}

func TestReluctantReplicaLeadsOnlyIfNoOtherCan(t *testing.T) {
	w := newSpindles(t)
	w.nodes[0].SetReluctant(true)
	w.run(200)
	w.want(t, 2, 0)
	w.nodes[1].Bar(true, false)
	w.run(200)
	w.want(t, 3, 0)
	w.nodes[2].Bar(true, false)
	w.run(300)
	w.want(t, 1, 0)

	for _, r := range w.nodes[1:] {
		r.SetReluctant(true)
		r.Bar(false, false)
	}
	term := w.nodes[0].Term()
	w.run(1000)
	if got := w.nodes[0].Term(); got != term {
		t.Errorf("among reluctant voters, the term has risen from %d to %d", term, got)
	}
}
