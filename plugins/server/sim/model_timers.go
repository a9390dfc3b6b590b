package sim

import (
	"fmt"
	"math"
	"slices"
)

// retryPausesMS are the pauses before the retries of a held timer, as the manual states them.
var retryPausesMS = []int64{10_000, 60_000, 600_000, 3_600_000}

// noTime is the time of something that does not happen.
const noTime = math.MaxInt64

// modelTimer is a timer of machines/timers.lua that is pending or held.
type modelTimer struct {
	id         string
	token      int64 // what its command reports when it succeeds
	next       int64 // when it is due, or when its retry is; or noTime
	chains     bool  // its command sets another timer
	isSchedule bool
	passed     int64 // until when the later times of its schedule are counted

	isHeld  bool
	retries int  // that have been planned
	isOwed  bool // the script has changed since it last ran
}

// timersModel is the timers of machines/timers.lua, in a plain list.
type timersModel struct {
	w      *World
	timers []*modelTimer
	holds  bool
	now    int64 // the time of the current entry, in milliseconds

	period   int64       // of the schedule; zero: there is none
	nextTick int64       // when its next timer must be due
	heldTick *modelTimer // its newest run that was held

	tracksRuns bool  // each time of the schedule runs, is held, or is reported
	unreported int64 // the times that have passed in this entry without a run or a report
}

func (m *timersModel) find(is func(*modelTimer) bool) *modelTimer {
	if i := slices.IndexFunc(m.timers, is); i >= 0 {
		return m.timers[i]
	}
	return nil
}

func (m *timersModel) withID(id any) *modelTimer {
	return m.find(func(t *modelTimer) bool { return t.id == id })
}

func (m *timersModel) remove(t *modelTimer) {
	m.timers = slices.DeleteFunc(m.timers, func(other *modelTimer) bool { return other == t })
}

// earliest returns when the first timer has to run.
func (m *timersModel) earliest() int64 {
	first := int64(noTime)
	for _, t := range m.timers {
		first = min(first, t.next)
		if t.isOwed {
			first = min(first, m.now)
		}
	}
	return first
}

// follow takes an event of the script or of the machine. asked is the id of the timer that an
// operator retries, if any.
func (m *timersModel) follow(topic string, about map[string]any, asked string) {
	t := m.withID(about["timer"])
	switch topic {
	case "set":
		t = &modelTimer{id: fmt.Sprint(about["timer"]), token: wholeNumber(about["token"])}
		_, _ = fmt.Sscanf(t.id, "%d-", &t.next) // an id begins with the due time
		t.chains, m.timers = about["chains"] == true, append(m.timers, t)
	case "cancel":
		if about["had"] != (t != nil) {
			m.w.Fail(ruleTimerOnce, "timer.cancel(%v) returns %v", about["timer"], about["had"])
		}
		m.remove(t)
		if t != nil && t.isHeld {
			m.w.countFeature(featureHeldCancelled)
		}
	case "ran":
		t = m.find(func(t *modelTimer) bool { return t.token == wholeNumber(about["token"]) })
		if m.begin(t, about, asked) {
			m.remove(t)
		}
	case "@timer":
		if about["code"] == "skipped" {
			m.unreported -= wholeNumber(about["count"])
		} else if m.begin(t, about, asked) {
			m.failed(t, fmt.Sprint(about["code"]))
		}
	}
}

// begin checks that a timer may run now, and reports whether it exists.
func (m *timersModel) begin(t *modelTimer, about map[string]any, asked string) bool {
	isDue := func(other *modelTimer) bool { return !other.isHeld && other.next <= m.now }
	switch {
	case t == nil:
		m.w.Fail(ruleTimerOnce, "a timer runs that is neither pending nor held: %v", about)
		return false
	case t.id == asked && t.isHeld:
	case t.next > m.now && !t.isOwed:
		m.w.Fail(ruleTimerPunctual, "%+v runs at %d", *t, m.now)
	case t.isHeld && m.find(isDue) != nil:
		m.w.Fail(ruleTimerPunctual, "%+v runs before %+v", *t, *m.find(isDue))
	case t.isOwed:
		m.w.countFeature(featureHeldPushed)
	case t.isSchedule && !t.isHeld:
		m.passTicks(t)
		m.nextTick = m.tickAfterNow()
	}
	t.isOwed = false
	return true
}

// failed ends or holds a timer whose command has failed.
func (m *timersModel) failed(t *modelTimer, code string) {
	if code == "refused" && !t.chains || !m.holds {
		m.remove(t)
		return
	}
	if t.isSchedule && !t.isHeld && !m.tracksRuns {
		if slices.Contains(m.timers, m.heldTick) {
			m.w.countFeature(featureHeldRunReplaced)
		}
		m.remove(m.heldTick)
		m.heldTick = t
	}
	t.isHeld = true
	if t.next > m.now {
		return
	}
	t.next = noTime
	if t.retries < len(retryPausesMS) {
		t.next, t.retries = m.now+retryPausesMS[t.retries], t.retries+1
	} else {
		m.w.countFeature(featureRetriesUsed)
	}
}

// passTicks counts the times of the schedule after its timer that have passed.
func (m *timersModel) passTicks(t *modelTimer) {
	if m.tracksRuns {
		m.unreported += m.now/m.period - max(t.next, t.passed)/m.period
	}
	t.passed = m.now
}

func (m *timersModel) tickAfterNow() int64 { return (m.now/m.period + 1) * m.period }

// changed takes a change of the script, whose schedule has a period.
func (m *timersModel) changed(period int64) {
	for _, t := range m.timers {
		t.isOwed = t.isHeld
	}
	was, tick := m.period, m.find(func(t *modelTimer) bool { return t.isSchedule && !t.isHeld })
	if period != was && tick != nil && tick.next <= m.now {
		m.passTicks(tick)
		if period == 0 && m.tracksRuns {
			m.unreported++
		}
	}
	switch m.period = period; {
	case period == was || period != 0 && tick != nil && tick.next <= m.now:
	case period == 0:
		m.remove(tick)
		m.heldTick = nil
	default:
		m.remove(tick)
		m.nextTick = m.tickAfterNow()
	}
}

// compare checks the timers that the machine lists, and learns the id of the next tick.
func (m *timersModel) compare(listed []listedTimer) {
	if m.unreported != 0 {
		m.w.Fail(ruleTimerKept, "at %d, %d times of the schedule are not reported", m.now, m.unreported)
	}
	var ticks []int64
	for i, l := range listed {
		if l.isSchedule {
			ticks = append(ticks, l.due)
		}
		if l.isSchedule && m.withID(l.id) == nil {
			m.timers = append(m.timers, &modelTimer{id: l.id, token: l.due, next: l.due, isSchedule: true})
		}
		isSame := func(other listedTimer) bool { return other.id == l.id }
		t := m.withID(l.id)
		if t == nil || t.isHeld != l.isHeld || slices.ContainsFunc(listed[:i], isSame) {
			m.w.Fail(ruleTimerOnce, "at %d the machine has %+v, want %+v", m.now, l, t)
		}
	}
	if m.period == 0 && ticks != nil || m.period != 0 && !slices.Equal(ticks, []int64{m.nextTick}) {
		m.w.Fail(ruleScheduled, "at %d its timers are due at %v, want %d for the period %d", m.now,
			ticks, m.nextTick, m.period)
	}
	for _, t := range m.timers {
		if !slices.ContainsFunc(listed, func(l listedTimer) bool { return l.id == t.id }) {
			m.w.Fail(ruleTimerKept, "at %d the machine lacks %+v", m.now, *t)
		}
	}
}
