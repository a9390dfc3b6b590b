package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/scripting"
)

// TestReadIndexNewLeader checks that the first linearizable read of a new leader shows the
// acknowledged writes of the previous one.
func TestReadIndexNewLeader(t *testing.T) {
	scenario(t, 3, func(s *stage) {
		for i := range 10 {
			leader := s.leader()
			s.put("a", i)
			leader.Power()
			s.firstAnswer("a", i)
			s.start(leader.ID)
		}
	})
}

// firstAnswer reads from all running hosts until one answers, and checks that answer.
func (s *stage) firstAnswer(key string, want any) {
	s.Helper()
	var ops []*Operation
	for range 2000 {
		for _, h := range s.w.Hosts {
			if h.Up() {
				ops = append(ops, s.query(h.ID, core.Linearizable, key))
			}
		}
		s.run(5 * Millisecond)
		for _, op := range ops {
			if op.Fate == Acked {
				s.equal("first answer", fmt.Sprint(s.answer(op)), fmt.Sprint(want))
				return
			}
		}
	}
	s.Fatal("no answer")
}

// TestReadRetryAfterPause pauses a leader until another one has replaced it. It must not answer
// reads from its old state.
func TestReadRetryAfterPause(t *testing.T) {
	scenario(t, 3, func(s *stage) {
		s.lead(1)
		s.put("a", 1)
		s.pause(1, 5*Second)
		s.w.Host(1).Submit()
		s.leaderAmong(2, 3)
		s.put("a", 2)
		if op := s.query(1, core.Linearizable, "a"); s.fate(op) == Acked {
			s.equal("read after pause", fmt.Sprint(s.answer(op)), "2")
		}
	})
}

// TestLeasePauseSkew pauses a leader for longer than its lease. It must not answer reads under that
// lease.
func TestLeasePauseSkew(t *testing.T) {
	o := Options{Nodes: 3}
	o.Engine.ClockDriftPPM = 1000
	staged(t, o, 4, func(s *stage) {
		s.lead(1)
		s.put("a", 1)
		s.run(Second)      // until the leader has a lease
		s.w.Net.Isolate(1) // so that it does not learn of the new leader
		s.pause(1, 5*Second)
		op := &Operation{Host: 1, Name: "get", Args: []any{"a"}, Query: true, Level: core.Lease}
		s.leaderAmong(2, 3)
		s.put("a", 2)
		s.w.Ask(op, nil)
		s.until("end of the pause", func() bool { return s.w.Host(1).paused <= s.w.now })
		if s.fate(op) == Acked {
			s.equal("read under a lease after a pause", fmt.Sprint(s.answer(op)), "2")
		}
	})
}

// TestAmbiguousIsUnknown sends a command to a leader that no longer receives replies. The command
// may be executed, so it must not be reported as refused.
func TestAmbiguousIsUnknown(t *testing.T) {
	scenario(t, 3, func(s *stage) {
		s.lead(1)
		s.put("a", 1)
		s.cut(2, 1) // its entries arrive, but the replies do not
		s.cut(3, 1)
		op := s.send(1, "put", "a", 2)
		s.leaderAmong(2, 3)
		if fate := s.fate(op); fate == Refused {
			s.Errorf("command was refused: %v", op.Reply.Err)
		}
		s.holds("a", 2)
	})
}

// TestAmbiguousUnderSnapshot sends a command to a leader that no longer receives replies. The
// others commit it and compact their logs, so the old leader receives a snapshot in place of the
// entry. It has no result, and must report an unknown outcome.
func TestAmbiguousUnderSnapshot(t *testing.T) {
	o := Options{Nodes: 3}
	o.Engine.SnapshotEntries, o.Engine.TailEntries = 10, -1
	staged(t, o, 4, func(s *stage) {
		s.lead(1)
		s.put("a", 1)
		s.cut(2, 1) // its entries arrive, but the replies do not
		s.cut(3, 1)
		op := &Operation{Host: 1, Name: "put", Args: []any{"a", 2}}
		s.w.Ask(op, nil) // without a timeout
		s.leaderAmong(2, 3)
		s.fill("b", 200)
		s.equal("fate of a command while its node hears nothing", op.Fate, Pending)
		s.w.Net.Heal()
		s.until("snapshot installed", func() bool {
			return s.w.Coverage.States[StateInstalled] > 0
		})
		s.equal("fate of a command under a snapshot", s.fate(op), Unknown)
		s.holds("a", 2)
	})
}

// failing is a machine with commands that fail in different ways.
const failing = `local n = state.map("n")
return {
  name = "failing", version = 1,
  commands = {
    put = function(key, value) n:set(key, value) return "OK" end,
    loop = function() n:set("loop", 1) while true do end end,
    swell = function() n:set("swell", 1) local s = "x" while true do s = s .. s end end,
    err = function() n:set("err", 1) error("as asked") end,
    deep = function() n:set("deep", 1) local function f() return 1 + f() end return f() end,
    refuse = function() n:set("refuse", 1) fail("refused", "as asked") end,
  },
  queries = { get = function(key) return n:get(key) end, len = function() return n:len() end },
}`

// TestPoisonEntryNamed checks that failed commands have the same result on all replicas, do not
// stop them, and change nothing, even in a replay.
func TestPoisonEntryNamed(t *testing.T) {
	staged(t, Options{Nodes: 3, Script: &scripting.Source{Name: "failing.lua", Text: []byte(failing)}},
		3, func(s *stage) {
			s.put("a", 1)
			for _, name := range []string{"loop", "swell", "err", "deep", "refuse", "nothing"} {
				op := s.send(s.leader().ID, name)
				if s.fate(op) != Acked || op.Reply.Result.Failure == nil {
					s.Fatalf("%s: got %+v", name, op.Reply)
				}
				s.holds(name, nil)
			}
			s.put("b", 2)
			s.power(ids(1, 3)...)
			s.start(ids(1, 3)...)
			s.holds("a", 1)
			s.holds("b", 2)
			s.holds("loop", nil)
		})
}

