package diagnose

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

var causeAccessOff = declareCause(cause{
	name: "access_off", severity: Error, subject: subjectAccess,
	page: "docs/operate/access.md#a-closed-node",
	meaning: "Access control is off, so a node or gateway that other hosts reach refuses all " +
		"clients, or a node with an issuer refuses calls.",
})

// isClosed reports whether an endpoint is up to date, and refuses clients because access control is
// off.
func (n *Node) isClosed() bool {
	g, _ := cmp.Or(n.Status, n.public, new(core.NodeStatus)).Group(core.DefaultGroup)
	return g.UnreadyCause == core.UnreadyClosed
}

// closedNodes detects nodes and gateways that are closed.
func closedNodes(v *View) []Finding {
	f, hasOpen := finding(Error, causeAccessOff, nil, ""), false
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.isClosed() && n.ID == 0:
			f.saw("the gateway at %s is closed", n.Endpoint)
		case n.isClosed():
			f.saw("node %d at %s is closed", n.ID, n.Endpoint)
			f.Nodes = union(f.Nodes, n.ID)
		case n.Status != nil && len(n.Status.Groups) > 0 && !n.Status.Closed:
			hasOpen = true
		}
	}
	if len(f.Evidence) == 0 {
		return nil
	}
	f.Text = "access control is off, so the ports that other hosts reach serve no client"
	if hasOpen || f.Nodes == nil {
		f.advise(turnAccessOn()...)
	} else {
		f.advise(run("tidelock access recover DIR").at(f.Nodes[0]).
			saying("run this, and then the commands that it prints"))
	}
	f.adviseIf(when(ifChosen, nil, "any host may read and change all data"),
		do(actReconfigure, "restart them with").at(f.Nodes...).with("--insecure"))
	return []Finding{f}
}

// idleIssuers detects nodes that have an issuer while access control is off.
func idleIssuers(v *View) []Finding {
	about := slices.DeleteFunc(v.answeringMembers(), func(r *Replica) bool {
		s := r.Node.Status
		return len(s.Issuers) == 0 || s.Access || s.Closed || unready(r) != ""
	})
	if len(about) == 0 {
		return nil
	}
	f := finding(Error, causeAccessOff, about, "access control is off, so commands, queries and "+
		"watches fail at %s", names(about))
	f.saw("node %d has the issuer %s", about[0].ID, about[0].Node.Status.Issuers[0].Name)
	f.advise(turnAccessOn()...)
	return []Finding{f}
}

// turnAccessOn returns the steps that turn access control on at a node that serves.
func turnAccessOn() []Step {
	return []Step{
		run("tidelock user add NAME --role admin"),
		do(actFixClients, "give each client a login"),
		run("tidelock access enable"),
	}
}
