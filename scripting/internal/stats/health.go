package stats

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// A function keeps crashing if either holds:
//   - Its last minStreak calls have crashed, the newest within streakTime.
//   - Within shareTime, at least minCrashes calls have crashed, and one in crashShare.
const (
	minStreak  = 5
	streakTime = 5 * time.Minute

	shareTime  = time.Minute
	minCrashes = 10
	crashShare = 20
)

// maxCrashing is the number of functions that a status lists.
const maxCrashing = 8

// maxCounted is the number of functions that Calls lists.
const maxCounted = 32

// health has the calls of a function in the running script.
type health struct {
	all       core.CallCount
	earlier   core.CallCount // see next
	streak    uint64         // the newest calls that have all crashed
	lastCrash int64
	periods   [shareTime / period]healthPeriod
}

type healthPeriod struct {
	number         int64
	calls, crashes uint64
}

func (h *health) at(t int64) *healthPeriod {
	n := max(t, 0) / int64(period)
	p := &h.periods[n%int64(len(h.periods))]
	if p.number != n {
		*p = healthPeriod{number: n}
	}
	return p
}

func (h *health) crashed(at int64) {
	h.at(at).crashes++
	h.all.Crashes++
	h.lastCrash = at
}

func (h *health) called(t *tally, at int64) {
	h.at(at).calls += t.calls
	h.all.Calls += t.calls
	if t.streak < t.calls {
		h.streak = 0
	}
	h.streak += t.streak
}

// verdict reports whether the function keeps crashing, and the calls that show it.
func (h *health) verdict(now int64) (c core.CrashingFunction, ok bool) {
	if h.streak >= minStreak {
		c.Calls, c.Crashes, c.Until = h.streak, h.streak, h.lastCrash+int64(streakTime)
		if now < c.Until {
			return c, true
		}
	}
	recent, _ := h.recent(now)
	c.Calls, c.Crashes, c.Until = recent.Calls, recent.Crashes, h.lastCrash+int64(shareTime)
	return c, c.Crashes >= minCrashes && c.Crashes*crashShare >= c.Calls
}

// recent returns the calls within shareTime, and the number of periods that have some.
func (h *health) recent(now int64) (c core.CallCount, periods int) {
	for _, p := range h.periods {
		if age := now/int64(period) - p.number; age >= 0 && age < int64(len(h.periods)) {
			c.Calls, c.Crashes = c.Calls+p.calls, c.Crashes+p.crashes
			periods += int(min(p.calls, 1))
		}
	}
	return c, periods
}

// next returns the health with which the next script begins. Its earlier calls are all of this
// script, or the recent ones if these have a higher share of crashes: a fault that has just begun
// is not that of the next script.
func (h *health) next(now int64) health {
	recent, _ := h.recent(now)
	if float64(recent.Crashes)*float64(h.all.Calls) > float64(h.all.Crashes)*float64(recent.Calls) {
		return health{earlier: recent}
	}
	return health{earlier: h.all}
}

// Calls returns the calls of the running script and of the one before, for the maxCounted functions
// with the most crashes and calls. They include replayed calls, but none before a snapshot.
func (r *Recorder) Calls() *core.ScriptCalls {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []core.FunctionCalls
	for k, w := range r.rows {
		if h := &w.health; k.name != Other && h.all.Calls+h.earlier.Calls > 0 {
			_, periods := h.recent(r.timeOf(k.kind, r.now.Load()))
			list = append(list, core.FunctionCalls{
				Name: k.name, Kind: string(k.kind), Now: h.all, Earlier: h.earlier, Periods: periods,
			})
		}
	}
	slices.SortFunc(list, func(a, b core.FunctionCalls) int {
		return cmp.Or(cmp.Compare(b.Now.Crashes+b.Earlier.Crashes, a.Now.Crashes+a.Earlier.Crashes),
			cmp.Compare(b.Now.Calls+b.Earlier.Calls, a.Now.Calls+a.Earlier.Calls),
			cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	return &core.ScriptCalls{Installed: r.installed, Functions: list[:min(len(list), maxCounted)]}
}

// Crashing returns the functions that keep crashing, those with the most crashes first.
func (r *Recorder) Crashing() (list []core.CrashingFunction) {
	now := r.now.Load()
	if now-r.lastCrash.Load() > int64(streakTime) {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, w := range r.rows {
		if c, ok := w.health.verdict(r.timeOf(k.kind, now)); ok {
			c.Name, c.Kind = k.name, string(k.kind)
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b core.CrashingFunction) int {
		return cmp.Or(cmp.Compare(b.Crashes, a.Crashes), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Kind, b.Kind))
	})
	return list[:min(len(list), maxCrashing)]
}
