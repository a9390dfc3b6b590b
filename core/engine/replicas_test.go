package engine

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// placedConfig is that of a node that can have groups of the directory.
var placedConfig = Config{Raft: raft.Config{FeatureLevel: core.FeatureLevel3}}

// openReplica adds a group of the directory, whose members have no addresses of their own.
func (d *desk) openReplica(id core.GroupID, disk core.DiskID, ids ...core.NodeID) {
	d.t.Helper()
	m := members(ids...)
	for i := range m.Members {
		m.Members[i].Addr = ""
	}
	err := d.store.Write([]core.Update{{Group: id, Install: &core.SnapshotMeta{Membership: m}}})
	state, stateErr := d.store.State(id)
	if err = errors.Join(err, stateErr); err == nil {
		err = d.engine.OpenReplica(id, Replica{Disk: disk}, state, groupLog{d.store, id})
	}
	if err != nil {
		d.t.Fatal(err)
	}
}

// closeReplica closes a group, answers its callers, and removes its log.
func (d *desk) closeReplica(id core.GroupID) {
	d.t.Helper()
	d.engine.Close(id, &d.out)
	for _, a := range d.out.Answers {
		a.Caller.Replied(a.Token, a.Reply)
	}
	if err := d.store.Write([]core.Update{{Group: id, Remove: true}}); err != nil {
		d.t.Fatal(err)
	}
}

// newReplicas returns three nodes that have the groups from 1 to last, each with a settled leader.
func newReplicas(t *testing.T, c Config, last core.GroupID) *pool {
	p := newPool(t, c, 1, 2, 3)
	for id := core.GroupID(2); id <= last; id++ {
		for i, d := range p.desks {
			d.openReplica(id, core.DiskID(i+1), 1, 2, 3)
		}
	}
	for id := core.DefaultGroup; id <= last; id++ {
		p.until("leader", func() bool { return p.leaderOf(id) != nil })
	}
	p.sleep(120)
	return p
}

// leaderOf returns a desk that leads a group and is not cut off, or nil.
func (p *pool) leaderOf(id core.GroupID) *desk {
	for _, d := range p.desks {
		if g := d.engine.byID[id]; g != nil && g.leads() && !p.cut[g.node] {
			return d
		}
	}
	return nil
}

// followerOf returns a desk that does not lead a group.
func (p *pool) followerOf(id core.GroupID) *desk {
	return p.desks[int(p.leaderOf(id).engine.config.Node)%len(p.desks)]
}

func to(id core.GroupID, q core.Request) core.Request {
	q.Group = id
	return q
}

// TestCloseAnswersEveryCaller: those of the leader and of a follower, whatever they wait for.
func TestCloseAnswersEveryCaller(t *testing.T) {
	p := newReplicas(t, placedConfig, 2)
	leader, follower := p.leaderOf(2), p.followerOf(2)
	p.cut[leader.engine.config.Node] = true
	for _, d := range []*desk{leader, follower} {
		n := notes{}
		d.ask(n, to(2, command(1, 8)))
		d.ask(n, to(2, core.Request{Kind: core.RequestQuery, Token: 2, Level: core.Linearizable}))
		d.ask(n, to(2, core.Request{Kind: core.RequestQuery, Token: 3, Level: core.Stale, AtLeast: 99}))
		d.ask(n, to(2, core.Request{Kind: core.RequestTransfer, Token: 4, Data: []byte("{}")}))
		p.step()
		d.engine.forwards.await(d.engine.tokens-1, 2, 99)
		before := len(n)
		d.closeReplica(2)
		if len(n) != 4 || before+len(d.out.Answers) != 4 {
			t.Fatalf("got %d answers before and %v by closing, want 4 in all", before, d.out.Answers)
		}
		if !errors.Is(n[2].Err, core.ErrNotLeader) || !errors.Is(n[3].Err, core.ErrNotLeader) {
			t.Errorf("queries: got %v and %v, want that the node does not lead", n[2].Err, n[3].Err)
		}
		if d == follower && !errors.Is(n[1].Err, core.ErrUnknownOutcome) {
			t.Errorf("forwarded command: got %v, want an unknown outcome", n[1].Err)
		}
		if f := &d.engine.forwards; len(f.waiting)+len(f.awaited) > 0 {
			t.Errorf("forwards are left: %v, %v", f.waiting, f.awaited)
		}
		if r := p.do(d, to(2, command(5, 8))); !errors.Is(r.Err, core.ErrNoGroup) {
			t.Errorf("afterwards: got %v, want no such group", r.Err)
		}
	}
}

