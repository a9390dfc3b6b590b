package capacitysim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// faults strike a host that is not away, for a span of time.
var faults = []func(*host, core.Instant){
	(*host).restart, (*host).cutOff, (*host).pause,
	(*host).takeMemory, (*host).lowerLimit, (*host).takeDisk, (*host).takeDisk,
}

// strike lets faults strike until all is healed.
func (w *world) strike() {
	w.Repeat(w.Span(second, 5*second), func() bool {
		if h := draw(w, w.hosts...); !h.isAway && !w.isHealed {
			draw(w, faults...)(h, w.Span(millisecond, draw(w, second, 4*second, 8*second)))
		}
		return !w.isHealed
	})
}

// strikeAfterStalls lets hosts fail one after the other while the first is stalled for memory. The
// majority then needs the stalled host, whose log may be the longest.
func (w *world) strikeAfterStalls() {
	w.Repeat(lookEvery, func() bool {
		isCalm := w.Now() > w.struckAt+second/2 && !w.isHealed
		if isCalm && w.hosts[0].lacksMemory && w.Chance(0.2) {
			if h := draw(w, w.hosts...); !h.isAway {
				draw(w, faults[:3]...)(h, w.Span(second/2, 4*second))
			}
		}
		return !w.isHealed
	})
}

func (h *host) restart(span core.Instant) {
	h.leave("stops", restarted)
	h.stop()
	h.w.After(span, h.start)
}

func (h *host) cutOff(span core.Instant) {
	h.leave("is cut off", separated)
	h.w.After(span, h.w.Network.Separate(virtual.EveryGroup, h.id))
	h.w.After(span, h.comeBack)
}

func (h *host) pause(span core.Instant) {
	h.leave("is paused", paused)
	h.process.Pause(span)
	h.w.After(span, h.comeBack)
}

func (h *host) leave(how string, c counter) {
	h.w.Logf("node %d %s", h.id, how)
	h.w.count(c)
	h.setAway(true)
}

func (h *host) comeBack() {
	h.w.Logf("node %d is back", h.id)
	h.setAway(false)
}

func (h *host) takeMemory(span core.Instant) {
	h.w.count(memoryTaken)
	h.squeeze("memory", &h.neighbour, h.drawFreeMemory(), span)
}

func (h *host) lowerLimit(span core.Instant) {
	h.w.count(limitLowered)
	h.squeeze("limit", &h.limit, -h.drawFreeMemory(), span)
}

// drawFreeMemory draws an amount of memory that is not in use, and notes that it is taken.
func (h *host) drawFreeMemory() int64 {
	h.tolerateLoss()
	free := max(h.limit-h.used(), 0)
	return h.w.between(free/4, free*9/10+1)
}

// takeDisk lets the neighbour take some of the free space, or all of it and some that becomes free.
func (h *host) takeDisk(span core.Instant) {
	h.w.count(diskTaken)
	free := h.disk.free()
	h.squeeze("disk", &h.disk.neighbour, h.w.between(free/4, free*5/4+1), span)
}

// squeeze changes an amount of the host for a span of time, and a little longer.
func (h *host) squeeze(what string, amount *int64, by int64, span core.Instant) {
	h.w.Logf("node %d loses %d KiB of its %s", h.id, max(by, -by)/kib, what)
	*amount += by
	h.w.After(span+second, func() {
		h.w.Logf("node %d regains %d KiB of its %s", h.id, max(by, -by)/kib, what)
		*amount -= by
	})
}
