package space

import (
	"encoding/hex"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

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

// passes reports whether the next command passes, from a leader with this commit index.
func (n *memoryNode) passes(term core.Term, commit core.Index) bool {
	e := core.Entry{Position: core.Position{Term: term, Index: n.applied + 1}, Kind: core.EntryCommand}
	n.messages = nil
	n.Inbox(n).Deliver([]core.Message{
		{Kind: core.MsgAppend, Group: 2, Term: term, Commit: commit, Entries: []core.Entry{e}},
	})
	return len(n.messages[0].Entries) == 1
}

func TestReplicaThatWasAwayWaitsForAnOrder(t *testing.T) {
	for _, c := range []struct {
		name   string
		isIdle bool // it gets heartbeats for 5 s; otherwise nothing
		term   core.Term
		commit core.Index
		passes bool
	}{
		{"an idle machine", true, 1, 10, true},
		{"a slow follower", true, 1, 20, true},
		{"an election", false, 2, 10, true},
		{"a cut", false, 1, 20, false},
		{"commands that have waited in the network", false, 1, 10, false},
		{"a cut and an election", false, 2, 20, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newMemoryNode(t, &resident{size: mib}, 0)
			n.level, n.leader, n.applied = core.LevelMajorityRoom, 2, 10
			n.pass(1)
			for i := range 25 {
				if c.isIdle || i == 0 {
					n.Inbox(n).Deliver([]core.Message{{Kind: core.MsgAppend, Group: 2, Term: 1, Commit: 10}})
				}
				<-time.After(Period) // in virtual time
			}
			got := n.passes(c.term, c.commit)
			n.tell(2, memoryRoom{}, nil, order{group: 2, applied: 20, peak: mib, memory: mib})
			n.pass(1)
			if got != c.passes || !n.passes(c.term, c.commit) || n.stalls.lack(2) != "" {
				t.Errorf("%s: got %t, and the gate %+v after an order", c.name, got, n.stalls.gates[2])
			}
		})
	}
}

// onlyDefault is a memoryNode whose machine is the default one.
type onlyDefault struct{ *memoryNode }

func (n onlyDefault) DiskUses() []engine.DiskUse {
	uses := n.memoryNode.DiskUses()
	uses[0].Group = core.DefaultGroup
	return uses
}

func TestNewReplicaWaitsForAnOrder(t *testing.T) {
	for commit, want := range map[core.Index]bool{0: true, 20: false} {
		n := newMemoryNode(t, &resident{size: mib}, 0)
		n.level, n.leader, n.node = core.LevelMajorityRoom, 2, onlyDefault{n}
		n.pass(1)
		if got := n.passes(1, commit); got != want {
			t.Errorf("with the commit index %d: got %t", commit, got)
		}
	}
}

func TestStalledReplicaTakesASmallerStateOnAFullNode(t *testing.T) {
	for memory, want := range map[int64]core.Index{mib: 12, 21 * mib: 12, 23 * mib: 0} {
		n := newMemoryNode(t, &resident{size: 23 * mib}, 19*23*mib) // one of 20 machines
		n.level, n.leader, n.applied = core.LevelMajorityRoom, 2, 10
		o := order{group: 2, isReleased: true, applied: 12, peak: 50 * mib, memory: memory}
		n.tell(2, memoryRoom{}, nil, o)
		n.pass(1)
		if n.relief.Fetch != want {
			t.Errorf("for %d bytes: got %+v, want the fetch %d", memory, n.relief, want)
		}
		o.since, o.peak = 12, memory
		n.tell(2, memoryRoom{}, nil, o)
		n.pass(1)
		if g := n.stalls.gates[2]; g.takesSnapshot != (want != 0) {
			t.Errorf("for a snapshot of %d bytes: got %+v", memory, g)
		}
	}
}

func TestPeakThatAReplicaHasPassedDoesNotHoldIt(t *testing.T) {
	n := newMemoryNode(t, &resident{size: mib}, 0)
	n.level, n.leader, n.applied = core.LevelMajorityRoom, 2, 12
	n.tell(2, memoryRoom{}, nil,
		order{group: 2, isReleased: true, applied: 12, peak: memoryLimit, memory: mib})
	n.pass(1)
	if g := n.stalls.gates[2]; g.isHeld || g.lack != "" {
		t.Errorf("got %+v, although it has missed nothing", g)
	}
}