// TestCloseEndsTheTurnOfASnapshot: other groups need not wait for the snapshot of a closed one.
func TestCloseEndsTheTurnOfASnapshot(t *testing.T) {
	s := newSaver(t)
	s.run(120, 2)
	s.closeReplica(2)
	s.finish(2)
	s.run(120, 3)
	if len(s.taken) != 2 || s.engine.writing != 1 {
		t.Errorf("snapshots of %v, %d in progress; want 2 and 3, and one", s.taken, s.engine.writing)
	}
}

// TestNewReplicaIgnoresForwardsToTheOldOne: it must not refuse what the old one has carried out.
func TestNewReplicaIgnoresForwardsToTheOldOne(t *testing.T) {
	p := newReplicas(t, placedConfig, 2)
	leader, follower := p.leaderOf(2), p.followerOf(2)
	follower.ask(notes{}, to(2, command(1, 8)))
	follower.step()
	forward := follower.take(core.MsgForward)
	leader.closeReplica(2)
	leader.openReplica(2, 9, 1, 2, 3)
	leader.in.Messages = forward
	leader.step()
	if replies := leader.take(core.MsgForwardReply); len(forward) != 1 || len(replies) > 0 {
		t.Errorf("got %v for %v, want no reply to one request", replies, forward)
	}
}

// TestEpochFencesChanges: a change needs the epoch of the one before, or a later one, also after
// the leader has changed. Group 1 has no epoch.
func TestEpochFencesChanges(t *testing.T) {
	p := newReplicas(t, placedConfig, 2)
	isAccepted := func(id core.GroupID, epoch uint64, op core.ChangeOp, node core.NodeID) bool {
		t.Helper()
		data, err := json.Marshal(core.Change{
			Epoch: epoch, Steps: []core.ChangeStep{{Op: op, Node: node, Learner: op == core.ChangeAdd}},
		})
		r := p.do(p.leaderOf(id), to(id, core.Request{Kind: core.RequestChange, Data: data}))
		if err = errors.Join(err, r.Err); err != nil {
			t.Fatal(err)
		}
		if f := r.Result.Failure; f != nil && !strings.Contains(f.Message, "epoch") &&
			!strings.Contains(f.Message, "directory") {
			t.Fatalf("epoch %d: %v", epoch, f)
		}
		return r.Result.Failure == nil
	}
	if isAccepted(1, 5, core.ChangeDemote, 3) || isAccepted(2, 0, core.ChangeAdd, 4) {
		t.Error("group 1 has accepted an epoch, or group 2 a change without one")
	}
	if !isAccepted(2, 5, core.ChangeAdd, 4) || !isAccepted(2, 5, core.ChangeRemove, 4) {
		t.Error("a change at the newest epoch was refused")
	}
	p.cut[p.leaderOf(2).engine.config.Node] = true
	p.until("another leader", func() bool { return p.leaderOf(2) != nil })
	p.sleep(120)
	if isAccepted(2, 4, core.ChangeAdd, 4) {
		t.Error("a change at an older epoch was accepted")
	}
	if !isAccepted(2, 6, core.ChangeAdd, 4) || p.leaderOf(2).engine.StatusOf(2).Epoch != 6 {
		t.Error("a removed node cannot return at a later epoch")
	}
}

// TestNewGroupWaitsForNoElectionTimeout: neither for its election, nor to add members, nor to
// promote them.
func TestNewGroupWaitsForNoElectionTimeout(t *testing.T) {
	p := newReplicas(t, placedConfig, core.DefaultGroup)
	first := p.desks[0]
	began := first.engine.ticks
	first.openReplica(2, 1, 1)
	p.desks[1].openReplica(2, 2, 1, 2)
	p.until("leader", func() bool { return p.leaderOf(2) == first })
	data, _ := json.Marshal(core.Change{
		Epoch: 1, Steps: []core.ChangeStep{{Op: core.ChangeAdd, Node: 2}},
	})
	p.until("change", func() bool {
		return p.do(first, to(2, core.Request{Kind: core.RequestChange, Data: data})).Err == nil
	})
	p.until("promotion", func() bool {
		m := first.engine.byID[2].members()
		return !m.Joint() && len(m.With(core.Voter)) == 2
	})
	took, timeout := first.engine.ticks-began, first.engine.config.Raft.ElectionTicks
	if took >= timeout {
		t.Errorf("the group has taken %d ticks, and an election timeout has %d", took, timeout)
	}
}
