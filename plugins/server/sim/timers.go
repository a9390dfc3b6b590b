package sim

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// timekeeper submits the command that fires timers, like scripting/timekeeper for real nodes. Each
// host submits it when the first timer of its machine is due. A follower's command is refused, and
// it retries later. A timekeeper belongs to one incarnation of a host.
type timekeeper struct {
	h           *Host
	incarnation uint32
	asked       int64 // the timer for which a command was submitted, ms
	waiting     bool
	notBefore   core.Instant
	looks       uint64 // number of calls of look; only the newest takes effect
	log         core.LogClock
}

// Pauses of scripting/timekeeper.
const (
	keeperFollows = Second / 5
	keeperRetries = Second / 20
	keeperAgain   = Second / 100
	keeperSleeps  = Minute
)

// runTimers starts a timekeeper for the machine.
func (h *Host) runTimers() {
	k := &timekeeper{h: h, incarnation: h.incarnation}
	h.Machine.OnTimer(func() { k.look(0) })
	k.look(0)
}

// look checks the timers after a delay.
func (k *timekeeper) look(wait core.Instant) {
	k.looks++
	number := k.looks
	k.h.w.After(max(wait, k.h.paused-k.h.w.now, 0), func() {
		if k.h.incarnation == k.incarnation && k.looks == number && !k.waiting {
			k.ask()
		}
	})
}

func (k *timekeeper) ask() {
	ms, ok := k.h.Machine.NextTimer()
	if !ok {
		return // OnTimer reports a new timer
	}
	k.log.Saw(k.h.Now(), k.h.Machine.LastTime())
	log := k.log.Read(k.h.Now(), k.h.Wall())
	due := k.h.Clock.span(core.Instant(ms*int64(Millisecond) - log))
	if wait := max(min(due, keeperSleeps), k.notBefore-k.h.w.now); wait > 0 {
		k.look(wait)
		return
	}
	k.waiting, k.asked = true, ms
	k.h.Submit(core.Request{Group: core.DefaultGroup, Kind: core.RequestCommand, Local: true,
		Data: scripting.Fire(), Caller: k})
}

// Replied implements core.Caller.
func (k *timekeeper) Replied(_ uint64, r core.Reply) {
	if k.h.incarnation != k.incarnation {
		return
	}
	ms, ok := k.h.Machine.NextTimer()
	pause := core.Instant(0)
	if r.Err == nil {
		k.log = core.LogClock{} // the command has updated the time of the log
	}
	switch {
	case errors.Is(r.Err, core.ErrNotLeader):
		pause = keeperFollows
	case r.Err != nil:
		pause = keeperRetries
	case r.Result.Failure != nil || ok && ms == k.asked:
		pause = keeperAgain
	default:
		k.h.w.countState(StateFired)
	}
	if r.Err == nil {
		pause = max(pause, k.h.w.application.stepPause())
	}
	k.waiting, k.notBefore = false, k.h.w.now+pause
	k.look(pause)
}
