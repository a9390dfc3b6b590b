package diagnose

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// servingRoutes returns the members that answer, and have a port for routes.
func (v *View) servingRoutes() []*Replica {
	return slices.DeleteFunc(v.answeringMembers(), func(r *Replica) bool {
		return r.Node.Status.Routes == ""
	})
}

// routeHosts returns the host names that some of the nodes list, ascending.
func routeHosts(nodes []*Replica) (hosts []string) {
	for _, r := range nodes {
		hosts = slices.AppendSeq(hosts, maps.Keys(r.Node.Status.RouteHosts))
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// byMachineOf groups nodes by the machine that they choose for a host name.
func byMachineOf(host string, nodes []*Replica) map[string][]*Replica {
	groups := map[string][]*Replica{}
	for _, r := range nodes {
		machine := cmp.Or(r.Node.Status.RouteHosts[host], core.DefaultMachine)
		groups[machine] = append(groups[machine], r)
	}
	return groups
}

var causeHostsDiffer = declareCause(cause{
	name: "hosts_differ", severity: Warning, subject: subjectRoutes,
	page:    "docs/scripts/routes.md#open-the-port",
	meaning: "The nodes choose different machines for a host name.",
})

// differentHosts detects host names for which the nodes choose different machines.
func differentHosts(v *View) []Finding {
	nodes := v.servingRoutes()
	f := finding(Warning, causeHostsDiffer, nodes, "the nodes differ in hosts of [routes], so a "+
		"request can reach the wrong machine, and a delivery can be applied in two")
	for _, host := range routeHosts(nodes) {
		if groups := byMachineOf(host, nodes); len(groups) > 1 && len(f.Evidence) < maxNamed {
			for _, machine := range slices.Sorted(maps.Keys(groups)) {
				f.saw("%s: %s is the machine %s", names(groups[machine]), host, machine)
			}
		}
	}
	if len(f.Evidence) == 0 {
		return nil
	}
	f.advise(do(actReconfigure, "give all nodes the same hosts in [routes]; restart those that "+
		"change, one by one").at(f.Nodes...))
	return []Finding{f}
}

var causeRoutesUnserved = declareCause(cause{
	name: "routes_unserved", severity: Warning, subject: subjectRoutes,
	page: "docs/scripts/routes.md#open-the-port",
	meaning: "A script has routes and no node has `routes.listen`, or a machine in `hosts` does " +
		"not exist.",
})

// hostsWithoutMachine detects host names for a machine that does not exist. Without a leader, the
// directory may be old.
func hostsWithoutMachine(v *View) (list []Finding) {
	if v.census == nil || v.Leader == nil {
		return nil
	}
	nodes, d := v.servingRoutes(), v.census.Directory
	missing := map[string]*merged{}
	for _, host := range routeHosts(nodes) {
		for name, about := range byMachineOf(host, nodes) {
			if name != core.DefaultMachine && d.Find(name, directory.Ready) == nil &&
				d.Find(name, directory.Creating) == nil {
				missing[name] = cmp.Or(missing[name], newMerged(Warning, causeRoutesUnserved))
				missing[name].add(name, ids(about), "the requests for %s get the status 503 at %s", host,
					names(about))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		f := missing[name].Finding
		f.Text = quote.Sprintf("hosts of [routes] names the machine %s, which does not exist", name)
		f.Machines = nil // it is about the nodes
		f.advise(look("tidelock machine list"), do(actReconfigure, "create or restore the machine; "+
			"or correct hosts, and restart these nodes one by one").at(f.Nodes...))
		list = append(list, f)
	}
	return list
}

// closedRoutes detects scripts with routes that no member serves.
func closedRoutes(v *View) []Finding {
	if len(v.servingRoutes()) > 0 || len(v.silent()) > 0 {
		return nil
	}
	var machines []string
	if v.hasRoutes() {
		machines = append(machines, core.DefaultMachine)
	}
	for _, m := range v.machines {
		if m.hasRoutes() {
			machines = append(machines, m.group.Name)
		}
	}
	if machines == nil {
		return nil
	}
	f := finding(Warning, causeRoutesUnserved, v.answeringMembers(), "no node has a port for the "+
		"routes of %s", machineNames(machines))
	f.advise(do(actReconfigure, "restart some of these nodes, one by one, with").at(f.Nodes...).
		with("--routes.listen HOST:PORT"))
	return []Finding{f}
}

// hasRoutes reports whether the script that the leader runs has routes.
func (v *View) hasRoutes() bool {
	return v.Leader != nil && v.Leader.Node.Status != nil && v.Leader.Node.Status.HasRoutes
}
