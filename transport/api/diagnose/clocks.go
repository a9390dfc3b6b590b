package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// logLead is how far the time of the log may be ahead. A leader stamps up to half of it.
const logLead = 2 * time.Duration(core.MaxClockError)

// clocks returns the replicas that report their clocks, the earliest first, and the node in the
// middle, which is nil if there are none.
func (v *View) clocks() (timed []*Replica, middle *Node) {
	for _, r := range v.answered() {
		if r.Node.Status.Time != 0 {
			timed = append(timed, r)
		}
	}
	if len(timed) == 0 {
		return nil, nil
	}
	slices.SortStableFunc(timed, func(a, b *Replica) int {
		return cmp.Compare(a.Node.Skew, b.Node.Skew)
	})
	return timed, timed[(len(timed)-1)/2].Node
}

var causeClockSkew = declareCause(cause{
	name: "clock_skew", severity: Warning, subject: subjectNodes,
	page:    "docs/operate/deploy.md#choose-the-hosts",
	meaning: "Clocks differ by 1 s.",
})

func clockSkew(v *View) (list []Finding) {
	timed, middle := v.clocks()
	for _, r := range timed {
		n := r.Node
		if (n.Skew - middle.Skew).Abs() <= clockDiffer+n.Doubt+middle.Doubt {
			continue
		}
		f := r.finding(Warning, causeClockSkew, "the clock of node %d differs from the others by %v",
			r.ID, (n.Skew - middle.Skew).Round(time.Second))
		f.saw("its clock reads %s", time.Unix(0, n.Status.Time).UTC().Format(time.RFC3339))
		if ahead := time.Duration(r.Group.AppliedTime - n.Status.Time); ahead > clockDiffer {
			f.saw("its newest entry is stamped %v later", ahead.Round(time.Second))
		}
		f.advise(look("timedatectl").at(r.ID),
			do(actFixClock, "correct the clock of node %d", r.ID).at(r.ID))
		list = append(list, f)
	}
	return list
}

var causeLogAhead = declareCause(cause{
	name: "log_ahead", severity: errorOrWarning, subject: subjectNodes,
	page:           "docs/operate/troubleshoot.md#the-log-is-ahead",
	sparesReplicas: true,
	meaning: "The time of the log is 10 s ahead of the clocks. From a minute on, " +
		"it is an error.",
})

// logAhead detects a log whose time is ahead of the clocks of most nodes. With an even number it
// takes the later of the two in the middle: otherwise one slow clock would be taken for the time.
func logAhead(v *View) []Finding {
	timed, _ := v.clocks()
	if len(timed) == 0 {
		return nil
	}
	clock := timed[len(timed)/2].Node
	var ahead time.Duration
	var stamp int64
	for _, r := range timed {
		at := max(r.Group.LogTime, r.Group.AppliedTime)
		lead := time.Duration(at-r.Node.Status.Time) + r.Node.Skew - clock.Skew
		if at != 0 && lead > max(ahead, logLead+r.Node.Doubt+clock.Doubt) {
			ahead, stamp = lead, at
		}
	}
	if ahead == 0 {
		return nil
	}
	severity := Warning
	if ahead > time.Minute {
		severity = Error
	}
	f := finding(severity, causeLogAhead, nil, "the time of the log is %v ahead of the clocks: "+
		"timers fire and entries expire early",
		ahead.Round(time.Second))
	f.saw("the log says %s, node %d says %s", time.Unix(0, stamp).UTC().Format(time.RFC3339),
		clock.ID, time.Unix(0, clock.Status.Time).UTC().Format(time.RFC3339))
	f.advise(look("timedatectl").saying("on all hosts"),
		do(actFixClock, "correct each clock that is wrong: one was ahead, or they are behind now"),
		do(actWait, "wait: the log runs 10%% slower, and will be correct in %s", catchUpTime(ahead)))
	return []Finding{f}
}

// machinesAhead is logAhead for the other machines. Their status is younger than that of the
// nodes, so it leaves out a lead of less than a minute.
func machinesAhead(v *View) []Finding {
	timed, _ := v.clocks()
	if len(timed) == 0 {
		return nil
	}
	f, clock := newMerged(Error, causeLogAhead), timed[len(timed)/2].Node
	var most time.Duration
	for _, m := range v.machines {
		var stamp int64
		for _, r := range m.answered() {
			stamp = max(stamp, r.Group.AppliedTime)
			if r.ID == clock.ID { // that of another leader may be its own wrong clock
				stamp = max(stamp, r.Group.LogTime)
			}
		}
		if ahead := time.Duration(stamp - clock.Status.Time); ahead > time.Minute+clock.Doubt {
			f.add(m.group.Name, nil, "its log is %v ahead of node %d", ahead.Round(time.Second), clock.ID)
			most = max(most, ahead)
		}
	}
	return f.end("the log of %s is ahead of the clocks: timers fire and entries expire early",
		func(string) {
			f.advise(look("timedatectl").saying("on all hosts"),
				do(actWait, "wait: once the clocks are right, the log will be in %s", catchUpTime(most)))
		})
}

// catchUpTime formats how long the clocks take to reach a log that is so far ahead.
func catchUpTime(ahead time.Duration) string {
	if days := 10 * ahead.Hours() / 24; days >= 2 {
		return fmt.Sprintf("%.0f days", days)
	}
	return (10 * ahead).Round(time.Second).String()
}
