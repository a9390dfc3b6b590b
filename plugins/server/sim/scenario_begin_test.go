package sim

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestTwoEmptyDisksBeginNothing starts node 3 for the first time after node 2 has lost its disk.
// Both logs are empty and the two nodes are a majority, but node 1 has acknowledged a write. They
// must not bootstrap the group again. It continues when an operator admits the disk of node 3.
func TestTwoEmptyDisksBeginNothing(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, err := New(Options{Nodes: 3, Votes: VotesOfDisks, Seed: seed})
			if err != nil {
				t.Fatal(err)
			}
			w.watch()
			s := &stage{t, w}
			s.kill(3)
			w.Host(3).Wipe()
			s.ok(w.Install(10 * Second))
			s.put("precious", 1)
			s.kill(2)
			w.Host(2).Wipe()
			s.start(2)
			s.start(3)
			s.run(30 * Second)
			if l := w.Leader(); l != nil {
				s.Errorf("node %d leads without the write", l.ID)
			}
			admission, err := json.Marshal(core.Admission{Node: 3, Disk: w.Host(3).diskID})
			s.ok(err)
			w.Host(1).Submit(core.Request{
				Group: core.DefaultGroup, Kind: core.RequestAdmit, Data: admission, Local: true,
				Caller: upgrader{w},
			})
			s.holds("precious", 1)
			s.agree()
		})
	}
}
