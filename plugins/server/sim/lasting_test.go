package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// This file checks progress while faults stay. If a majority can reach each other and can sync, and
// one of them may lead, then a command is acknowledged within
//
//	lastingTimeouts election timeouts + missedEntries × (slowest round trip + 2 syncs).
const (
	lastingTimeouts = 400 // votes may be split many times, with up to 32 timeouts in between
	missedEntries   = 20  // the most that the voter which may lead lacks
	// The limits of the faults, in election timeouts.
	longestSync  = 3
	longestDelay = 1 // of a message, in one direction
	// hangingSync bars a node during the write, unless the recent ones were slow too.
	hangingSync = 3 * Second
)

// lasting is a stage with faults that do not end.
type lasting struct {
	Bystander
	*stage
	rng      *rand.Rand
	timeout  core.Instant
	cutOff   []core.NodeID
	diverged []core.NodeID // their reports of digests are changed in transit
	hangs    bool          // a disk takes hangingSync
	faults   []string
}

// Sent implements Observer.
func (l *lasting) Sent(h *Host, m *core.Message) {
	if m.Kind == core.MsgDigest && slices.Contains(l.diverged, h.ID) {
		m.Token += uint64(h.ID)
	}
}

func (l *lasting) note(format string, args ...any) {
	l.faults = append(l.faults, fmt.Sprintf(format, args...))
}

func TestProgressWhileFaultsStay(t *testing.T) {
	for seed := range uint64(30) {
		outlast(t, Draw(seed+1, Options{}))
	}
	outlast(t, Draw(12210325, Options{})) // each successor of a braked leader timed out too early
}

// outlast runs a cluster with the size and the settings of a drawn world under faults that stay.
func outlast(t *testing.T, drawn Options) {
	t.Run(fmt.Sprint("lasting", drawn.Seed), func(t *testing.T) {
		o := Options{Seed: drawn.Seed, Nodes: max(drawn.Nodes, 3), Engine: drawn.Engine}
		o.Votes, o.Engine.Raft.MaxMessageBytes, o.Engine.Raft.MaxUncommittedBytes = VotesOfDisks, 0, 0
		w, err := New(o)
		l := &lasting{stage: &stage{t, w}, rng: rand.New(rand.NewPCG(o.Seed, 0))}
		if err != nil {
			t.Fatal(err)
		}
		l.timeout = core.Instant(o.Engine.Raft.ElectionTicks) * 10 * Millisecond
		w.watch(l)
		l.ok(w.Install(Minute))
		l.until("the votes of all disks", func() bool {
			m := w.oracle.membership
			lacksDisk := func(v core.Member) bool { return v.Disk == 0 }
			return m.Placed && !slices.ContainsFunc(m.Members, lacksDisk)
		})
		l.agree()
		l.awaitCommand(l.inflict())
	})
}

// inflict draws the faults, and returns the bound for progress.
func (l *lasting) inflict() core.Instant {
	leader := l.leader().ID
	others := slices.DeleteFunc(ids(1, core.NodeID(len(l.w.Hosts))), func(id core.NodeID) bool {
		return id == leader
	})
	l.rng.Shuffle(len(others), func(i, k int) { others[i], others[k] = others[k], others[i] })
	spared, minority := others[0], (len(l.w.Hosts)-1)/2
	if l.rng.IntN(5) > 0 {
		l.cutOff = append(l.cutOff, leader)
	}
	for _, id := range others[1:] {
		if len(l.cutOff) < minority && l.rng.IntN(2) == 0 {
			l.cutOff = append(l.cutOff, id)
		} else {
			l.keepFromLeading(id, len(l.diverged) < minority)
		}
	}
	if missed := l.rng.IntN(2) * l.rng.IntN(missedEntries+1); missed > 0 {
		l.note("host %d misses %d entries", spared, missed)
		l.cut(leader, spared)
		l.fill("k", missed)
		l.w.Net.Heal()
	}
	for _, id := range l.cutOff {
		l.w.disturb(l.w.Host(id))
	}
	l.note("hosts %v are cut off, host %d has led", l.cutOff, leader)
	return lastingTimeouts*l.timeout + missedEntries*l.slowDown()
}

