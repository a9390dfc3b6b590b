package sim

import (
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
)

// upgrader requests the newest feature level, which names disks, until it is committed.
type upgrader struct{ w *World }

// upgrade restarts each host so that it names its disk, and then lets the leader add the disks to
// the membership.
func (w *World) upgrade() {
	w.namesDisks = true
	for i, h := range w.Hosts {
		w.After(core.Instant(i)*Second/5, func() {
			h.namesDisk = true
			if h.Up() {
				h.end(StopKill)
				h.tryStart()
			}
		})
	}
	upgrader{w}.ask()
}

func (u upgrader) ask() {
	w := u.w
	if w.changesClosed() || w.oracle == nil || w.oracle.membership.Placed {
		return
	}
	if h := w.Leader(); h != nil {
		data, err := json.Marshal(core.Change{Level: core.NewestFeatureLevel()})
		if err != nil {
			w.Fail("workload", "encode a change: %v", err)
			return
		}
		h.Submit(core.Request{Group: core.DefaultGroup, Kind: core.RequestChange, Data: data,
			Local: true, Caller: u})
	}
	w.After(Second/2, u.ask)
}

// Replied implements core.Caller. The log shows the result.
func (upgrader) Replied(uint64, core.Reply) {}
