package rules

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// wakeTime bounds the time until a waiter has taken a new job, in a cluster without faults.
const wakeTime = time.Second

// TaskHistory is what Tasks has seen.
type TaskHistory struct {
	*History
	End time.Time // when the clients were told to end

	Holdings []Holding
	Jobs     []Job
	Takes    []Take
	Imports  []Import

	// The state of the machine in the end. Times are those of the log, in Unix milliseconds.
	Taken map[string][]string // by job: the time, and the attempt that took it
	Rows  map[string][]string // by row: the time of each import
}

// Holding is work under a lock.
type Holding struct {
	Span
	Token    int64
	IsKilled bool
	Err      error // of the command
}

// Job is a job that was added.
type Job struct {
	ID    string
	Added time.Time // when that was acknowledged
}

// Take is a command that waits for a job. If it is Done, Text is the job or empty.
type Take struct {
	Span
	Reply
	Attempt string
	Most    time.Duration
}

// Import is a file with the attempts to import it.
type Import struct {
	Name     string
	Attempts []ImportAttempt
}

func (i Import) row(n int) string { return fmt.Sprint(i.Name, "-", n) }

// ImportAttempt is a run of raft-client import.
type ImportAttempt struct {
	Span
	Err error
	// If HasCount, it has said that Rows are imported, and perhaps so many more.
	HasCount      bool
	Rows, Perhaps int
}

// Check compares the history with the rules.
func (h *TaskHistory) Check() []Verdict {
	return []Verdict{
		h.verdict("locks", "One command runs under a lock at a time, each with a higher token, and "+
			"one that loses the lock fails.", h.checkLocks),
		h.verdict("waits", "A command that waits runs once or not at all, ends no earlier than asked, "+
			"and wakes within a second of its event.", h.checkWaits),
		h.verdict("imports", "An import applies each row once, and one that stops says which rows "+
			"are imported.", h.checkImports),
	}
}

// verdict runs a checker. Each reports History.Errors too.
func (h *History) verdict(rule, says string, check func(*Verdict)) Verdict {
	v := Verdict{Rule: rule, Says: says, Judged: map[string]int{}, start: h.Start}
	for _, m := range h.Errors {
		v.fail(m.At, "%v", m.Err)
	}
	check(&v)
	return v
}

// isCalm reports whether the cluster has no fault during a span, and has recovered from the last.
func (h *History) isCalm(s Span) bool {
	t, ok := h.steady(s)
	return ok && t.IsWhole() && !t.LacksRoom() ||
		len(h.Periods) > 1 && s.End.Before(h.Periods[1].Since)
}

func (h *TaskHistory) checkLocks(v *Verdict) {
	all := slices.SortedStableFunc(slices.Values(h.Holdings), func(a, b Holding) int {
		return a.Begin.Compare(b.Begin)
	})
	var last Holding
	for _, now := range all {
		v.judge("holders", !now.Begin.Before(last.End) && now.Token > last.Token, now.Begin,
			"token %d begins, and token %d works until %v later", now.Token, last.Token,
			last.End.Sub(now.Begin))
		if now.IsKilled {
			v.judge("lost locks", now.Err != nil && !h.isCalm(now.Span), now.End,
				"token %d is killed, in a calm: %t, with the error %v", now.Token, h.isCalm(now.Span), now.Err)
		}
		last = now
	}
	v.judge("locks after the faults", last.End.After(h.End.Add(-lockTTL-wakeTime)), h.End,
		"nobody has held the lock for %v", h.End.Sub(last.End))
}

func (h *TaskHistory) checkWaits(v *Verdict) {
	took := map[string]string{} // by attempt
	for _, job := range slices.Sorted(maps.Keys(h.Taken)) {
		attempt := h.Taken[job][1]
		v.judge("taken jobs", took[attempt] == "", logTime(h.Taken[job][0]), "%s took %s and %s", attempt,
			took[attempt], job)
		took[attempt] = job
	}
	for _, t := range h.Takes {
		switch t.Outcome {
		case Done:
			v.judge("answers", took[t.Attempt] == t.Text, t.End, "%s got %q, and took %q", t.Attempt,
				t.Text, took[t.Attempt])
			if t.Text == "" {
				v.judge("timeouts", t.End.Sub(t.Begin) >= t.Most, t.End, "%s ends after %v, want %v",
					t.Attempt, t.End.Sub(t.Begin), t.Most)
			}
		case Later, Refused:
			v.judge("failures", took[t.Attempt] == "" && t.Outcome == Later, t.End,
				"%s says %s (%s), and took %q", t.Attempt, t.Outcome, t.Text, took[t.Attempt])
		}
	}
	for _, job := range h.Jobs {
		due := Span{job.Added, job.Added.Add(wakeTime)}
		if !h.isCalm(due) || due.End.After(h.End) {
			continue
		}
		idle := slices.IndexFunc(h.Takes, func(t Take) bool {
			return t.Begin.Before(due.Begin) && t.End.After(due.End)
		})
		taken := h.Taken[job.ID]
		v.judge("wake-ups", idle < 0 || taken != nil && logTime(taken[0]).Before(due.End), due.End,
			"%s is not taken, although a client has waited for %v", job.ID, wakeTime)
	}
}

func logTime(ms string) time.Time { return time.UnixMilli(number(ms)) }

func (h *TaskHistory) checkImports(v *Verdict) {
	for _, file := range h.Imports {
		// before counts the rows that were imported up to a time. The log rounds to milliseconds.
		before := func(t time.Time) (n int) {
			for row := range importRows {
				if times := h.Rows[file.row(row)]; times != nil && logTime(times[0]).Before(t) {
					n++
				}
			}
			return n
		}
		for row := range importRows {
			times := h.Rows[file.row(row)]
			v.judge("rows", len(times) <= 1, h.End, "%s is imported %d times", file.row(row), len(times))
		}
		for i, a := range file.Attempts {
			next := h.End.Add(time.Hour)
			if i+1 < len(file.Attempts) {
				next = file.Attempts[i+1].Begin.Add(-time.Millisecond)
			}
			kind := map[bool]string{true: "imports", false: "stopped imports"}[a.Err == nil]
			if least, most := before(a.End.Add(time.Millisecond)), before(next); a.HasCount {
				v.judge(kind, a.Rows <= least && most <= a.Rows+a.Perhaps, a.End,
					"%s has %d rows, and later %d; the import says %d and perhaps %d more (%v)", file.Name,
					least, most, a.Rows, a.Perhaps, a.Err)
			}
		}
	}
}
