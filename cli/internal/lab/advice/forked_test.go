package advice

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

var (
	firstFork = flag.Uint64("forked.first", 1, "the first seed of TestForkedSeeds")
	forks     = flag.Uint64("forked.seeds", 8, "the number of its seeds")
)

// marked returns tally with writes that stay distinct, because no count describes two histories.
func marked() string {
	return strings.NewReplacer(
		"return { name", `local marks = state.value("marks", "")`+"\nreturn { name",
		"commands = {", "commands = {\n    mark = function(text) marks:set(marks:get() .. text) end,",
		"queries = {", "queries = { marks = function() return marks:get() end,",
	).Replace(tallyScript)
}

// fork is what the harness knows about a history that has forked.
type fork struct {
	*operator
	away    *host    // the only node that has kept the first side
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

// TestForkedSeeds puts back a copy of a directory, and starts it twice as 0.4 does, so that no node
// detects it. That node and a stale one then acknowledge writes while the third is away. When all
// run again, the operator carries out the remedies of cluster why.
func TestForkedSeeds(t *testing.T) {
	for seed := *firstFork; seed < *firstFork+*forks; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := scenario{seed: seed, voters: 3, parts: "data-losses", script: marked()}
			if seed%2 == 0 {
				s.voters = 5 // the default machine keeps a majority, and one history
			}
			s.parts += []string{"", ",access", ",tls"}[seed%3]
			s.run(t, func(o *operator) {
				f := &fork{operator: o, saved: map[string]bool{}}
				f.forkHistory()
				f.noteHolders()
				f.fork = f
				f.cure()
				f.checkMarks()
			})
		})
	}
}

// forkHistory injects the incident among the nodes of the machine with three replicas.
func (f *fork) forkHistory() {
	ids := slices.Clone(f.Directory().Find(replicated, directory.Ready).Replicas)
	f.Rand.Shuffle(len(ids), func(i, k int) { ids[i], ids[k] = ids[k], ids[i] })
	first, second := f.drawSide(), f.drawSide()
	if f.Rand.IntN(3) == 0 { // equal terms and indexes, if the first side needs no other election
		first.elections, second = 1, side{0, first.writes}
	}
	f.inject(f.hosts[ids[0]], f.hosts[ids[1]], f.hosts[ids[2]], first, second)
}

// inject runs the first side without the stale node, and the second on an older copy.
func (f *fork) inject(copied, away, stale *host, first, second side) {
	f.away = away
	f.Note("node %d is set back; with node %d: %+v; with node %d: %+v", copied.ID, away.ID,
		first, stale.ID, second)

	f.Unsettle("fork the history")
	f.end(stale)
	putBack := f.copyDisk(copied)
	f.runSide(first, copied, away)
	f.end(away)
	f.end(copied)
	putBack()
	copied.isHarmed = true
	f.Pass(settleTime) // no leader remembers what the node has acknowledged
	f.launch(copied)
	f.end(copied) // before it reaches a peer, which would refuse the copy
	f.Check(forgetEvidence(copied.Dir()))
	f.launch(copied)
	f.launch(stale)
	f.runSide(second, copied, stale)
	if f.Rand.IntN(3) == 0 { // the newest log wins the next election, whichever side it is of
		f.end(stale)
		f.end(copied)
		f.launch(away)
		f.launch(copied)
		f.Pass(settleTime)
	}
	f.launch(away)
	f.launch(stale)
	f.Pass(4 * settleTime) // the states of an idle machine are compared
}

// drawSide returns a side with few writes or, by machine, enough for a snapshot.
func (f *fork) drawSide() side {
	s := side{whole.Pick(f.World, 0, 0, 1, 2), map[string]int{}}
	for _, name := range f.tally.machines {
		s.writes[name] = whole.Pick(f.World, 0, 1, 3, 3, 8, 25)
	}
	return s
}

// runSide has two nodes elect leaders and take writes. The first one keeps running.
func (f *fork) runSide(s side, copied, other *host) {
	for range s.elections {
		f.end(other)
		f.Pass(settleTime)
		f.launch(other)
		f.Pass(settleTime)
	}
	f.Pass(settleTime)
	for _, name := range f.tally.machines {
		for range s.writes[name] {
			f.written++
			mark := fmt.Sprintf("<%s:%d>", name, f.written)
			if _, err := copied.call(name, "mark", time.Second, mark); err != nil {
				break // the node of the machine with one replica may be down
			}
			f.marks = append(f.marks, mark)
		}
	}
	// Without this pause, a node may not know what is committed.
	f.Pass(whole.Pick(f.World, 0, 2*time.Second, 2*time.Second))
}
