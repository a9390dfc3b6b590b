// Package timekeeper (not meant for users) proposes the commands that fire the timers of a machine
// when they are due.
//
// Timers are replicated state, and a command in the log fires them. Each node runs a Keeper, which
// submits that command to its own node when a timer is due. Only the leader accepts it. The other
// Keepers submit it again, more slowly, while the timer is overdue, so that a new leader fires it.
// Without a timer, a Keeper sleeps until the machine has one. A machine with rows to free reports a
// timer that stays due; the pause after each command leaves time for the commands of clients.
//
// The leader's Keeper also proposes the seeds of a script that draws numbers, and resumes the
// timers and answers that wait for room. It asks for no step of a conversion for which the disks
// have no room.
package timekeeper

import (
	"errors"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Machine has timers; *scripting.Machine is one.
type Machine interface {
	// NextTimer returns when the next timer is due, in milliseconds since 1970, if there is one.
	NextTimer() (ms int64, ok bool)
	// OnTimer has f called when the result of NextTimer has changed.
	OnTimer(f func())
}

// Timed is a Machine that knows the time of its log. That may be ahead of the wall clock, after a
// leader whose clock was fast.
type Timed interface {
	Machine
	LastTime() int64 // Entry.Time of the last command applied, Unix nanoseconds; zero: unknown
}

var _ Timed = (*scripting.Machine)(nil)

// Clock is the part of a core.Clock that reads the time of day.
type Clock interface {
	Wall() int64 // Unix nanoseconds
}

// Settable is a Clock that reports when it is set. With others, a Keeper may take a minute to
// notice.
type Settable interface {
	Clock
	OnSet(f func()) // has f, which does not block, called after each change
}

const (
	// follow is the pause after a reply that another node leads.
	follow = 200 * time.Millisecond
	// retry is the pause after the node was busy, or did not know the outcome.
	retry = 50 * time.Millisecond
	// again is the pause after a command that has not changed the next timer.
	again = 10 * time.Millisecond
	// maxSleep is the longest sleep, because the clock may be set meanwhile.
	maxSleep = time.Minute
)

// Keeper watches the timers of one replica.
type Keeper struct {
	group   core.GroupID
	machine Machine
	changed chan struct{}   // capacity 1
	replies chan core.Reply // capacity 1; at most one command is outstanding
	seeder  seeder
	resumer resumer
	pacer   *pacer // a pointer keeps Keeper comparable

	start sync.Once
	stop  chan struct{} // closed by Close
	close sync.Once
	ended chan struct{} // closed when the goroutine has ended
}

// New returns a Keeper of a machine that has not been used yet. It does nothing before Start.
func New(group core.GroupID, m Machine) *Keeper {
	k := &Keeper{
		group: group, machine: m, pacer: new(pacer),
		changed: make(chan struct{}, 1), replies: make(chan core.Reply, 1),
		stop: make(chan struct{}), ended: make(chan struct{}),
	}
	k.seeder = seeder{group: group, replies: make(chan core.Reply, 1)}
	k.seeder.machine, _ = m.(drawer)
	k.resumer = resumer{group: group, replied: make(chan struct{}, 1)}
	k.resumer.machine, _ = m.(awaiter)
	m.OnTimer(k.wake)
	return k
}

// Start starts the Keeper, which submits commands to s. Further calls do nothing.
func (k *Keeper) Start(s core.Service, c Clock) {
	k.start.Do(func() { go k.run(s, c) }) // ended by Close, or by the node's end
}

// Close stops the Keeper and waits for its goroutine. It is called while the node still answers, or
// after it has answered all requests.
func (k *Keeper) Close() {
	k.close.Do(func() { close(k.stop) })
	k.start.Do(func() { close(k.ended) }) // never started
	<-k.ended
}

// wake wakes the goroutine. It does not block, because the machine calls it while it applies.
func (k *Keeper) wake() {
	select {
	case k.changed <- struct{}{}:
	default:
	}
}

// Replied receives the outcome of the command; see core.Caller.
func (k *Keeper) Replied(_ uint64, r core.Reply) { k.replies <- r }

func (k *Keeper) run(s core.Service, c Clock) {
	defer close(k.ended)
	if settable, ok := c.(Settable); ok {
		settable.OnSet(k.wake)
	}
	timer, seedTimer, resumeTimer := time.NewTimer(0), time.NewTimer(0), time.NewTimer(0)
	paceTimer := time.NewTimer(0)
	defer timer.Stop()
	defer seedTimer.Stop()
	defer resumeTimer.Stop()
	defer paceTimer.Stop()
	var asked int64         // when the timer is due for which a command is outstanding
	var waiting bool        // for a reply
	var notBefore time.Time // no command is submitted earlier
	log := newLogTime(k.machine, c)
	for {
		select {
		case <-k.stop:
			return
		case <-k.changed:
		case <-timer.C:
		case <-seedTimer.C:
		case <-resumeTimer.C:
		case <-paceTimer.C:
		case <-k.resumer.replied:
			k.resumer.ended()
		case r := <-k.seeder.replies:
			k.seeder.ended(r)
		case r := <-k.replies:
			if errors.Is(r.Err, core.ErrClosed) {
				return
			}
			if r.Err == nil {
				log.reset() // the command has the current time of the log
			}
			waiting, notBefore = false, time.Now().Add(k.pause(r, asked))
		}
		k.seeder.step(s, seedTimer)
		k.resumer.step(s, resumeTimer)
		k.pacer.step(paceTimer)
		ms, ok := k.nextTimer()
		switch wait := max(log.until(ms), time.Until(notBefore)); {
		case waiting || !ok:
			timer.Stop()
		case wait > 0:
			timer.Reset(wait)
		default:
			waiting, asked = true, ms
			timer.Stop()
			s.Submit([]core.Request{{
				Group: k.group, Kind: core.RequestCommand, Local: true, Data: scripting.Fire(), Caller: k,
			}})
		}
	}
}

// pause returns the pause after a reply.
func (k *Keeper) pause(r core.Reply, asked int64) time.Duration {
	ms, ok := k.nextTimer()
	switch {
	case errors.Is(r.Err, core.ErrNotLeader):
		return follow
	case r.Err != nil:
		return retry
	case r.Result.Failure != nil || ok && ms == asked:
		return again
	}
	return 0
}
