package diagnose

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// This file has what the view and the rules know about discovery. The findings about nodes that do
// not serve yet are in waiting.go.

// maxSeen bounds the nodes that are asked because discovery has seen them.
const maxSeen = 64

// discovery returns the status of a node's discovery, or nil. n may be nil.
func (n *Node) discovery() *core.DiscoveryStatus {
	if n == nil || n.Status == nil {
		return nil
	}
	return n.Status.Discovery
}

// isIn reports whether the discovery of a node has a state. n may be nil.
func (n *Node) isIn(state string) bool {
	return n.discovery() != nil && n.discovery().State == state
}

// waits reports whether a node has no log, and waits for a cluster. It may have no id.
func (n *Node) waits() bool { return n.isIn(core.DiscoveryWaiting) }

// AskSeen adds the nodes of the same cluster name, or of a related history, that the discovery of
// others has seen, if they answer or refuse this client. A waiting node is in no membership, and
// knows none.
func AskSeen(ctx context.Context, c Client, nodes []Node) []Node {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	return withSeen(nodes, Ask(ctx, c, seenCandidates(nodes)))
}

// seenCandidates returns the client addresses of the nodes that were seen, and have not answered.
func seenCandidates(nodes []Node) (list []Node) {
	nodes = withoutStrangers(nodes)
	for i := range nodes {
		d := nodes[i].discovery()
		for j := 0; d != nil && j < len(d.Seen) && len(list) < maxSeen; j++ {
			seen := d.Seen[j]
			isIt := func(n Node) bool {
				return n.Endpoint == seen.API || n.discovery() != nil && isSame(n.discovery(), seen.Addr)
			}
			isOwn := seen.Cluster == d.Cluster || d.Lineage().IsRelatedTo(seen.Lineage())
			if seen.API != "" && isOwn && !seen.Stranger && !slices.ContainsFunc(nodes, isIt) &&
				!slices.ContainsFunc(list, isIt) {
				list = append(list, Node{Endpoint: seen.API, ID: seen.Node})
			}
		}
	}
	return list
}

// withSeen returns nodes with those of the answers behind which something runs.
func withSeen(nodes, answers []Node) []Node {
	return slices.Concat(nodes, slices.DeleteFunc(answers, func(n Node) bool {
		return n.outcome() == gotNothing || n.needsOtherSettings(nodes)
	}))
}

// isSame reports whether a node advertises an address, by which discovery knows it.
func isSame(d *core.DiscoveryStatus, addr core.Addr) bool { return addr != "" && d.Addr == addr }

// addWaiting adds a waiting node to the view, unless it has answered at another endpoint.
func (v *View) addWaiting(n *Node) {
	if !slices.ContainsFunc(v.waiting, func(o *Node) bool {
		return isSame(o.discovery(), n.discovery().Addr)
	}) {
		v.waiting = append(v.waiting, n)
	}
}

// placeWaiting gives each member without an answer the waiting node that has its id or its address.
func (v *View) placeWaiting() {
	for _, n := range v.waiting {
		at := slices.IndexFunc(v.Replicas, func(r *Replica) bool {
			return r.Member != nil && (r.Node == nil || r.Node.outcome() == gotNothing) &&
				(r.ID == n.ID || n.ID == 0 && isSame(n.discovery(), r.Member.Addr))
		})
		if at >= 0 && n.Status.Cluster == v.home {
			v.Replicas[at].Node = n
		}
	}
}

// seen returns what discovery has found at each address, by the first node that reports it. It
// leaves out separate clusters.
func (v *View) seen() (list []core.DiscoveredNode) {
	for i := range v.Nodes {
		d := v.Nodes[i].discovery()
		for j := 0; d != nil && j < len(d.Seen); j++ {
			s := d.Seen[j]
			if !s.Stranger && !slices.ContainsFunc(list, func(o core.DiscoveredNode) bool {
				return o.Address == s.Address && o.State == s.State
			}) {
				list = append(list, s)
			}
		}
	}
	return list
}

// discovers reports whether a node runs with discovery. If it does not answer, or id is zero, that
// is assumed if all nodes that answer do.
func (v *View) discovers(id core.NodeID) (does bool) {
	if r := v.find(id); r != nil && r.Node != nil && r.Node.Status != nil {
		return r.Node.discovery() != nil
	}
	if n := v.foreign(id); n != nil {
		return n.discovery() != nil
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Status != nil && !slices.Contains(v.Foreign, n) {
			if does = n.discovery() != nil; !does {
				break
			}
		}
	}
	return does
}

// isNamesake reports whether a node of another history has only the id of a member: its discovery
// has another address.
func (v *View) isNamesake(n *Node) bool {
	return slices.Contains(v.Foreign, n) && v.isMember(n.ID) && n.discovery() != nil &&
		!isSame(n.discovery(), v.find(n.ID).Member.Addr)
}

// dirOf returns the data directory of a node with discovery. It is empty if it is unknown, if
// nodes with that id report different ones, or if only a namesake of that member answers.
func (v *View) dirOf(id core.NodeID) (dir string) {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.ID == id && n.discovery() != nil && !n.waits() {
			differs := dir != "" && dir != n.discovery().Dir
			isOnlyNamesake := v.isNamesake(n) && v.find(id).Group == nil
			if differs || isOnlyNamesake {
				return ""
			}
			dir = n.discovery().Dir
		}
	}
	return dir
}

