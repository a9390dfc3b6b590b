package diagnose

import (
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
)

var causeFunctionCrashes = declareCause(cause{
	name: "function_crashes", severity: Warning, subject: subjectScripts,
	page:  "docs/operate/monitor.md#functions",
	scope: ofMachine, mergeKey: byText, isOfScript: true,
	meaning: "A function keeps failing with script errors.",
})

// crashingFunctions detects functions of the running script that keep crashing. It asks every
// replica: a query crashes only where it runs, and a new leader may have skipped the commands.
func crashingFunctions(v *View) (list []Finding) {
	seenBy := map[string][]*Replica{}
	worst := map[string]core.CrashingFunction{}
	for _, r := range v.answered() {
		for _, c := range r.Node.Status.Crashing {
			if name := c.Kind + " " + c.Name; v.isCurrent(r, c) {
				seenBy[name] = append(seenBy[name], r)
				if c.Crashes > worst[name].Crashes {
					worst[name] = c
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(seenBy)) {
		c := worst[name]
		f := finding(Warning, causeFunctionCrashes, seenBy[name], "the %s keeps failing with script "+
			"errors",
			name)
		f.saw("%d of its last %d calls have ended in an error or at a limit", c.Crashes, c.Calls)
		f.advise(look("tidelock script logs %s --errors", c.Name).saying("see the errors"),
			do(actFixScript, "push a version that corrects them, or refuses such calls with fail"))
		f.adviseIf(when(ifChosen, nil, "the last push or upgrade of the script has caused this"),
			run("tidelock script rollback"))
		list = append(list, f)
	}
	return list
}

// isCurrent reports whether what a replica says about a function still holds. It does not if the
// replica has missed a push, or later calls of the function, or if its clock is behind.
func (v *View) isCurrent(r *Replica, c core.CrashingFunction) bool {
	newest := v.newest.Group
	if r.Member == nil || r.Group.Machine != newest.Machine || r.Group.Installed < newest.Installed {
		return false
	}
	_, age, _ := v.Lag(r)
	return c.Kind == "query" || age < oldState && v.now() < c.Until
}

var causeCallFails = declareCause(cause{
	name: "call_fails", severity: Warning, subject: subjectServices,
	page:    "docs/scripts/services.md#failed-attempts",
	scope:   ofMachine,
	meaning: "One outgoing request keeps failing, while others succeed.",
})

// failingCalls detects outside calls that keep failing, unless all calls to their service do.
func failingCalls(v *View) (list []Finding) {
	if v.Leader == nil || v.Leader.Node.Status == nil {
		return nil
	}
	for _, s := range v.Leader.Node.Status.Services {
		c := s.Oldest
		failing := time.Duration(c.MS) * time.Millisecond
		if failing < failingFor || s.FailingMS >= failingFor.Milliseconds() {
			continue
		}
		f := finding(Warning, causeCallFails, []*Replica{v.Leader},
			"the request %s to the service %s keeps failing", c.ID, s.Name)
		f.saw("%s; no final answer for %v, after %s of node %d", c.Outcome, failing.Round(time.Second),
			english.Plural(c.Attempts, "attempt", ""), v.Leader.ID)
		if s.Failing > 1 {
			f.saw("%d of %s have failed", s.Failing, english.Plural(s.Pending, "pending request", ""))
		}
		f.advise(look("tidelock calls list %s", s.Name).saying("see the request"),
			do(actFixService, "have the service give it a final answer; it is held when its idempotency "+
				"key gets old"))
		f.adviseIf(when(ifChosen, nil, "the script can do without its answer"),
			do(actDecideCalls, "delete the request with tidelock calls drop; the service may have "+
				"carried it out"))
		list = append(list, f)
	}
	return list
}