// peaking is a resident whose entries have needed more than they have left.
type peaking struct {
	resident
	peak int64
}

func (m *peaking) TakePeak() (n int64) {
	n, m.peak = m.peak, 0
	return n
}

func TestOrderCoversAllThatFollowsItsSnapshot(t *testing.T) {
	m := &peaking{resident: resident{size: 300 * mib}}
	n := newMemoryNode(t, m, 0)
	n.level = core.LevelMajorityRoom
	want := func(when string, applied, snapshot, since core.Index, peak int64) {
		t.Helper()
		n.applied, n.snapshot = applied, snapshot
		n.pass(3)
		n.messages = nil
		n.hears(3, using(90))
		at := slices.IndexFunc(n.messages, func(m core.Message) bool { return m.To == 3 })
		if _, o := decodeStalls(n.messages[at].Data); o[0].since != since || o[0].peak != peak {
			t.Errorf("%s: got %+v, want %d bytes since %d", when, o, peak, since)
		}
	}
	want("at first", 10, 0, 0, 300*mib)
	m.size = 200 * mib
	want("after some deletions", 20, 0, 0, 300*mib)
	want("when a snapshot begins", 25, 0, 0, 300*mib)
	m.size = mib
	want("after more deletions", 30, 0, 0, 300*mib)
	want("when it ends", 40, 25, 25, 200*mib)
	want("after the next one", 40, 40, 40, mib)
	m.peak = 250 * mib
	want("after a call that has left nothing", 41, 40, 40, 250*mib)
	want("after a snapshot of that", 41, 41, 41, mib)
}

func TestFollowerDoesNotMissAnotherFollower(t *testing.T) {
	n := newMemoryNode(t, &resident{size: mib, effect: grows}, using(70).used)
	n.level, n.leader, n.silent = core.LevelMajorityRoom, 2, 3
	n.pass(1)
	s := core.GroupStatus{Group: 2}
	n.AddStatus(&s)
	if s.FullNode != 0 {
		t.Errorf("got the full node %d, although two have room", s.FullNode)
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

func TestLongReplayIsNoLackOfMemory(t *testing.T) {
	n := newMemoryNode(t, &resident{size: 10 * mib, perEntry: mib}, 0)
	n.level, n.leader, n.unapplied = core.LevelMajorityRoom, 2, 1000
	for range 3 {
		n.applied++
		n.tell(2, memoryRoom{}, nil,
			order{group: 2, isReleased: true, applied: 2000, peak: 20 * mib, memory: 20 * mib})
		n.pass(1)
	}
	s := core.GroupStatus{Group: 2}
	n.AddStatus(&s)
	if own := n.memory.view.Load().own; !own.isSpent(0) || !n.stalls.hasGate(2) || s.Stalled != "" {
		t.Errorf("got %+v and %q, want a gate by the forecast, and no lack", own, s.Stalled)
	}
}

func TestLongHeartbeatIsNoAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newMemoryNode(t, &resident{size: mib}, 0)
		n.level, n.leader, n.applied, n.stalls.heartbeat = core.LevelMajorityRoom, 2, 10, 3*time.Second
		n.pass(1)
		for range 4 {
			<-time.After(3 * time.Second) // in virtual time
			n.Inbox(n).Deliver([]core.Message{{Kind: core.MsgAppend, Group: 2, Term: 1, Commit: 10}})
		}
		if !n.passes(1, 10) {
			t.Error("a command after a pause is held")
		}
	})
}

func TestSmallPeakMakesNobodyFetchASnapshot(t *testing.T) {
	m := &resident{size: 100 * mib}
	n := newMemoryNode(t, m, 0)
	n.level, n.applied = core.LevelMajorityRoom, 10
	n.pass(3)
	m.size, n.applied = mib, 20
	n.pass(3)
	n.applied, n.snapshot = 30, 30
	for _, c := range []struct {
		isHeld bool
		since  core.Index
	}{{false, 0}, {true, 30}} {
		n.tell(3, memoryRoom{}, []claim{{2, c.isHeld}})
		n.pass(3)
		if p := n.memory.view.Load().groups[2].peaks; p.since != c.since {
			t.Errorf("held %t: got %+v, want peaks since %d", c.isHeld, p, c.since)
		}
	}
}
