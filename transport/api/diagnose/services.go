package diagnose

import (
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
)

// failingFor is how long all attempts to call a service fail before that is a finding.
const failingFor = 10 * time.Second

var (
	causeCallsPaused = declareCause(cause{
		name: "calls_paused", severity: Warning, subject: subjectServices,
		page:  "docs/scripts/services.md#after-a-restore",
		scope: ofMachine, mergeKey: byText, takesPattern: true,
		meaning: "The machine sends no outgoing requests, because it was restored or recovered.",
	})
	causeCallsFail = declareCause(cause{
		name: "calls_fail", severity: Warning, subject: subjectServices,
		page:  "docs/scripts/services.md#failed-attempts",
		scope: ofMachine, mergeKey: byText,
		meaning: "The requests to a service keep failing, or wait for its `Retry-After`.",
	})
	causeCallsHeld = declareCause(cause{
		name: "calls_held", severity: Warning, subject: subjectServices,
		page:    "docs/scripts/services.md#held-requests",
		scope:   ofMachine,
		meaning: "Outgoing requests are held, and wait for your decision.",
	})
)

// services detects calls to outside services that are not sent, fail, or are held.
func services(v *View) (list []Finding) {
	if v.Leader == nil || v.Leader.Node.Status == nil {
		return nil
	}
	leader, all := []*Replica{v.Leader}, v.Leader.Node.Status.Services
	if slices.ContainsFunc(all, func(s core.ServiceStatus) bool { return s.IsPaused && isUsed(s) }) {
		f := finding(Warning, causeCallsPaused, leader, "the machine was restored or recovered, and "+
			"sends no outgoing requests")
		f.adviseIf(when(ifChosen, nil, "the original no longer runs, in this cluster or another"),
			look("tidelock calls list").saying("see which the original may have sent"),
			run("tidelock calls resume"))
		list = append(list, f)
	}
	for _, s := range all {
		if f := v.missingService(s); f != nil {
			list = append(list, *f)
		}
		if failing := time.Duration(s.FailingMS) * time.Millisecond; failing >= failingFor {
			f := finding(Warning, causeCallsFail, leader, "requests to the service %s fail", s.Name)
			f.saw("%s; for %v, %d pending", s.Error, failing.Round(time.Second), s.Pending)
			f.advise(do(actFixService, "check the service, and [service.%s] on node %d; the requests are "+
				"retried",
				s.Name, v.Leader.ID))
			list = append(list, f)
		}
		if f := v.forbiddenRequests(s); f != nil {
			list = append(list, *f)
		}
		if s.Held > s.Forbidden {
			f := finding(Warning, causeCallsHeld, leader, "the service %s has %s", s.Name,
				english.Plural(s.Held-s.Forbidden, "held request", ""))
			f.advise(look("tidelock calls list").saying("see which the service may have executed"),
				do(actDecideCalls, "for each, run tidelock calls retry, calls answer or calls drop"))
			list = append(list, f)
		}
	}
	return list
}

func isUsed(s core.ServiceStatus) bool { return s.IsDeclared || s.Pending > 0 }

var causeServiceMissing = declareCause(cause{
	name: "service_missing", severity: Warning, subject: subjectServices,
	page:  "docs/scripts/services.md#configuration",
	scope: ofMachine, mergeKey: byText,
	meaning: "The script calls a service that a node's configuration lacks.",
})

// missingService detects nodes that could not send the calls to a service if they led.
func (v *View) missingService(s core.ServiceStatus) *Finding {
	var about []*Replica
	for _, r := range v.answered() {
		if r.Member != nil && isUsed(s) && !r.Node.Status.HasService(s.Name) {
			about = append(about, r)
		}
	}
	if about == nil {
		return nil
	}
	f := finding(Warning, causeServiceMissing, about, "the script calls the service %s, but the "+
		"configuration of %s lacks it",
		s.Name, english.Plural(len(about), "node", ""))
	for _, r := range about {
		f.saw("node %d sends no requests to it while it leads", r.ID)
	}
	if s.Machines != "" {
		f.advise(do(actReconfigure, "give these nodes a [service.%s] whose key machines lists this "+
			"machine, and restart them", s.Name).at(f.Nodes...))
		return &f
	}
	f.advise(do(actReconfigure, "add [service.%s] to the configuration file, and restart these nodes",
		s.Name).at(f.Nodes...))
	return &f
}
