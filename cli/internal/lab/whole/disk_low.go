package whole

import (
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
)

// reportTime is the longest time that cluster why takes, if nodes do not answer.
const reportTime = 15 * time.Second

// WasDiskLow reports whether the disk of a node has been almost full within the time of a report.
// All goroutines may call it.
func (c *Cluster) WasDiskLow(id core.NodeID) bool {
	found, ok := c.volumes.Load(id)
	if !ok {
		return rules.IsRealDiskLow(c.Dir)
	}
	v := found.(*Volume)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.noteLow()
	return time.Since(time.Unix(0, v.disk.lowAt.Load())) <= reportTime
}

// noteLow records the time if the disk is almost full. It is called with v.mu held, before space
// is freed.
//
// A disk is almost full without inodes, with less than a quarter free, or with less than 1.5 times
// "the next snapshot plus the reserve" of docs/operate/capacity.md. The files of the node stand for
// that snapshot, and the reserve is at most an eighth.
func (v *Volume) noteLow() {
	d := v.disk
	if d.lacksInodes.Load() || v.free() < max(d.Size/4, (v.used+d.Size/8)*3/2) {
		d.lowAt.Store(time.Now().UnixNano())
	}
}
