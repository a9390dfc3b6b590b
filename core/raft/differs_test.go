package raft_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

// replicaOf returns node id of three, whose disk has one entry of term 1 and then n entries of the
// given term, all committed.
func replicaOf(t *testing.T, id core.NodeID, term core.Term, n int, c raft.Config) *follower {
	t.Helper()
	f := &follower{T: t, disk: raftscript.NewDisk(voters(1, 2, 3)), done: true}
	entries := []core.Entry{{Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryNoop}}
	for i := range core.Index(n) {
		at := core.Position{Term: term, Index: i + 2}
		entries = append(entries, core.Entry{Position: at, Kind: core.EntryNoop})
	}
	hard := core.HardState{Term: term, Vote: id, Commit: core.Index(n + 1)}
	err := f.disk.Write(core.Update{Group: 1, Hard: hard, Entries: entries})
	if err == nil {
		c.ID, c.Group = id, 1
		f.Raft, err = raft.New(c, f.disk.State(), f.disk)
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// talk delivers the messages between two replicas until there are none.
func talk(t *testing.T, a, b *follower) {
	t.Helper()
	for range 1000 {
		a.take()
		b.take()
		sent := append(a.sent, b.sent...)
		a.sent, b.sent = nil, nil
		if len(sent) == 0 {
			return
		}
		for _, m := range sent {
			switch m.To {
			case 1:
				a.Step(m)
			case 2:
				b.Step(m)
			}
		}
	}
	t.Fatal("they do not come to an end")
}

// TestFollowerWithOtherCommittedEntriesAcknowledgesNothing: nodes 2 and 3 committed entries, then
// the disk of node 3 was replaced by an older copy, and node 3 elected node 1. For any length of
// the logs, the acknowledgements of node 2 do not count, and the leader reports that its entries
// differ.
func TestFollowerWithOtherCommittedEntriesAcknowledgesNothing(t *testing.T) {
	for held := 1; held <= 9; held++ {
		for _, maxBytes := range []int{200, 1 << 20} {
			c := raft.Config{ElectionTicks: 10, HeartbeatTicks: 1, MaxMessageBytes: maxBytes}
			a, b := replicaOf(t, 1, 2, 3, c), replicaOf(t, 2, 1, held, c)
			a.Campaign()
			talk(t, a, b)
			if a.Role() != raft.Leader {
				t.Fatalf("node 1 is %v", a.Role())
			}
			for n := range 8 {
				if err := a.Propose([]core.Entry{command(100)}); err != nil {
					t.Fatal(err)
				}
				for range 3 {
					a.Tick()
					talk(t, a, b)
				}
				if s := a.Status(); s.Commit != 4 || !s.Peers[1].Differs || s.Peers[2].Differs {
					t.Fatalf("%d entries there, %d proposed, messages of %d bytes: commit %d, %+v",
						held, n+1, maxBytes, s.Commit, s.Peers[1])
				}
			}
		}
	}
}

// readsAt makes a read at b, whose leader is a, and reports whether b could answer it.
func readsAt(t *testing.T, a, b *follower) bool {
	t.Helper()
	if err := b.Read(1); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		var out raft.Output
		for b.Take(&out) {
			if len(out.Reads) > 0 {
				return out.Reads[0].Index <= b.Commit()
			}
			for _, m := range out.Send {
				a.Step(m)
			}
		}
		pump(a, b)
	}
	return false
}

// pump delivers what the leader a sends to b, and acknowledges it as node 3 would.
func pump(a, b *follower) {
	for a.take(); len(a.sent) > 0; a.take() {
		sent := a.sent
		a.sent = nil
		for _, m := range sent {
			reply := core.Message{Group: 1, From: 3, To: 1, Term: m.Term, Round: m.Round, Log: m.Log}
			if n := len(m.Entries); n > 0 {
				reply.Log = m.Entries[n-1].Position
			}
			switch {
			case m.To == 2:
				b.Step(m)
			case m.Kind == core.MsgAppend:
				reply.Kind = core.MsgAppendReply
			case m.Kind == core.MsgPreVote, m.Kind == core.MsgVote:
				reply.Kind, reply.Log = m.Kind+1, core.Position{}
			}
			a.Step(reply)
		}
	}
}

// TestFollowerWithOtherCommittedEntriesAnswersNoRead: node 3 elects node 1 in term 3, and they
// commit. Node 2 has committed entries that they lack, of an earlier term or by chance of the same.
// It answers no read, before or after the leader's log has become longer than its own.
func TestFollowerWithOtherCommittedEntriesAnswersNoRead(t *testing.T) {
	for _, c := range []struct {
		what     string
		term     core.Term
		held     int
		restored core.Index
		before   int // entries that the leader commits before the first read
		reads    bool
	}{
		{"the same entries", 2, 3, 0, 0, true},
		{"fewer entries", 2, 1, 0, 3, true},
		{"the same backup", 2, 3, 4, 3, true},
		{"more entries", 2, 8, 0, 0, false},
		{"one entry more", 2, 4, 0, 0, false},
		{"more entries, overtaken", 2, 8, 0, 20, false},
		{"more entries of the same term", 3, 8, 0, 0, false},
		{"a later backup of the same term, reached", 3, 8, 9, 4, false},
		{"a later backup of the same term, overtaken", 3, 8, 9, 20, false},
	} {
		config := raft.Config{ElectionTicks: 10, HeartbeatTicks: 1, NewHistory: 7}
		a := replicaOf(t, 1, 2, 3, config)
		if c.restored != 0 {
			config.RestoredIndex, config.History.After = c.restored, 3
		}
		b := replicaOf(t, 2, c.term, c.held, config)
		propose := func(to *follower) {
			if err := a.Propose([]core.Entry{command(100)}); err != nil {
				t.Fatal(err)
			}
			pump(a, to)
		}
		absent := replicaOf(t, 2, 1, 0, config)
		a.Campaign()
		pump(a, absent)
		for range c.before {
			propose(absent)
		}
		for n := range 12 {
			for range 3 {
				a.Tick()
				pump(a, b)
				talk(t, a, b)
			}
			if got := readsAt(t, a, b); got != c.reads || b.Differs() == c.reads {
				t.Fatalf("%s, %d entries later: reads %v, differs %v", c.what, n, got, b.Differs())
			}
			propose(b)
		}
	}
}

// TestLostLogsBeginNoGroup: two of three replicas with empty logs start a group, unless one of them
// has lost its log. That one waits for a replica with entries.
func TestLostLogsBeginNoGroup(t *testing.T) {
	for _, c := range []struct{ one, two, begins bool }{
		{false, false, true}, {true, false, false}, {false, true, false}, {true, true, false},
	} {
		start := func(id core.NodeID, lost bool) *follower {
			f := &follower{T: t, disk: raftscript.NewDisk(voters(1, 2, 3)), done: true}
			var err error
			config := raft.Config{ID: id, Group: 1, Disk: core.DiskID(id), Lost: lost}
			if f.Raft, err = raft.New(config, f.disk.State(), f.disk); err != nil {
				t.Fatal(err)
			}
			return f
		}
		a, b := start(1, c.one), start(2, c.two)
		for range 100 {
			a.Tick()
			b.Tick()
			talk(t, a, b)
		}
		if begins := a.Leader() != 0; begins != c.begins {
			t.Errorf("lost: %v and %v: a leader is %v, want %v", c.one, c.two, begins, c.begins)
		}
	}
}

// TestLostLogVotesForNoLog: a replica that has lost its log may have helped to commit entries, even
// if it joined the group later or has voted since. So it grants no votes.
func TestLostLogVotesForNoLog(t *testing.T) {
	for name, c := range map[string]struct {
		members core.Membership
		vote    core.NodeID
	}{
		"knows its membership": {voters(1, 2, 3), 0},
		"has voted":            {voters(1, 2, 3), 3},
		"joined later":         {voters(1, 3), 0},
	} {
		for _, lost := range []bool{false, true} {
			f := &follower{T: t, disk: raftscript.NewDisk(c.members), done: true}
			if c.vote != 0 {
				hard := core.HardState{Term: 1, Vote: c.vote}
				if err := f.disk.Write(core.Update{Group: 1, Hard: hard}); err != nil {
					t.Fatal(err)
				}
			}
			var err error
			config := raft.Config{ID: 2, Group: 1, Disk: 2, Lost: lost}
			if f.Raft, err = raft.New(config, f.disk.State(), f.disk); err != nil {
				t.Fatal(err)
			}
			f.Step(core.Message{
				Kind: core.MsgVote, From: 1, To: 2, Group: 1, Term: 2, Log: core.Position{Term: 1, Index: 5},
			})
			f.take()
			granted := len(f.sent) == 1 && f.sent[0].Kind == core.MsgVoteReply && !f.sent[0].Reject
			if want := !lost && name != "knows its membership"; granted != want {
				t.Errorf("%s, lost %v: granted %v, want %v", name, lost, granted, want)
			}
		}
	}
}

func TestCandidateForgetsThatItDiffers(t *testing.T) {
	c := raft.Config{ElectionTicks: 10, HeartbeatTicks: 1}
	a, b := replicaOf(t, 1, 2, 3, c), replicaOf(t, 2, 1, 4, c)
	a.Campaign()
	talk(t, a, b)
	if !b.Differs() {
		t.Fatal("node 2 has not noticed the other entries")
	}
	b.Step(core.Message{Kind: core.MsgTimeoutNow, Group: 1, From: 1, To: 2, Term: 3})
	if b.Role() != raft.Candidate || b.Differs() {
		t.Errorf("in a term of its own, node 2 is %v, and differs: %t", b.Role(), b.Differs())
	}
}
