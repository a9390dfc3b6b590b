package space

import (
	"encoding/hex"
	"math"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// using returns the memory of a node that uses so many percent of it.
func using(percent int64) memoryRoom {
	return memoryRoom{memoryLimit, memoryLimit * percent / 100, memoryLimit * percent / 100, 1}
}

// tell delivers the report of a node that has plenty of disk.
func (n *fakeNode) tell(from core.NodeID, r memoryRoom, claims []claim, orders ...order) {
	disk := room{node: from, free: maxReported}
	n.Inbox(n).Deliver([]core.Message{addStalls(r.addTo(disk.report(1)), claims, orders)})
}

// released returns the nodes that were sent a release since the last call.
func (n *fakeNode) released() (ids []core.NodeID) {
	for _, m := range n.messages {
		if _, orders := decodeStalls(m.Data); len(orders) > 0 && orders[0].isReleased {
			ids = append(ids, m.To)
		}
	}
	n.messages = nil
	slices.Sort(ids)
	return ids
}

func TestMajorityDecidesAboutMemory(t *testing.T) {
	for _, c := range []struct {
		name     string
		percents [3]int64
		silent   core.NodeID
		isFull   bool
		released []core.NodeID
		isBarred bool
	}{
		{name: "one follower has no room", percents: [3]int64{20, 20, 70}},
		{name: "it is spent", percents: [3]int64{20, 20, 90}, released: []core.NodeID{3}},
		{name: "and the other is down", percents: [3]int64{20, 20, 90}, silent: 2, isFull: true},
		{name: "the leader has no room", percents: [3]int64{70, 20, 20}},
		{name: "it is spent", percents: [3]int64{90, 20, 20}, isBarred: true},
		{name: "two have no room", percents: [3]int64{20, 70, 70}, isFull: true},
		{name: "all are spent", percents: [3]int64{90, 90, 90}, isFull: true},
		{name: "the others nearly are", percents: [3]int64{74, 74, 76}, isFull: true},
	} {
		n := newMemoryNode(t, &resident{size: mib, effect: grows}, using(c.percents[0]).used)
		n.level, n.silent, n.messages = core.LevelMajorityRoom, c.silent, nil
		n.tell(2, using(c.percents[1]), nil)
		n.tell(3, using(c.percents[2]), nil)
		n.pass(1)
		code, released := n.code(1000), n.released()
		if (code == core.CodeMemoryFull) != c.isFull || code == engine.CodeBusy ||
			!slices.Equal(released, c.released) || n.relief.Bar != c.isBarred {
			t.Errorf("%s: got %s, the releases %v, and %+v", c.name, code, released, n.relief)
		}
	}
}

func TestMajorityDecidesAboutDisks(t *testing.T) {
	for _, c := range []struct {
		name     string
		free     [3]int64 // in MiB; growth needs 28, and a snapshot 24
		joining  core.NodeID
		isFull   bool
		released []core.NodeID
		isBarred bool
	}{
		{name: "one follower has no room", free: [3]int64{40, 40, 27}},
		{name: "it is spent", free: [3]int64{40, 40, 23}, released: []core.NodeID{3}},
		{name: "it is joining", free: [3]int64{40, 40, 27}, joining: 3},
		{name: "the leader has no room", free: [3]int64{27, 40, 40}},
		{name: "it is spent", free: [3]int64{23, 40, 40}, isBarred: true},
		{name: "two have no room", free: [3]int64{40, 27, 27}, isFull: true},
		{name: "the others nearly are spent", free: [3]int64{25, 25, 23}, isFull: true},
	} {
		n := newFakeNode(t)
		n.level, n.bytes, n.joining, n.messages = core.LevelMajorityRoom, 20*mib, c.joining, nil
		n.next(c.free[0]*mib, c.free[1]*mib, c.free[2]*mib)
		f, released := n.admit(1000), n.released()
		if (f != nil) != c.isFull || !slices.Equal(released, c.released) || n.relief.Bar != c.isBarred {
			t.Errorf("%s: got %v, the releases %v, and %+v", c.name, f, released, n.relief)
		}
	}
}

func TestOnlyADiskThatKeepsUpSlowsBursts(t *testing.T) {
	for free, want := range map[int64]int{0: 20, 16 * mib: 7} {
		n := newFakeNode(t)
		n.level = core.LevelMajorityRoom
		n.next(60*mib, 60*mib, free)
		admitted := 0
		for admitted < 20 && n.admit(mib) == nil {
			admitted++
		}
		if admitted != want {
			t.Errorf("with %d bytes free on node 3: got %d MiB, want %d", free, admitted, want)
		}
	}
}

func TestJointMembershipNeedsBothMajoritiesAndNoLearner(t *testing.T) {
	p := panel{members: []core.Member{
		{ID: 1, Role: core.Voter | core.Outgoing}, {ID: 2, Role: core.Outgoing},
		{ID: 3, Role: core.Outgoing}, {ID: 4, Role: core.Voter}, {ID: 5, Role: core.Voter},
		{ID: 6, Role: core.Learner},
	}}
	for want, cases := range map[bool][][]core.NodeID{
		true: {{1, 2, 4}, {2, 3, 4, 5}}, false: {{1, 2, 3, 6}, {1, 4, 5, 6}, {2, 4, 5, 6}},
	} {
		for _, ids := range cases {
			if p.hasMajority(func(id core.NodeID) bool { return slices.Contains(ids, id) }) != want {
				t.Errorf("%v: got %t", ids, !want)
			}
		}
	}
}

func TestBurstsDoNotOverrunAnOutvotedMember(t *testing.T) {
	n := newMemoryNode(t, &resident{size: mib, effect: grows}, 0)
	n.level = core.LevelMajorityRoom
	n.hears(3, using(70))
	const room = memoryLimit * 15 / 100
	b := n.memory.view.Load().burstBound(&Command{Group: 2, Machine: of(nil)})
	if b.Bytes != mib+room {
		t.Errorf("got the bound %+v, want room for %d bytes", b, room)
	}
	if got := n.burst(mib); got != 71 || n.code(mib) != engine.CodeBusy {
		t.Errorf("got %d MiB, want 4/5 of the 90 MiB of room, and then busy", got)
	}
	n.hears(3, using(80))
	if got := n.burst(mib); got < 200 {
		t.Errorf("got %d MiB beside a member that is released", got)
	}
}

func TestGateTakesOnlyWhatFits(t *testing.T) {
	n := newMemoryNode(t, &resident{size: 400 * mib}, 100*mib)
	n.level, n.leader, n.applied = core.LevelMajorityRoom, 2, 10
	want := func(when string, o order, taken int, fetch core.Index, lack string) {
		t.Helper()
		o.group, o.applied = 2, max(o.applied, 12)
		n.pass(minPauseRounds)
		n.tell(2, memoryRoom{}, nil, o)
		n.stalls.gates[2].fetchAt = 0
		n.pass(1)
		m := core.Message{Kind: core.MsgAppend, Group: 2, Term: 1}
		for i := range core.Index(3) {
			m.Entries = append(m.Entries, core.Entry{
				Position: core.Position{Term: 1, Index: n.applied + 1 + i}, Kind: core.EntryCommand,
			})
		}
		n.messages = nil
		n.Inbox(n).Deliver([]core.Message{m})
		s := core.GroupStatus{Group: 2}
		n.AddStatus(&s)
		if got := len(n.messages[0].Entries); got != taken || n.relief.Fetch != fetch ||
			s.Stalled != lack {
			t.Errorf("%s: got %d entries, %+v, and %q", when, got, n.relief, s.Stalled)
		}
	}
	const large, small = 400 * mib, 10 * mib
	want("too large", order{isReleased: true, peak: large, memory: large}, 0, 0, core.StalledMemory)
	want("after deletions", order{isReleased: true, peak: large, memory: small}, 0, 12,
		core.StalledMemory)
	n.machine, n.other = &resident{size: small}, 0
	want("entries of unknown effect", order{isReleased: true, since: 12, peak: small, memory: small},
		0, 11, "")
	want("entries that the leader has run", order{isReleased: true, peak: small, memory: small}, 2, 0,
		"")
	want("it counts again", order{peak: small, memory: small}, 3, 0, "")
	n.applied = 12
	n.pass(1)
	if n.stalls.isActive() || n.relief.Bar {
		t.Errorf("got a gate, or %+v, after the replica has caught up", n.relief)
	}
}

const goldenStalls = "02000000" + "02" + "0900000000000000" + "03" + "0100000000000000" +
	"0200000000000000" + "0300000000000000" + "0400000000000000" + "0500000000000000" +
	"0600000000000000" + "0700000000000000"

func TestReportOfStallsExtendsThatOfMemory(t *testing.T) {
	disk, memory := room{7, 1, 2, 3, 4, true, true, false}, memoryRoom{5, 6, 7, 8}
	claims, orders := []claim{{9, true}}, []order{{1, true, 2, 3, 4, 5, 6, 7}}
	m := addStalls(memory.addTo(disk.report(8)), claims, orders)
	gotDisk, _ := decodeReport(&m)
	gotClaims, gotOrders := decodeStalls(m.Data)
	if hex.EncodeToString(m.Data) != "03"+goldenReport[2:]+goldenMemory+goldenStalls ||
		gotDisk != disk || decodeMemory(m.Data) != memory || !slices.Equal(gotClaims, claims) ||
		!slices.Equal(gotOrders, orders) {
		t.Errorf("got %x", m.Data)
	}
}

func FuzzReportOfStalls(f *testing.F) {
	f.Add(slices.Repeat([]byte{255}, memoryReportBytes+4+orderBytes+claimBytes))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, orders := decodeStalls(data)
		for _, o := range orders {
			if min(o.peak, o.memory, o.snapshot, o.size) < 0 || o.size > math.MaxInt64/8 {
				t.Errorf("got %+v", o)
			}
		}
	})
}

