package whole

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// marked returns tally with writes that stay distinct, because no count describes two histories.
func marked() string {
	return strings.NewReplacer(
		"return { name", `local marks = state.value("marks", "")`+"\nreturn { name",
		"commands = {", "commands = {\n    mark = function(text) marks:set(marks:get() .. text) end,",
		"queries = {", "queries = { marks = function() return marks:get() end,",
	).Replace(tally)
}

// fork is what the harness knows about a history that has forked.
type fork struct {
	away    *site    // the only node that has kept the first side
	marks   []string // the acknowledged writes, of all machines
	written int      // counts the attempts to write

	holders map[string][]core.NodeID // by mark: whose disks had it when the operator began
	saved   map[string]bool          // the marks in the copies that remedies have made or kept
	losses  []diagnose.Loss          // that the remedies have announced
}

// side is what happens on one side of a fork.
type side struct {
	elections int
	writes    map[string]int // by machine
}

// RunForkedSeed puts back a copy of a directory from its node's last run, which no node detects.
// That node and a stale one then acknowledge writes while the third is away. When all run again, an
// operator carries out the remedies of cluster why. log may be nil.
func RunForkedSeed(t *testing.T, seed uint64, log slog.Handler) AdvisedResult {
	w := newAdvisedWorld(rand.New(rand.NewPCG(seed, 47)), marked())
	voters := pick(w.r, 3, 3, 5, 5) // of five, the default machine keeps a majority, and one history
	return w.runSeed(t, seed, log, voters, 0, func() {
		w.checkQuiet()
		if w.Violations != nil {
			return
		}
		w.forkHistory()
		w.noteHolders()
		raised, isCured := w.operate()
		for cause := range raised {
			w.Raised[cause]++
			if isCured {
				w.Cured[cause]++
			}
		}
		if isCured {
			w.checkMarks()
		}
	})
}

// forkHistory injects the incident among the nodes of the machine with three replicas.
func (w *advisedWorld) forkHistory() {
	ids := slices.Clone(w.Directory().Find("all", directory.Ready).Replicas)
	w.r.Shuffle(len(ids), func(i, k int) { ids[i], ids[k] = ids[k], ids[i] })
	copied, away, stale := w.sites[ids[0]], w.sites[ids[1]], w.sites[ids[2]]
	w.fork = &fork{away: away, saved: map[string]bool{}}
	first, second := w.drawSide(), w.drawSide()
	if w.r.IntN(3) == 0 { // equal terms and indexes, if the first side needs no other election
		first.elections, second = 1, side{0, first.writes}
		w.Faults["equal sides"]++
	}
	w.tell("FAULT node %d is set back; with node %d: %+v; with node %d: %+v", copied.ID, away.ID,
		first, stale.ID, second)
	w.Faults["fork"]++

	w.end(stale)
	putBack := w.copyOf(copied)
	w.live(first, copied, away)
	w.end(away)
	w.end(copied)
	putBack()
	copied.isHarmed, w.isSetBack = true, true
	w.launch(copied)
	w.launch(stale)
	w.live(second, copied, stale)
	if w.r.IntN(3) == 0 { // the newest log wins the next election, whichever side it is of
		w.Faults["start together"]++
		w.end(stale)
		w.end(copied)
		w.launch(away)
		w.launch(copied)
		w.Pass(settleTime)
	}
	w.launch(away)
	w.launch(stale)
	w.Pass(4 * settleTime) // the states of an idle machine are compared
}

// drawSide returns a side with few writes or, by machine, enough for a snapshot.
func (w *advisedWorld) drawSide() side {
	s := side{pick(w.r, 0, 0, 1, 2), map[string]int{}}
	for _, name := range w.machines {
		s.writes[name] = pick(w.r, 0, 1, 3, 3, 8, 25)
	}
	return s
}

// live has two nodes elect leaders and take writes. The first one keeps running, because its peers
// would detect a copy from before a start.
func (w *advisedWorld) live(s side, copied, other *site) {
	for range s.elections {
		w.end(other)
		w.Pass(settleTime)
		w.launch(other)
		w.Pass(settleTime)
	}
	w.Pass(settleTime)
	for _, name := range w.machines {
		for range s.writes[name] {
			w.fork.written++
			mark := fmt.Sprintf("<%s:%d>", name, w.fork.written)
			if _, err := copied.call(name, "mark", time.Second, mark); err != nil {
				break // the node of the machine with one replica may be down
			}
			w.fork.marks = append(w.fork.marks, mark)
		}
	}
	w.Pass(pick(w.r, 0, 2*time.Second, 2*time.Second)) // a node may not know what is committed
}

// forkClaims has the claims of the findings that a fork may cause, or must not.
var forkClaims = map[string]func(*advisedWorld, diagnose.Finding) bool{
	"other_entries": func(*advisedWorld, diagnose.Finding) bool { return true },
	"no_quorum": func(w *advisedWorld, f diagnose.Finding) bool { // the node that was away leads
		return !blamesAway(w, f) || w.fork.away.Node == nil
	},
	"quarantined": blamesAway,
	"diverged":    blamesAway,
	"lagging":     func(*advisedWorld, diagnose.Finding) bool { return false }, // nobody writes
}

// blamesAway reports whether a finding names the node whose state no other has.
func blamesAway(w *advisedWorld, f diagnose.Finding) bool {
	return slices.Contains(f.Nodes, w.fork.away.ID)
}

// prefersLater reports whether the operator passes over the first remedy, to keep the other side.
func (o *shift) prefersLater(remedies []diagnose.Remedy) bool {
	isChoice := func(r diagnose.Remedy) bool {
		return r.Loses != nil && r.If != nil && r.If.Name == "chosen"
	}
	return o.fork != nil && isChoice(remedies[0]) && slices.ContainsFunc(remedies[1:], isChoice) &&
		o.r.IntN(3) == 0
}
