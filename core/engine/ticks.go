package engine

import "github.com/tidelock-raft/tidelock/core"

// An idle group gets its ticks late: all that it has missed, before its next event. It thus sees
// the same sequence of ticks and events as if it got each in time. A leader is woken for its
// heartbeats, which all groups send in the same tick, and a follower for its election timeout.

// maxCatchUpTicks limits the missed ticks that one Step makes up for, for example after the
// computer was suspended.
const maxCatchUpTicks = 100

// NextTick returns when Step must be called next, even without events.
func (e *Engine) NextTick() core.Instant { return e.lastTick + core.Instant(e.config.Tick) }

// tick runs the ticks that have become due since the last Step.
func (e *Engine) tick(now core.Instant, out *Effects) {
	interval := core.Instant(e.config.Tick)
	if e.lastTick == 0 {
		e.lastTick = now
	}
	for n := 0; now-e.lastTick >= interval; n++ {
		if n == maxCatchUpTicks {
			e.lastTick = now
			break
		}
		e.lastTick += interval
		e.ticks++
		if e.ticks%e.config.DigestTicks == 0 {
			e.measurePeriod()
		}
		e.wake()
		for _, g := range e.dirty { // none may be late: raft ignores ticks in the Step of a heartbeat
			e.catchUp(g)
		}
		e.forwards.tick(e.config.ForwardTicks, out)
	}
}

// wake touches the groups that need the newest tick. Only in the tick of the heartbeats does it
// look at all groups.
func (e *Engine) wake() {
	if e.ticks >= e.nextBeat {
		e.nextBeat = e.ticks + e.config.Raft.HeartbeatTicks
		for _, g := range e.groups {
			if g.wakeAt < e.nextBeat {
				e.touch(g)
			}
		}
	}
	for _, g := range e.awake {
		g.isAwake = false
		e.touch(g)
	}
	clear(e.awake)
	e.awake = e.awake[:0]
}

// catchUp gives a group the ticks that it has not had yet.
func (e *Engine) catchUp(g *group) {
	for ; g.ticks < e.ticks; g.ticks++ {
		g.raft.Tick()
		e.tickReadiness(g)
		g.tickClock(e.moment())
		g.tickAudit(e.out)
		g.replay.tick(g, e.out)
		g.tickSaving(e.out)
		g.aging.tick(g)
		g.due.tick(e.moment(), e.out)
		g.repair.tick(g, e.moment(), e.out)
		g.tickResync(e.out)
		g.tickTransfer()
		g.tickBrake(e.out)
		g.tickRelief()
		g.roll.tick()
		g.tickReads(e.config.ForwardTicks, e.out)
		g.tickRest()
		g.needed.tick(g)
	}
}

// schedule determines the next tick that a group needs in time.
func (e *Engine) schedule(g *group) {
	g.wakeAt = e.ticks + 1
	if g.isIdle() {
		g.wakeAt += g.raft.QuietTicks()
	}
	if g.wakeAt < e.nextBeat && !g.isAwake {
		g.isAwake, e.awake = true, append(e.awake, g)
	}
}

// isIdle reports whether the group has had no entries for a while, and no caller waits for it.
func (g *group) isIdle() bool {
	return g.audit.idle > g.config.DigestTicks && g.id != core.DefaultGroup &&
		len(g.batch)+len(g.gathered)+len(g.ready)+g.asked.Len() == 0 &&
		g.leaderTransfer == nil && g.roll == nil && !g.resync.wanted && !g.brake.isOn
}
