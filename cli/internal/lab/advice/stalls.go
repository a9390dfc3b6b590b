package advice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// stallOnDisk lets another program take the disk of a node that the machines can do without.
func stallOnDisk(o *operator, _ *host) bool {
	h := o.dispensable()
	if h == nil || h.Disk == nil {
		return false
	}
	o.begin(h)
	h.Disk.Seize()
	o.awaitStall(h, core.StalledDisk)
	return true
}

// stallOnMemory lowers the memory limit of such a node to what it uses.
func stallOnMemory(o *operator, _ *host) bool {
	h := o.dispensable()
	if h == nil {
		return false
	}
	o.begin(h)
	limit := h.MemoryLimit.Swap(h.Status().Memory.UsedBytes)
	h.wasSqueezed, h.widen = true, func() { h.MemoryLimit.Store(limit) }
	o.awaitStall(h, core.StalledMemory)
	return true
}

// dispensable returns a node with a replica that may stall, and without the only one of a machine.
// It returns nil if there is none, or other loads would meet the lack of room.
func (o *operator) dispensable() *host {
	if o.hasOtherLoads() || len(o.voters()) < 3 {
		return nil
	}
	ids := o.Rest().Find(replicated, directory.Ready).Replicas
	for _, id := range o.Shuffled() {
		if len(ids) >= 3 && slices.Contains(ids, id) && len(o.OnlyOn(id)) == 0 {
			return o.host(id)
		}
	}
	return nil
}

// awaitStall writes until the replica of a node has stalled.
func (o *operator) awaitStall(h *host, lack string) {
	other := except(o.members(), h)[0]
	o.Await("a stall", func() error {
		o.Pass(time.Second)
		_, err := other.call(replicated, "write", time.Second, "0", strings.Repeat("x", 8<<10))
		if g, _ := o.Replica(h.ID, replicated); g.Stalled != lack {
			return fmt.Errorf("node %d has not stalled for its %s; the last write: %v", h.ID, lack, err)
		}
		return nil
	})
}