// TestApplyErrorDoesNotStall checks that commands between failed ones are executed.
func TestApplyErrorDoesNotStall(t *testing.T) {
	scenario(t, 3, func(s *stage) {
		s.lead(1)
		var ops []*Operation
		for i := range 30 {
			ops = append(ops, s.send(1, "incr", "n", 1), s.send(1, "cas", "none", i, 1))
		}
		for i, op := range ops {
			if s.fate(op) != Acked || (op.Reply.Result.Failure == nil) != (i%2 == 0) {
				s.Fatalf("command %d: got %+v", i, op.Reply)
			}
		}
		s.holds("n", 30)
	})
}

// TestApplyIsPure gives the hosts different times of day. Their machines must have the same state.
func TestApplyIsPure(t *testing.T) {
	scenario(t, 3, func(s *stage) {
		for i, h := range s.w.Hosts {
			h.Clock.Jump = int64(i-1) * int64(9*Hour)
		}
		for i := range 6 {
			s.put("a", i)
			leader := s.leader()
			leader.Kill()
			s.leaderAmong(s.other(leader.ID).ID, s.other(leader.ID, s.other(leader.ID).ID).ID)
			s.start(leader.ID)
		}
	})
}

// TestNoQuorumBoundedMemory checks that a leader without a quorum accepts a limited number of
// commands.
func TestNoQuorumBoundedMemory(t *testing.T) {
	o := Options{Nodes: 3}
	o.Engine.Raft.ElectionTicks, o.Engine.Raft.HeartbeatTicks = 500, 10
	o.Engine.Raft.MaxUncommittedBytes = 64 << 10
	staged(t, o, 2, func(s *stage) {
		s.lead(1)
		s.w.Net.Isolate(1)
		refused := 0
		var ops []*Operation
		for i := range 200 {
			ops = append(ops, s.send(1, "put", fmt.Sprint("k", i), strings.Repeat("v", 1000)))
		}
		s.run(Second)
		for _, op := range ops {
			if errors.Is(op.Reply.Err, core.ErrBusy) {
				refused++
			}
		}
		for i, op := range ops {
			s.Logf("%d: %v %v", i, op.Fate, op.Reply.Err)
		}
		if refused < 100 || refused > 190 {
			s.Errorf("%d of 200 were refused", refused)
		}
		s.w.Net.Heal()
		s.put("after", 1) // the quota is free again
	})
}

// TestSlowApplyBoundedMemory checks that a slow machine gets a limited number of entries at a time,
// and catches up.
func TestSlowApplyBoundedMemory(t *testing.T) {
	o := Options{Nodes: 3}
	o.Engine.SnapshotEntries = 1 << 30
	o.Engine.Raft.ElectionTicks, o.Engine.Raft.HeartbeatTicks = 20, 4
	o.Engine.Raft.MaxApplyBytes = 2000
	staged(t, o, 2, func(s *stage) {
		s.lead(1)
		h := s.w.Host(3)
		h.Takes = takes(node.WorkerApply, 100*Millisecond)
		most := 0
		s.w.observers = append(s.w.observers, &applySizes{h: h, most: &most})
		for i := range 100 {
			s.put(fmt.Sprint("k", i), strings.Repeat("v", 500))
			s.fill(fmt.Sprint("f", i, "-"), 5)
		}
		// Two batches can finish at the same instant.
		if limit := 2 * (o.Engine.Raft.MaxApplyBytes + 600); most > limit || most < 1000 {
			s.Errorf("%d bytes were applied at once, limit %d", most, limit)
		}
		h.Takes = h.defaultDuration
	})
}

// applySizes measures the size of the entries that a machine applies at one instant.
type applySizes struct {
	Bystander
	h    *Host
	most *int
	at   core.Instant
	size int
}

// Applied implements Observer.
func (a *applySizes) Applied(h *Host, entries []core.Entry, _ []core.Result) {
	if h != a.h {
		return
	}
	if a.at != h.w.now {
		a.at, a.size = h.w.now, 0
	}
	for i := range entries {
		a.size += entries[i].Size()
	}
	*a.most = max(*a.most, a.size)
}

// TestBigEntriesBounded checks that leader and followers accept commands up to the size limit and
// refuse larger ones.
func TestBigEntriesBounded(t *testing.T) {
	o := Options{Nodes: 3, SegmentBytes: 256 << 10}
	o.Engine.Raft.ElectionTicks, o.Engine.Raft.HeartbeatTicks = 20, 4
	o.Engine.Raft.MaxMessageBytes = 64 << 10
	o.Engine.MaxCommandBytes = 60 << 10
	staged(t, o, 2, func(s *stage) {
		for _, id := range ids(1, 3) {
			s.leader()
			big := s.send(id, "put", "a", strings.Repeat("b", 59<<10))
			if s.fate(big) != Acked {
				s.Fatalf("node %d: 59 KiB: got %v", id, big.Reply.Err)
			}
			huge := s.send(id, "put", "a", strings.Repeat("h", 61<<10))
			if s.fate(huge) != Refused || !errors.Is(huge.Reply.Err, core.ErrTooLarge) {
				s.Fatalf("node %d: 61 KiB: got %v", id, huge.Reply.Err)
			}
		}
	})
}
