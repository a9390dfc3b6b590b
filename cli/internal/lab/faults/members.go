package faults

import (
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

func replacements() whole.Part {
	return whole.Part{
		Name: "replacements", Kind: whole.Command, Odds: 30,
		Breaks: []whole.Trait{whole.SameMembers}, Needs: []whole.Trait{whole.SameMachines},
		Strikes: []whole.Strike{
			replacing("replace one", 2, one), replacing("replace all", 1, everyone),
		},
	}
}

// replacing returns a procedure that adds a node and removes another, for some members. The first
// new node joins under the faults of the round.
func replacing(name string, weight int, count func(int) int) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, AtRest: true, Begin: func(w *whole.World) bool {
		ids := w.Shuffled()
		joined := Join(w)
		w.AfterHeal(func() {
			for i, old := range ids[:count(len(ids))] {
				if i > 0 {
					joined = Join(w)
				}
				w.AwaitVoter(joined)
				Retire(w, old)
			}
		})
		return true
	}}
}

// Join starts a new node and adds it to a cluster that has a leader. It does not vote yet.
func Join(w *whole.World) core.NodeID {
	h := w.NewMember()
	w.Unsettle(fmt.Sprint("add node ", h.ID))
	h.Start()
	w.AwaitMember(h.ID, true, "cluster add", h.ID, h.PeerAddr())
	return h.ID
}

// Retire drains a node of a cluster without faults, removes it, and kills it.
func Retire(w *whole.World, id core.NodeID) {
	w.Pass(w.Between(2*time.Second, 3*time.Second)) // a watch asks for the members each second
	if len(w.Rest().Groups) > 0 {
		w.Must("cluster drain --wait 4s", id)
		w.Rest()
	}
	words := []any{"cluster remove", id}
	if len(w.IDs())%2 == 1 { // one voter less tolerates fewer failures
		words = append(words, "--force")
	}
	w.AwaitMember(id, false, words...)
	w.Pass(w.Between(0, time.Second)) // clients still use it
	w.Forget(id)
	w.Host(id).Kill()
}
