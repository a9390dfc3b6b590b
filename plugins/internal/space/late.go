package space

import (
	"time"

	"github.com/tidelock-raft/tidelock/core/session"
)

const (
	// lateBy is the least delay of a schedule at which one of its times is skipped.
	lateBy = time.Minute
	// ampleGrowth is more than the timers of one entry store within the default limits of a script.
	ampleGrowth = 256 << 20
	// ampleCall is the memory with which a bound lets a call allocate all that a script may allow.
	ampleCall = (512 << 20) / 3 * 4
)

// MayOmit reports whether a command runs without its bound below core.LevelStandingBounds. There,
// no replica emits the event for skipped times under a bound. So timers that are late enough to
// skip a time get none while there is ample room. now is in Unix ns.
func MayOmit(c Command, b *session.Bound, now int64) bool {
	m := c.Machine
	if !c.IsFire || m.Timers == nil || m.Counted == nil {
		return false
	}
	due, ok := m.Timers.NextTimer() // zero: it has rows to sort or convert, which needs the bound
	if !ok || due == 0 || due > (now-int64(lateBy))/1e6 {
		return false
	}
	size, _ := m.Counted.Size()
	size += m.Counted.EventBytes()
	return b.Bytes-size >= ampleGrowth && (b.Memory.Peak == 0 || b.Memory.Peak-size >= ampleCall)
}
