package rules

import (
	"slices"
	"time"
)

// copyRule adds to backupRule, for a named machine.
func copyRule() rule {
	return rule{
		name: "copies",
		says: "A backup holds each write with its outside calls, a restored machine holds exactly the " +
			"state of its backup, and a recovered one all that its survivor had applied.",
		check: checkCopies,
	}
}

func checkCopies(h *History, v *Verdict) {
	for _, c := range h.Named.Files {
		checkWhole(c, v)
	}
	for i, c := range h.Named.Copies {
		r := h.Restores[i]
		checkWhole(c.Found, v)
		if c.Backup == nil {
			v.judge("recoveries", r.Head.Number == 0 || c.Found.has(r.Head), r.At,
				"the recovered %s lacks %v", c.Found.Of, r.Head)
			continue
		}
		v.Judged["restores"]++
		for _, w := range c.Backup.Records {
			got, want := c.Found, c.Backup
			v.judge("restored writes", got.has(w) && slices.Equal(got.Answers[w], want.Answers[w]) &&
				slices.Equal(got.Pending[w], want.Pending[w]), r.At,
				"%s has %v: %t, with the answers %v and the calls %v; want it with %v and %v as in %s",
				got.Of, w, got.has(w), got.Answers[w], got.Pending[w], want.Answers[w], want.Pending[w],
				want.Of)
		}
		for _, w := range c.Found.Records {
			if !c.Backup.has(w) && !h.mayExecute(w.ID, r.At) {
				v.fail(r.At, "%s has %v, which is older than it and not in %s", c.Found.Of, w, c.Backup.Of)
			}
		}
	}
}

// checkWhole checks a state that gets no answers while it is read: no write is missing before the
// last, and each outside call is either pending or answered.
func checkWhole(c Contents, v *Verdict) {
	var before Record
	for _, r := range c.Records {
		if r.Number != before.Number+1 || r.Before != before.ID {
			v.fail(c.At, "%s has %v after %v", c.Of, r, before)
		}
		before = r
		v.judge("writes with their calls", len(c.Answers[r])+len(c.Pending[r]) == callsOf(r), c.At,
			"%s has %v with the answers %v and the calls %v, want %d in all", c.Of, r, c.Answers[r],
			c.Pending[r], callsOf(r))
	}
}

// mayExecute reports whether a write may have been carried out from a time on.
func (h *History) mayExecute(id string, from time.Time) bool {
	return slices.ContainsFunc(h.Calls, func(c Call) bool {
		return c.ID == id && (c.Outcome == Unknown || !c.End.Before(from))
	})
}
