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
	number                     int64
	calls, crashes, rejections uint64
	unrun                      uint64 // the rejections that are not among calls; see turnedAway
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

// rejected counts the rejection of a call that called counts too.
func (h *health) rejected(at int64) {
	h.at(at).rejections++
	h.all.Rejections++
}

// turnedAway counts a call that was rejected before it reached the function. It has no part in the
// verdict.
func (h *health) turnedAway(at int64) {
	h.rejected(at)
	h.at(at).unrun++
	h.all.Calls++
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
	c.Calls, c.Crashes, c.Until = recent.calls, recent.crashes, h.lastCrash+int64(shareTime)
	return c, c.Crashes >= minCrashes && c.Crashes*crashShare >= c.Calls
}

// recent returns the sum over shareTime, and the number of periods that have calls.
func (h *health) recent(now int64) (sum healthPeriod, periods int) {
	for _, p := range h.periods {
		if age := now/int64(period) - p.number; age >= 0 && age < int64(len(h.periods)) {
			sum.calls, sum.crashes = sum.calls+p.calls, sum.crashes+p.crashes
			sum.rejections, sum.unrun = sum.rejections+p.rejections, sum.unrun+p.unrun
			periods += int(min(p.calls, 1))
		}
	}
	return sum, periods
}

// next returns the health with which the next script begins. Its earlier calls are all of this
// script, or the recent ones if these fail more often: a fault that has just begun is not that of
// the next script. Rejections are common, so only twice their share counts as more.
func (h *health) next(now int64) health {
	p, _ := h.recent(now)
	recent := core.CallCount{Calls: p.calls + p.unrun, Crashes: p.crashes, Rejections: p.rejections}
	isHigher := func(ofRecent, ofAll uint64) bool {
		return float64(ofRecent)*float64(h.all.Calls) > float64(ofAll)*float64(recent.Calls)
	}
	if isHigher(recent.Crashes, h.all.Crashes) || isHigher(recent.Rejections, 2*h.all.Rejections) {
		return health{earlier: recent}
	}
	return health{earlier: h.all}
}

// Reject counts a call that was rejected before the script got it, if the function has been called
// before. Only Calls reports it. A nil Recorder does nothing.
func (r *Recorder) Reject(kind Kind, name string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if w := r.rows[key{name, kind}]; w != nil {
		w.health.turnedAway(r.timeOf(kind, r.now.Load()))
	}
}

// Calls returns the calls of the running script and of the one before, for the maxCounted functions
// with the most failures and calls. They include replayed calls, but none before a snapshot.
func (r *Recorder) Calls() *core.ScriptCalls {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []core.FunctionCalls
	add := func(k key, h *health) {
		if k.name != Other && h.all.Calls+h.earlier.Calls > 0 {
			_, periods := h.recent(r.timeOf(k.kind, r.now.Load()))
			list = append(list, core.FunctionCalls{
				Name: k.name, Kind: string(k.kind), Now: h.all, Earlier: h.earlier, Periods: periods,
			})
		}
	}
	for k, w := range r.rows {
		add(k, &w.health)
	}
	for k, h := range r.dropped {
		add(k, h)
	}
	slices.SortFunc(list, func(a, b core.FunctionCalls) int {
		return cmp.Or(cmp.Compare(b.Now.Crashes+b.Earlier.Crashes, a.Now.Crashes+a.Earlier.Crashes),
			cmp.Compare(b.Now.Rejections, a.Now.Rejections),
			cmp.Compare(b.Now.Calls+b.Earlier.Calls, a.Now.Calls+a.Earlier.Calls),
			cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	return &core.ScriptCalls{
		Installed: r.installed, Functions: list[:min(len(list), maxCounted)], HasRejections: true,
	}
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
