package whole_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// Examples of a load, a fault and a checker. A new part goes into Parts of its package.

// visits is a load. It places its machine before the nodes start, and then starts clients that use
// the entrance of the seed.
func visits() whole.Part {
	var m *whole.Machine
	return whole.Part{
		Name: "visits", Kind: whole.Work, Odds: 20, Entrances: rules.Entrances(),
		Needs:   []whole.Trait{whole.Kept}, // a restore would lose writes
		Prepare: func(w *whole.World) { m = w.Place("visits", rules.Script(1)) },
		Start: func(w *whole.World) whole.Load {
			clients := rules.StartWriter(w.Create(m), w.Truth, m.Name)
			w.Cleanup(clients.Stop)
			return whole.Load{Tell: clients.Tell, Finish: func() []rules.Verdict {
				return []rules.Verdict{clients.End(true)}
			}}
		},
	}
}

// flapping is a fault. It changes the truth first and the cluster then, as faults.End and
// faults.Restart do. The end of a round heals nodes, links and clocks; undo anything else by
// World.AfterHeal, and call World.Unsettle for work that outlasts the round.
func flapping() whole.Part {
	flap := func(w *whole.World) bool {
		id := w.Shuffled()[0]
		if !faults.End(w, "flap", rules.Killed, id) {
			return false // another fault has this node
		}
		w.Pass(w.Between(0, time.Second))
		faults.Restart(w, id)
		return true
	}
	return whole.Part{Name: "flapping", Kind: whole.Fault, Odds: 30, Strikes: []whole.Strike{
		{Name: "kill and start one", Weight: 2, Begin: flap},
	}}
}

// calmTerms is a checker. It records each observation with a judge.
func calmTerms() whole.Part {
	return whole.Part{Name: "calm-terms", Odds: 100, Start: func(w *whole.World) whole.Load {
		j := w.Judge("terms", "A cluster without faults holds no election.")
		return whole.Load{Finish: func() []rules.Verdict {
			h := w.Host(w.IDs()[0])
			before := h.Group().Term
			w.Pass(5 * time.Second)
			j.Holds("terms", h.Group().Term == before, "term %d follows %d", h.Group().Term, before)
			return nil
		}}
	}}
}

func TestExamplePartsRun(t *testing.T) {
	parts := []whole.Part{visits(), flapping(), calmTerms()}
	p, err := whole.Draw(1, parts, whole.Selection{With: []string{"visits:HTTP", "flapping"}})
	if err != nil {
		t.Fatal(err)
	}
	r, judged := whole.RunSeed(t, p, nil), map[string]int{}
	for _, v := range r.Verdicts {
		add(judged, v.Judged)
		if v.Err() != nil {
			t.Errorf("%v\n%s", v.Err(), r.Story)
		}
	}
	if judged["terms"] == 0 || judged["records in the ledger"] == 0 || len(r.Struck) == 0 {
		t.Errorf("got %v after %v, want that all three parts have worked", judged, r.Struck)
	}
}

// TestSeedIsShrunkToThePartsThatMatter has a checker that fails only beside one fault.
func TestSeedIsShrunkToThePartsThatMatter(t *testing.T) {
	parts := func() []whole.Part {
		broken := whole.Part{Name: "broken", Start: func(w *whole.World) whole.Load {
			w.Judge("broken", "").Holds("starts", !w.Has("flapping"), "it has met flapping")
			w.Abort()
			return whole.Load{}
		}}
		return []whole.Part{broken, visits(), flapping(), calmTerms()}
	}
	p, err := whole.Draw(1, parts(), whole.Selection{With: expand("broken,visits,flapping")})
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(shrink(t, parts, p, "broken").Names()); got != "[broken flapping]" {
		t.Errorf("got %s, want [broken flapping]", got)
	}
}
