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
)

// newcomer is the node that joins without the library.
const newcomer core.NodeID = 4

// TestLibraryMoveSeeds lets a node without the library join three nodes whose scripts may have used
// it, and moves replicas under faults. Beside rules 1 and 2 of libraryWorld, it holds:
//
//  5. While no program changes, no node stops.
func TestLibraryMoveSeeds(t *testing.T) {
	runSeeds(t, "whole-library-moves", 8, runLibraryMoveSeed).
		require(8, "comparisons", "replicas placed", "replicas withheld")
}

func runLibraryMoveSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 9))
	w := newLibraryWorld(r, "named")
	w.odd = newcomer
	return w.runWith(t, Options{Nodes: 3, Seed: seed, Log: log}, func() {
		w.Store(w.odd, "") // all members have the library
		w.draw(r.IntN(12), w.push, w.push, w.rollback, w.add, w.add, w.disturb, w.restart, w.mend)
		w.join()
		w.draw(12, w.push, w.rollback, w.add, w.move, w.move, w.move, w.disturb, w.restart, w.mend)
		w.mend()
		w.Pass(10 * time.Second)
		w.compare()
		if slices.Contains(w.Directory().Find(w.machine, directory.Ready).Replicas, newcomer) {
			w.judged["replicas placed"]++
		}
		if w.judged["stops"] > 0 {
			t.Error("rule 5: a node has stopped")
		}
	})
}

// operate runs a command of raft-client, and returns its output.
func (w *libraryWorld) operate(words ...any) string {
	line := strings.TrimSpace(fmt.Sprintln(words...))
	out := operator{w.Cluster}.run("123", line+" --timeout 3s")
	w.note(line, "says:", out)
	return out
}

// join adds the newcomer, whose program lacks the library.
func (w *libraryWorld) join() {
	w.mend()
	h := w.Host(newcomer)
	w.Await("add a node", func() error {
		if out := w.operate("cluster add", h.ID, h.PeerAddr()); !strings.Contains(out, "--join") {
			return fmt.Errorf("cluster add: %s", out)
		}
		return nil
	})
	w.Store(h.ID, "lacks")
	h.Peers, h.Join = []core.NodeID{1, 2, 3}, true
	h.Start()
	w.options.Nodes++
	w.Pass(3 * time.Second)
}

// move asks for a change of the replicas that can bring one to the newcomer.
func (w *libraryWorld) move() {
	id := 1 + w.r.IntN(3)
	out := w.operate(pick(w.r, fmt.Sprint("cluster drain ", id), fmt.Sprint("cluster drain ", id),
		fmt.Sprint("cluster drain --cancel ", id), "cluster rebalance"), "--wait 5s")
	if strings.Contains(out, "not known to have the library") {
		w.judged["replicas withheld"]++
	}
	w.Pass(w.between(0, 3*time.Second))
}

// restart kills all nodes and starts them again. They then know only what their disks have.
func (w *libraryWorld) restart() {
	w.note("kill all")
	for _, id := range w.Running() {
		w.Host(id).Kill()
	}
	w.mend()
}
