package rostersim

import (
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// Units of virtual time.
const (
	millisecond = virtual.Millisecond
	second      = virtual.Second
)

// world is a simulated cluster with its environment.
type world struct {
	*virtual.World
	coverage map[counter]int

	hosts           []*host
	addresses       int // counts those that were given out
	zones           int // zero: hosts have none
	snapshotEntries int
	day             core.Instant // roster.Config.RemoveAfter

	// Probabilities.
	hesitation float64 // that a change is submitted late
	lostReply  float64 // that the reply to a join is lost
	upset      float64 // that a leader is killed while it adds a node

	isHealed   bool
	lostAt     core.Instant                             // when a disk or a member was last given up
	onExchange func(leader *process, s core.ChangeStep) // called when the next one is decided

	truth
}

func newWorld(seed uint64, log io.Writer) *world {
	w := &world{World: virtual.NewWorld(seed, log), coverage: map[counter]int{}}
	w.holders, w.removing = map[core.NodeID]*volume{}, map[core.NodeID]bool{}
	w.zones, w.snapshotEntries = draw(w, 0, 1, 2, 3, 3), draw(w, 10, 100, 10_000)
	w.kept, w.needed = map[core.NodeID]bool{}, map[core.NodeID]bool{}
	w.leaving = map[core.NodeID]bool{}
	w.day = fullDay
	if seed&2 != 0 { // the others, which include those of known causes, draw nothing for it
		w.day = draw(w, 12*second, 25*second, 40*second)
	}
	return w
}

// leader returns the process that leads in the newest term, or nil.
func (w *world) leader() (leader *process) {
	for _, h := range w.hosts {
		if p := h.process; p != nil && p.leads() && (leader == nil || p.term > leader.term) {
			leader = p
		}
	}
	return leader
}

// where returns the hosts that match and are not gone, in random order.
func (w *world) where(matches func(*host) bool) []*host {
	list := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool {
		return h.isGone || !matches(h)
	})
	w.Rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (w *world) living() []*host { return w.where(func(*host) bool { return true }) }

func draw[T any](w *world, from ...T) T { return from[w.Rand.IntN(len(from))] }

// counter names a case that seeds have to reach.
type counter string

// The counters.
const (
	joined       counter = "node joined"
	replyLost    counter = "reply to a join lost"
	joinedAtOnce counter = "join during another"
	joinUpset    counter = "leader killed during a join"
	idTaken      counter = "id of a member given to an empty disk"
	rejoined     counter = "removed node joined again"
	removed      counter = "removal begun"
	diskLost     counter = "disk lost"
	destroyed    counter = "host destroyed"
	swapped      counter = "addresses swapped"
	recorded     counter = "address recorded"
	promoted     counter = "spares promoted"
	exchanged    counter = "exchange proposed"
	inTurn       counter = "voter replaced right after another"
	unreplaced   counter = "dead voter kept for its zone"
	spareKilled  counter = "spare killed during an exchange"
	leaderKilled counter = "leader killed during an exchange"
	voterBack    counter = "voter back during an exchange"
	outdated     counter = "outdated exchange refused"
	written      counter = "write acknowledged"
	left         counter = "removal of a silent learner proposed"
	stayed       counter = "silent learner kept for its flags"
	stayedNeeded counter = "silent learner kept for replicas or a drain"
	dayUpset     counter = "nodes restarted during the day of a learner"
	learnerBack  counter = "learner back during its day"
)

// counters lists all of them.
var counters = []counter{
	joined, replyLost, joinedAtOnce, joinUpset, idTaken, rejoined, removed, diskLost, destroyed,
	swapped, recorded, promoted, exchanged, unreplaced, spareKilled, leaderKilled, voterBack, outdated,
	written, inTurn, left, stayed, stayedNeeded, dayUpset, learnerBack,
}

func (w *world) count(c counter) { w.coverage[c]++ }

func (w *world) countIf(c counter, is bool) {
	if is {
		w.count(c)
	}
}
