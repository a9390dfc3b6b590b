package node

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// gappy is a journal that needs so many steps of compaction.
type gappy struct {
	*journal
	steps, reclaims int
	isBlocked       bool // by a view
}

func (g *gappy) Reclaim()              { g.reclaims++ }
func (g *gappy) NeedsCompaction() bool { return g.steps > 0 }

func (g *gappy) Compact() bool {
	if !g.isBlocked {
		g.steps--
	}
	return !g.isBlocked
}

func newGappyBench(t *testing.T, g *gappy) *bench {
	g.journal = newJournal()
	return newBench(t, func(c *Config) {
		c.Machine = func(core.GroupID) (core.StateMachine, error) { return g, nil }
	})
}

func TestIdleFollowerCompactsOnceItsViewsHaveEnded(t *testing.T) {
	g := &gappy{steps: 100, isBlocked: true}
	b, jobs := newGappyBench(t, g), 0
	for range 2 * compactEvery / tick {
		jobs += len(b.jobs[WorkerApply])
		b.handle(b.work(WorkerApply)...)
	}
	if jobs != 2 {
		t.Errorf("got %d steps beside a view, want 2", jobs)
	}
	g.isBlocked = false
	for range compactEvery/tick + 100 {
		b.handle(b.work(WorkerApply)...)
	}
	if g.steps != 0 || len(b.jobs[WorkerApply]) != 0 {
		t.Errorf("%d steps and %d jobs are left", g.steps, len(b.jobs[WorkerApply]))
	}
}

func TestBusyMachineReclaimsAfterItsBatch(t *testing.T) {
	g := new(gappy)
	b := newGappyBench(t, g)
	b.stale(answers{}, 0, 1)
	b.machines[0].reclaim()
	done := b.work(WorkerApply)
	if g.reclaims != 0 {
		t.Error("the machine has reclaimed before the end of its batch was handled")
	}
	b.handle(done...)
	b.work(WorkerApply)
	if g.reclaims != 1 {
		t.Errorf("got %d calls of Reclaim, want 1", g.reclaims)
	}
}
