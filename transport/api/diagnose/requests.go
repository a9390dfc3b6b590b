package diagnose

import (
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
)

var causeCallsForbidden = declareCause(cause{
	name: "calls_forbidden", severity: Warning, subject: subjectServices,
	page:    "docs/scripts/services.md#configuration",
	scope:   ofMachine,
	meaning: "A script has made requests that `allow` or `headers` does not list.",
})

// forbiddenRequests detects requests that a leader was not allowed to send.
func (v *View) forbiddenRequests(s core.ServiceStatus) *Finding {
	if s.Forbidden == 0 {
		return nil
	}
	f := finding(Warning, causeCallsForbidden, []*Replica{v.Leader}, "the service %s has %s that its "+
		"configuration does not allow", s.Name, english.Plural(s.Forbidden, "held request", ""))
	f.advise(look("tidelock calls list").saying("its column REASON says what is not allowed"),
		do(actDecideCalls, "to send them, extend allow or headers in [service.%s] on all nodes, restart "+
			"these one by one, and use calls retry; otherwise use calls drop", s.Name).stopping())
	return &f
}

var causeServiceShared = declareCause(cause{
	name: "service_shared", severity: Warning, subject: subjectServices,
	page:    "docs/scripts/services.md#configuration",
	meaning: "A service has no `machines`, although a user is limited to some machines.",
})

// sharedServices detects services that every machine may call, although some users have rights for
// only some machines.
func sharedServices(v *View) (list []Finding) {
	var names []string
	about := map[string][]*Replica{}
	for _, r := range v.answered() {
		for _, s := range r.Node.Status.Services {
			if r.Node.Status.HasMachineGrants && s.IsConfigured && s.Machines == "" {
				names, about[s.Name] = append(names, s.Name), append(about[s.Name], r)
			}
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		f := finding(Warning, causeServiceShared, about[name], "every machine may call the service %s "+
			"with the credentials of the nodes, although some users are limited to some machines", name)
		f.advise(do(actReconfigure, "list the machines that need it in [service.%s], as in machines = "+
			"default, or allow all by machines = *; restart these nodes one by one", name).at(f.Nodes...))
		list = append(list, f)
	}
	return list
}
