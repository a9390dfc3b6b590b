package diagnose

import (
	"math"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

var causeRoutesRefused = declareCause(cause{
	name: "routes_refused", severity: Warning, subject: subjectRoutes,
	page:    "docs/scripts/routes.md#what-can-go-wrong",
	meaning: "The port for routes has refused requests for 10 s, because of a limit.",
})

// refusedVisitors detects ports for routes that keep refusing requests as too many.
func refusedVisitors(v *View) []Finding {
	f := finding(Warning, causeRoutesRefused, nil, "")
	var all core.RouteRefusals
	var proxy string
	for _, r := range v.answeringMembers() {
		p := r.Node.Status.RoutePort
		if p == nil || !keepsFailing(p.Recent.Rate+p.Recent.Share+p.Recent.Connections, p.RefusingMS) {
			continue
		}
		f.Nodes = append(f.Nodes, r.ID)
		f.saw("within %v, node %d has refused %d for a rate, %d for a share, and %d for its limit of "+
			"%d connections; the last was of %s", inSeconds(p.RefusingMS), r.ID, p.Recent.Rate,
			p.Recent.Share, p.Recent.Connections, p.MaxConnections, p.LastRefused)
		if p.UnlistedProxy != "" {
			proxy = p.UnlistedProxy
			f.saw("most of them at node %d had X-Forwarded-For, last from %s", r.ID, proxy)
		}
		all.Rate, all.Connections = all.Rate+p.Recent.Rate, all.Connections+p.Recent.Connections
	}
	if len(f.Nodes) == 0 {
		return nil
	}
	f.Text = quote.Sprintf("the port for routes of %s keeps refusing requests", nodeNames(f.Nodes))
	remedy := "if that address is a proxy, add it to proxies of [routes]"
	if proxy != "" { // any client can send the header, so only the operator knows
		f.Text += quote.Sprintf(": %s seems to be a proxy that is missing from proxies of [routes], "+
			"so all its clients count as one visitor", proxy)
		remedy = quote.Sprintf("if %s is your proxy, add it to proxies of [routes]", proxy)
	} else if all.Rate > 0 {
		remedy += "; if the visitors are welcome, raise rate of [routes]"
	}
	if all.Connections > 0 {
		remedy += "; for more connections, raise ulimit -n and the memory limit"
	}
	f.advise(do(actReconfigure, "%s; then restart these nodes one by one", remedy).at(f.Nodes...),
		askAgain("10 s after the last refusal; block a host that floods the port in a proxy"))
	return []Finding{f}
}

var causeVisitorsUnlimited = declareCause(cause{
	name: "visitors_unlimited", severity: Warning, subject: subjectRoutes,
	page:    "docs/operate/capacity.md#size-limit",
	scope:   ofMachine,
	meaning: "Visitors of routes can fill a large machine that has no size limit.",
})

// visitorShare: a machine that anybody can fill is reported from this fraction of a node's memory
// or disk on. Its growth is refused at about half of the one, or 40% of the other.
const visitorShare = 8

// unlimitedVisitors detects large machines that take commands from anybody, and have no size limit.
func unlimitedVisitors(v *View) []Finding {
	hasPort := func(r *Replica) bool { return r.Node.Status.Routes != "" }
	if !slices.ContainsFunc(v.answered(), hasPort) {
		return nil
	}
	f := newMerged(Warning, causeVisitorsUnlimited)
	check := func(name string, m *View) {
		if m.Leader == nil || m.Leader.Node.Status == nil || !m.Leader.Node.Status.HasPublicCommands {
			return
		}
		g, room := m.Leader.Group, v.leastRoom(m)
		if size := g.Size + g.EventBytes; g.MaxSize == 0 && size >= room/visitorShare {
			f.add(name, nil, "it has %s, and the memory or the disk of one of its nodes has %s",
				humanize.IBytes(uint64(size)), humanize.IBytes(uint64(room)))
		}
	}
	check(core.DefaultMachine, v)
	for _, m := range v.machines {
		check(m.group.Name, m.View)
	}
	return f.end("visitors can fill the nodes: routes take commands from anybody, and no size limit "+
		"bounds %s", func(name string) {
		f.advise(run("tidelock machine set %s --max-size SIZE", name).saying("set a limit"))
	})
}

// leastRoom returns the smallest memory or disk among the nodes of a machine, as far as known.
func (v *View) leastRoom(machine *View) int64 {
	room := int64(math.MaxInt64)
	for _, r := range v.answered() {
		if machine.find(r.ID) == nil {
			continue
		}
		if m := r.Node.Status.Memory; m != nil && m.LimitBytes > 0 {
			room = min(room, int64(m.LimitBytes))
		}
		if d := r.Node.Status.Disk; d != nil && d.SizeBytes > 0 {
			room = min(room, int64(d.SizeBytes))
		}
	}
	return room
}
