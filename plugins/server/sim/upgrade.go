package sim

import (
	"encoding/json"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// upgrader requests core.ServedLevel until it is committed, as every server does.
type upgrader struct{ w *World }

// upgrade restarts one host after the other as a node of this release, on the data of the first:
// it names its disk, and takes no commands until the level is raised.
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
	if w.oracle == nil || w.oracle.membership.FeatureLevel() >= core.ServedLevel {
		return
	}
	if h := w.Leader(); h != nil {
		data, err := json.Marshal(core.Change{Level: core.ServedLevel})
		if err != nil {
			w.Fail("workload", "encode a change: %v", err)
			return
		}
		h.Submit(core.Request{Group: core.DefaultGroup, Kind: core.RequestChange, Data: data,
			Local: true, Caller: u})
	} else {
		u.restartWaiting()
	}
	w.After(Second/2, u.ask)
}

// restartWaiting restarts a node that waits for an old member although none runs any more, as its
// status tells an operator to do.
func (u upgrader) restartWaiting() {
	if slices.ContainsFunc(u.w.Hosts, func(h *Host) bool { return !h.namesDisk }) {
		return
	}
	for _, h := range u.w.Hosts {
		if h.Up() && h.Status().UnreadyCause == core.UnreadyOldMember {
			h.end(StopKill)
			h.tryStart()
			return
		}
	}
}

// Replied implements core.Caller. The log shows the result.
func (upgrader) Replied(uint64, core.Reply) {}