// keepFromLeading may bar, brake or quarantine a follower, or make its writes hang.
func (l *lasting) keepFromLeading(id core.NodeID, mayDiverge bool) {
	h := l.w.Host(id)
	switch kind := l.rng.IntN(5); {
	case kind == 0:
		l.note("host %d is barred", id)
		h.events.Reliefs = append(h.events.Reliefs, engine.Relief{Group: core.DefaultGroup, Bar: true})
	case kind == 1:
		l.note("host %d is braked", id)
		l.takeMemory(0, id)
	case kind == 2 && mayDiverge:
		l.note("host %d is in quarantine", id)
		l.diverged = append(l.diverged, id)
		l.put("checkpoint", int(id))
		// With braked followers, the others may be too few for a verdict.
		_ = l.w.Until(5*Second, "quarantine", func() bool { return h.Status().Quarantined != nil })
	case kind == 3 && l.timeout >= hangingSync/8: // the back-off covers it
		l.note("the writes of host %d hang", id)
		l.hangs = true
		l.w.Inflict(Fault{Kind: FaultCrawl, Node: id, Span: hangingSync, Until: l.w.now + Hour})
	}
}

// slowDown draws the speeds of disks and links. It returns the longest time that an Append, its
// sync and its reply can take.
func (l *lasting) slowDown() core.Instant {
	draw := func(most core.Instant) core.Instant { return core.Instant(l.rng.Int64N(int64(most) + 1)) }
	sync, delay := draw(1)*draw(longestSync*l.timeout), draw(1)*draw(longestDelay*l.timeout)
	areEqual := l.rng.IntN(2) == 0
	for _, h := range l.w.Hosts {
		f := Fault{Kind: FaultCrawl, Node: h.ID, Span: sync, Until: l.w.now + Hour}
		if !areEqual {
			f.Span = draw(sync)
		}
		l.w.Inflict(f)
	}
	usual := l.w.Net.Delay
	l.w.Net.Delay = func() core.Instant { return delay + usual() }
	l.note("syncs take up to %.3f s, equal: %v; messages take %.3f s", seconds(sync), areEqual,
		seconds(delay))
	if l.hangs {
		sync += hangingSync
	}
	return 2*delay + 2*sync
}

// awaitCommand sends a command to each reachable leader, until one is acknowledged.
func (l *lasting) awaitCommand(bound core.Instant) {
	var op *Operation
	var term core.Term
	err := l.w.Until(bound, "acknowledged command while faults stay", func() bool {
		if op != nil && op.Fate == Acked {
			return true
		}
		h := l.w.Leader()
		if h == nil || slices.Contains(l.cutOff, h.ID) {
			return false
		}
		hasFailed := op != nil && op.Fate != Pending && l.w.now > op.Return+l.timeout
		if h.Status().Term > term || hasFailed {
			op, term = &Operation{Host: h.ID, Name: "put", Args: []any{"meanwhile", 1}}, h.Status().Term
			l.w.Ask(op, nil)
		}
		return false
	})
	if err != nil {
		l.Fatalf("%v\n%q\nto see it again: make sim SEED=%d SEEDS=1", err, l.faults, l.w.Options.Seed)
	}
}

func TestDisksThatAreAlwaysSlowKeepALeader(t *testing.T) {
	o := Options{Nodes: 3, Votes: VotesOfDisks}
	o.Engine.Raft.ElectionTicks = 50
	staged(t, o, 2, func(s *stage) {
		s.put("a", 1)
		s.run(5 * Second)
		for _, h := range s.w.Hosts {
			s.w.Inflict(Fault{Kind: FaultCrawl, Node: h.ID, Span: hangingSync, Until: s.w.now + Hour})
		}
		s.kill(s.leader().ID)
		l := &lasting{stage: s, timeout: Second / 2}
		l.awaitCommand(Minute)
		s.run(20 * Second) // the mean of the recent writes is forgotten
		l.awaitCommand(Minute)
		s.keepsLeader(func() {
			for range 10 {
				l.awaitCommand(4 * hangingSync)
			}
		})
		s.w.EndFaults()
	})
}

// As in a server, the node is barred only while it knows a leader.
func TestLeaderWithoutRoomSendsItsSnapshotFirst(t *testing.T) {
	o := often(3)
	o.Votes, o.ChunkBytes = VotesOfDisks, 200
	staged(t, o, 2, func(s *stage) {
		s.put("a", 1)
		s.run(5 * Second)
		leader := s.leader().ID
		behind := s.other(leader).ID
		full := s.other(leader, behind)
		s.kill(behind)
		s.fill("k", 200)
		s.run(10 * Second)
		s.kill(leader)
		s.w.Net.Delay = func() core.Instant { return 20 * Millisecond }
		s.start(behind)
		relieve := func(bars bool) {
			r := engine.Relief{Group: core.DefaultGroup, Bar: bars}
			full.events.Reliefs = append(full.events.Reliefs, r)
		}
		s.until("the election of the full node", func() bool { return s.w.Leader() == full })
		term := full.Status().Term
		s.until("its successor", func() bool {
			relieve(full.Status().Leader != 0)
			return s.w.Leader() == s.w.Host(behind)
		})
		s.equal("term", s.leader().Status().Term, term+1)
		relieve(false)
	})
}