// TestSnapshotsOnATightDiskFollowTheWrites counts those of an hour with 100 bytes a second.
func TestSnapshotsOnATightDiskFollowTheWrites(t *testing.T) {
	const hour = 5 * 3600 // rounds
	for _, c := range []struct {
		name        string
		free        int64
		machine     core.StateMachine
		hasFailed   bool
		least, most int
	}{
		{"the room is low", 30 * mib, &sized{bytes: 20 * mib}, false, 0, 0},
		{"growth is refused", 27 * mib, &sized{bytes: 20 * mib}, false, 1, 11},
		{"the size is unknown", 27 * mib, nil, false, 60, 80},
		{"no snapshot fits", 10 * mib, &sized{bytes: 20 * mib}, true, 60, 80},
	} {
		n := newFakeNode(t)
		n.config.Machine = func(core.GroupID) *session.Contract { return of(c.machine) }
		n.bytes, n.hasFailed = 20*mib, c.hasFailed
		n.next(c.free)
		taken := 0
		for range hour {
			n.log, n.messages = n.log+20, nil
			n.next(c.free)
			if n.relief.Snapshot {
				taken, n.log = taken+1, 0
			}
		}
		if taken < c.least || taken > c.most {
			t.Errorf("%s: got %d snapshots, want %d to %d", c.name, taken, c.least, c.most)
		}
	}
}

func TestDeletionsOnATightDiskAreSoonFollowedByASnapshot(t *testing.T) {
	n, m := newFakeNode(t), &sized{bytes: 20 * mib}
	n.config.Machine = func(core.GroupID) *session.Contract { return of(m) }
	n.bytes, n.log = 20*mib, 100
	for range 100 * minPauseRounds {
		n.next(27 * mib)
	}
	m.bytes -= mib
	for range restRounds(n.bytes) + 1 {
		n.next(27 * mib)
		if n.relief.Snapshot {
			return
		}
	}
	t.Error("no snapshot frees a twentieth of the machine")
}
