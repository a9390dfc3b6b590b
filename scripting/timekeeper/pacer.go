package timekeeper

import (
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	// pacePeriod is the time between two looks at the disks and the timers while a conversion waits.
	pacePeriod = 100 * time.Millisecond
	// lastingRoom is how long there must be room before it continues. The disks of followers seem to
	// have some between the leader's snapshot of the converted rows and their own.
	lastingRoom = 3 * time.Second
)

// converter is a machine that converts rows in steps.
type converter interface {
	GrowingConversion() (name string, growth int64)
	NextDue() (ms int64, ok bool)
}

var _ converter = (*scripting.Machine)(nil)

// pacer withholds the steps of a conversion while the disks have no room for its growth. Timers
// still fire, because they may delete, and each of their entries takes a step.
type pacer struct {
	machine converter              // nil: no step is withheld
	hasRoom func(bytes int64) bool // see Keeper.PaceBy

	lackedAt time.Time // when hasRoom has last denied a step
	isHeld   atomic.Bool
}

// PaceBy makes a conversion wait while hasRoom denies that the machine may grow by so many bytes.
// It is called before Start.
func (k *Keeper) PaceBy(hasRoom func(bytes int64) bool) {
	k.pacer.machine, _ = k.machine.(converter)
	k.pacer.hasRoom = hasRoom
}

// HeldConversion returns the map whose conversion waits because of PaceBy, or an empty string. It
// may be called from any goroutine.
func (k *Keeper) HeldConversion() (name string) {
	if k.pacer.isHeld.Load() {
		name, _ = k.pacer.machine.GrowingConversion()
	}
	return name
}

// step decides whether the next step of a conversion waits, and if so sets the timer to ask again.
func (p *pacer) step(timer *time.Timer) {
	if p.machine == nil {
		return
	}
	_, growth := p.machine.GrowingConversion()
	if growth > 0 && !p.hasRoom(growth) {
		p.lackedAt = time.Now()
	}
	isHeld := growth > 0 && time.Since(p.lackedAt) < lastingRoom
	p.isHeld.Store(isHeld)
	if isHeld {
		timer.Reset(pacePeriod)
	}
}

// nextTimer is Machine.NextTimer without the steps that wait.
func (k *Keeper) nextTimer() (ms int64, ok bool) {
	if k.pacer.isHeld.Load() {
		return k.pacer.machine.NextDue()
	}
	return k.machine.NextTimer()
}
