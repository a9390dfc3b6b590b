package sim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func init() {
	register(FaultKill, class{name: "kill", perMinute: 6, minSpan: shortest, maxSpan: longest,
		begin: striking(StopKill), end: revive})
	register(FaultKillInside, class{name: "kill inside an operation", perMinute: 6, minSpan: shortest,
		maxSpan: longest, draw: drawInside, operation: inside(StopKill), end: revive})
	register(FaultPower, class{name: "power cut", perMinute: 6, minSpan: shortest, maxSpan: longest,
		begin: striking(StopPower), end: revive})
	register(FaultPowerInside, class{name: "power cut inside an operation", perMinute: 6,
		minSpan: shortest, maxSpan: longest, draw: drawInside, operation: inside(StopPower), end: revive})
	register(FaultPowerTwice, class{name: "power cut during recovery", perMinute: 4, minSpan: shortest,
		maxSpan: longest, draw: drawInside, begin: striking(StopPower), end: twice})
	register(FaultPowerAll, class{name: "power cut of several", perMinute: 2, minSpan: shortest,
		maxSpan: 10 * Second, draw: drawSet, begin: powerAll, end: reviveAll})
	register(FaultPause, class{name: "pause", perMinute: 6, minSpan: 10 * Millisecond,
		maxSpan: longest, begin: pause})
	register(FaultSlowApply, class{name: "slow apply", perMinute: 3, draw: drawSlow})
	register(FaultDrift, class{name: "clock drift", maxSpan: Hour, draw: drawDrift, begin: drift,
		end: undrift})
	register(FaultJump, class{name: "wall clock jump", perMinute: 4, draw: drawJump, begin: jump})
	register(FaultSuspend, class{name: "suspend", perMinute: 3, minSpan: 10 * Millisecond,
		maxSpan: longest, begin: suspend})
}

// Limits of the time that a host is down or paused.
const (
	shortest = Second / 10
	longest  = Minute
)

func revive(w *World, a *activeFault) { w.Host(a.Node).tryStart() }

func drawNothing(*drawer, *Fault) {}

// drawHost draws the host. In half of the cases it is the leader at the start of the fault.
func drawHost(d *drawer, f *Fault) {
	if d.rng.IntN(2) == 0 {
		f.Node = d.host()
	}
}

func drawInside(d *drawer, f *Fault) {
	drawHost(d, f)
	f.Number = 1 + d.rng.Uint64N(40)
}

func striking(how StopKind) func(w *World, a *activeFault) {
	return func(w *World, a *activeFault) {
		if h := w.Host(a.Node); h.Up() {
			w.countFault(a.Kind)
			h.end(how)
		}
	}
}

// inside stops the host during the disk operation Number.
func inside(how StopKind) func(h *Host, a *activeFault, op vfs.Op) error {
	return func(h *Host, a *activeFault, _ vfs.Op) error {
		if a.count++; a.count < a.Number {
			return nil
		}
		a.spent = true
		h.end(how)
		return errCut
	}
}

// twice cuts the power during the next start. The start after that succeeds.
func twice(w *World, a *activeFault) {
	h := w.Host(a.Node)
	if h.Up() {
		return
	}
	left, before := a.Number, h.DiskFault
	h.DiskFault = func(vfs.Op) error {
		if left--; left > 0 {
			return nil
		}
		h.DiskFault = before
		w.countFault(a.Kind)
		h.end(StopPower)
		return errCut
	}
	h.tryStart()
	h.DiskFault = before
	h.tryStart()
}

func drawSet(d *drawer, f *Fault) { f.Number = 1 + d.rng.Uint64N(uint64(1)<<d.options.Nodes-1) }

func powerAll(w *World, a *activeFault) {
	for _, h := range w.Hosts {
		if w.inSet(a.Number, h.ID) != 0 && h.Up() {
			w.countFault(a.Kind)
			h.Power()
		}
	}
}

func reviveAll(w *World, a *activeFault) {
	for _, h := range w.Hosts {
		if w.inSet(a.Number, h.ID) != 0 {
			h.tryStart()
		}
	}
}

func pause(w *World, a *activeFault) {
	w.countFault(a.Kind)
	w.Host(a.Node).Pause(a.Until - a.At)
}

func drawSlow(d *drawer, f *Fault) {
	drawHost(d, f)
	f.Span = d.span(Millisecond, 200*Millisecond)
}

func drawDrift(d *drawer, f *Fault) {
	f.Node = d.host()
	f.Rate = 0.1*d.rng.Float64() - 0.05
}

func drift(w *World, a *activeFault) {
	w.countFault(a.Kind)
	w.exceedDrift(max(a.Rate, -a.Rate))
	w.Host(a.Node).Clock.pace(w.now, a.Rate)
}

// exceedDrift notes the drift of a clock. Reads under leases are no longer linearizable once it
// exceeds the promised limit.
func (w *World) exceedDrift(rate float64) {
	promised := w.Options.Engine.ClockDriftPPM
	if w.driftExceeded == 0 && promised > 0 && rate*1e6 > float64(promised) {
		w.driftExceeded = w.now
	}
}

func undrift(w *World, a *activeFault) { w.Host(a.Node).Clock.pace(w.now, 0) }

func drawJump(d *drawer, f *Fault) {
	drawHost(d, f)
	f.Span = core.Instant(d.rng.Int64N(int64(10*Hour))) - 5*Hour
}

func jump(w *World, a *activeFault) {
	w.countFault(a.Kind)
	if w.Host(a.Node).Clock.jump(w.now, a.Span) {
		w.exceedDrift(1)
	}
}

// suspend stops the process and the monotonic clock.
func suspend(w *World, a *activeFault) {
	h := w.Host(a.Node)
	w.countFault(a.Kind)
	if h.Clock.suspend(w.now, a.Until-a.At) {
		w.exceedDrift(1)
	}
	h.Pause(a.Until - a.At)
}
