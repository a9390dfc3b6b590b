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

// health has the recent calls of a function.
type health struct {
	streak    uint64 // the newest calls that have all crashed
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
	h.lastCrash = at
}

func (h *health) called(t *tally, at int64) {
	h.at(at).calls += t.calls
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
	c = core.CrashingFunction{Until: h.lastCrash + int64(shareTime)}
	for _, p := range h.periods {
		if age := now/int64(period) - p.number; age >= 0 && age < int64(len(h.periods)) {
			c.Calls, c.Crashes = c.Calls+p.calls, c.Crashes+p.crashes
		}
	}
	return c, c.Crashes >= minCrashes && c.Crashes*crashShare >= c.Calls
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