// FitToDiscovery rewrites the remedies of a finding for nodes with discovery, which are always
// started by the same command.
func (v *View) FitToDiscovery(f *Finding) {
	remedies := f.Remedies
	f.Remedies, f.Next = []Remedy{}, []string{}
	for _, r := range remedies {
		r.Steps = slices.Clone(r.Steps)
		for i, s := range r.Steps {
			if !s.isFitted && v.discovers(cmp.Or(s.Nodes...)) {
				r.Steps[i] = v.fitStep(s)
			}
			r.Steps[i].isFitted = true
		}
		f.Advise(r)
	}
}

// fitStep returns a step without ids and lists of members, and with the node's directory.
func (v *View) fitStep(s Step) Step {
	id := cmp.Or(s.Nodes...)
	switch {
	case begins(s.Command, "tidelock", "cluster", "add"):
		return startNew()
	case s.Act == actStartEmpty:
		return v.startEmptyAsUsual(s)
	case s.Act == actStart && slices.Contains(s.Flags, "--join"):
		return start(id)
	case slices.Contains(s.Fill, "CERT"):
		s.Text += ", with the certificate that all nodes share (tidelock certs node --shared)"
	case !slices.Contains(s.Fill, "DIR") || s.Act == actDeleteAside:
		return s
	case len(s.Nodes) == 1 && v.dirOf(id) != "":
		s.Command = slices.Clone(s.Command)
		s.Command[slices.Index(s.Command, "DIR")] = v.dirOf(id)
		s.Fill = slices.DeleteFunc(slices.Clone(s.Fill), func(w string) bool { return w == "DIR" })
	case s.Text == "":
		s.Text = dirHint
	default:
		s.Text += ", " + dirHint
	}
	return s
}

// startEmptyAsUsual returns a step of actStartEmpty for a node that finds the members by itself.
func (v *View) startEmptyAsUsual(s Step) Step {
	fit := do(actStartEmpty, "stop %s if it runs, move %s out of the data path if it is there, and "+
		"start "+
		"the node with its usual command", cmp.Or(nodeNames(s.Nodes), "the node"),
		cmp.Or(v.dirOf(cmp.Or(s.Nodes...)), "its directory")).at(s.Nodes...)
	if at := slices.Index(s.Flags, "--cluster"); at >= 0 {
		fit.Text, fit.Flags, fit.Fill = fit.Text+", but with", s.Flags[at:], s.Fill
	}
	return fit
}

// dirHint explains the placeholder DIR for a node with discovery.
const dirHint = "where DIR is the folder nodeN in its data path"

// startNew returns the act of adding a node to a cluster with discovery.
func startNew() Step {
	return do(actStartNew, "start a node on a new host, with the same command as the others: it "+
		"joins by itself")
}

var causeUnreplaced = declareCause(cause{
	name: "unreplaced", severity: Warning, subject: subjectHealing,
	page:    "docs/operate/nodes.md#healing",
	meaning: "The leader cannot give the vote of a silent voter to a spare.",
})

func unreplaced(v *View) []Finding {
	if v.Leader == nil || v.Leader.Node.discovery() == nil ||
		v.Leader.Node.discovery().Unreplaced == "" {
		return nil
	}
	_, away := v.partition(v.Voters)
	f := finding(Warning, causeUnreplaced, away, "the leader cannot give the vote of %s to a spare",
		cmp.Or(names(away), "a silent node"))
	f.saw("%s", v.Leader.Node.discovery().Unreplaced)
	if len(away) > 0 {
		f.advise(start(ids(away)...))
	}
	staying, _ := v.partition(v.Voters)
	f.advise(v.startNewBeside(staying))
	return []Finding{f}
}

var causeMoved = declareCause(cause{
	name: "moved", severity: Warning, subject: subjectHealing,
	page: "docs/operate/nodes.md#move-a-node-to-another-address",
	meaning: "A member runs at a new address, which the leader has not recorded " +
		"yet.",
})

func moved(v *View) (list []Finding) {
	to := map[core.NodeID]core.Addr{}
	for _, r := range v.answeringMembers() {
		if d := r.Node.discovery(); d != nil {
			maps.Copy(to, d.Moved)
		}
	}
	for _, r := range v.Replicas {
		if to[r.ID] == "" || r.Member == nil || r.Member.Addr == to[r.ID] {
			continue
		}
		f := r.finding(Warning, causeMoved, "node %d has a new address, which the membership does not "+
			"have yet; a leader records it by itself", r.ID)
		f.saw("it is recorded at %s, and messages go to %s, where discovery has found it",
			r.Member.Addr, to[r.ID])
		f.advise(askAgain("in a few seconds"))
		if v.isLed() {
			f.adviseIf(persists(), run("tidelock cluster address %d %s", r.ID, to[r.ID]))
		} else {
			f.adviseIf(persists(), seeOthers()) // only a leader records it
		}
		list = append(list, f)
	}
	return list
}

// formerNotes returns a note for each member that keeps the directories of its former ids.
func (v *View) formerNotes() (list []Note) {
	for _, r := range v.answeringMembers() {
		d := r.Node.discovery()
		if d == nil || len(d.Former) == 0 {
			continue
		}
		var f Finding
		at := []core.NodeID{r.ID}
		f.adviseIf(when(ifChosen, at, "you do not need them"), withListing(Step{
			Act: actDeleteAside, Nodes: at, Command: append([]string{"rm", "-r", "--"}, d.Former...),
		})...)
		list = append(list, Note{r.ID, quote.Sprintf("node %d keeps the data that its host had before "+
			"it was removed: %s. It does not use them, and they may be deleted", r.ID,
			english.WordSeries(quote.Each(d.Former), "and")), f.Next, f.Remedies})
	}
	return list
}
