package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Report lists the problems of a cluster. Its JSON form is stable.
type Report struct {
	Healthy  bool      `json:"healthy"`
	Headline string    `json:"headline"`
	Findings []Finding `json:"findings"`
	Notes    []Note    `json:"notes,omitempty"`

	// Unchecked describes what could not be checked, beyond what the findings say.
	Unchecked []string `json:"unchecked,omitempty"`
	// Unsafe says why /safez fails, which is not always a problem.
	Unsafe []Hazard `json:"unsafe,omitempty"`
}

// Report returns what cluster why prints.
func (v *View) Report() Report {
	findings := v.Findings()
	return Report{
		Healthy: Healthy(findings), Headline: v.Summary(), Findings: findings, Notes: v.notes(findings),
		Unchecked: v.uncheckedFiles(), Unsafe: v.knownHazards(),
	}
}

// Overview is the health of a cluster with a row for each node. Its JSON form is stable.
type Overview struct {
	Healthy  bool        `json:"healthy"`
	Headline string      `json:"headline"`
	Leader   core.NodeID `json:"leader"` // zero: none
	Voters   int         `json:"voters"`
	Majority int         `json:"majority"`
	Spare    int         `json:"spare"`              // least of all machines; negative: no writes
	Outgoing *Half       `json:"outgoing,omitempty"` // the old half of a joint membership
	Commit   core.Index  `json:"commit_index"`
	Nodes    []Row       `json:"nodes"`
	Findings []Finding   `json:"findings"`

	Unchecked []string `json:"unchecked,omitempty"` // as in Report
	Unsafe    []Hazard `json:"unsafe,omitempty"`    // likewise

	// Fragile has the machines that are set to three or more replicas, and tolerate no failure. It
	// is empty with fewer than three voters. Unless it is empty, cluster status fails.
	Fragile []string `json:"fragile,omitempty"`
}

// Half is the old half of a joint membership, whose majority must agree, too.
type Half struct {
	Voters   int `json:"voters"`
	Majority int `json:"majority"`
}

// Row is one node.
type Row struct {
	Node       core.NodeID `json:"node"` // zero: unknown
	Endpoint   string      `json:"endpoint,omitempty"`
	Dial       string      `json:"dial,omitempty"` // as in Node
	Zone       string      `json:"zone,omitempty"`
	Role       string      `json:"role"`             // as in status; unreachable, stranger, waiting
	Member     string      `json:"member,omitempty"` // voter, learner, joining, outgoing
	Outgoing   bool        `json:"outgoing,omitempty"`
	Drained    bool        `json:"drained,omitempty"` // it gets no replicas of named machines
	Term       core.Term   `json:"term"`
	Commit     core.Index  `json:"commit_index"`
	Applied    core.Index  `json:"applied_index"`
	LagEntries core.Index  `json:"lag_entries"`
	LagMS      int64       `json:"lag_ms"`              // -1: unknown
	ContactMS  int64       `json:"contact_ms"`          // since it heard from the leader; -1: unknown
	Store      string      `json:"store,omitempty"`     // plugin name
	Transport  string      `json:"transport,omitempty"` // as in status
	Problems   []string    `json:"problems"`            // causes of the findings about the node
	Error      string      `json:"error,omitempty"`
}

// Overview returns what cluster status prints.
func (v *View) Overview() Overview {
	findings := v.Findings()
	s := Overview{
		Healthy: Healthy(findings), Headline: v.Summary(), Voters: len(v.Voters),
		Majority: v.Voters.Majority(), Spare: v.spareOfAll(), Commit: v.Commit, Findings: findings,
		Unchecked: v.uncheckedFiles(), Unsafe: v.knownHazards(), Fragile: v.fragile(),
	}
	if n := len(v.Outgoing); n > 0 {
		s.Outgoing = &Half{n, v.Outgoing.Majority()}
	}
	if v.Leader != nil {
		s.Leader = v.Leader.ID
	} else if v.witness != nil {
		s.Leader, s.Spare = v.witness.Leader, v.witness.Spare
	}
	for _, r := range v.Replicas {
		s.Nodes = append(s.Nodes, v.row(r))
	}
	for _, n := range v.Foreign {
		s.Nodes = append(s.Nodes, Row{Node: n.ID, Endpoint: n.Endpoint, Role: "stranger", LagMS: -1,
			ContactMS: -1})
	}
	hasRow := func(n *Node) bool {
		return slices.ContainsFunc(v.Replicas, func(r *Replica) bool { return r.Node == n })
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.ID == 0 && !n.IsGateway() && !n.waits() && !hasRow(n) {
			s.Nodes = append(s.Nodes, v.row(&Replica{Node: n}))
		}
	}
	for _, n := range v.waiting {
		if !hasRow(n) {
			s.Nodes = append(s.Nodes, v.row(&Replica{ID: n.ID, Node: n}))
		}
	}
	for i := range s.Nodes {
		row := &s.Nodes[i]
		row.Problems = causes(findings, row.Node)
		if i < len(v.Replicas) && v.Replicas[i].Group != nil && v.foreign(row.Node) != nil {
			row.Problems = slices.DeleteFunc(row.Problems, isOfStranger) // it only has the same id
		}
		if row.Role == core.DiscoveryWaiting && !slices.Contains(row.Problems, causeWaiting.name) {
			row.Problems = []string{causeWaiting.name}
		}
	}
	return s
}

// row returns the row of a replica.
func (v *View) row(r *Replica) Row {
	line := Row{Node: r.ID, Role: "unreachable", LagMS: -1, ContactMS: -1}
	if r.Member != nil {
		line.Member, line.Outgoing = r.Member.Role, r.Member.Outgoing
	}
	if v.census != nil && r.Member != nil {
		n, _ := v.census.Directory.Node(r.ID)
		line.Drained = n.Draining
	}
	if r.Node == nil {
		line.Error = "its endpoint is unknown"
		if r.Member != nil && r.Member.Alive {
			line.Error = "it answers its leader, and " + line.Error
		}
		return line
	}
	line.Endpoint, line.Error = r.Node.Endpoint, r.Node.Error
	if r.Node.waits() {
		line.Role, line.Zone = core.DiscoveryWaiting, r.Node.discovery().Zone
		line.Error = r.Node.Endpoint + " has no data"
		if r.Node.hasNewData() {
			line.Error = "the data path of " + r.Node.Endpoint + " has changed"
		}
		return line
	}
	g := r.Group
	if g == nil {
		if r.ID != 0 && r.Member == nil && v.Leader != nil {
			line.Error = "not a member; " + line.Error
		}
		return line
	}
	s := r.Node.Status
	line.Zone, line.Store, line.Transport = s.Zone, s.Store, s.Transport
	line.Role, line.Term, line.Commit, line.Applied = g.Role, g.Term, g.CommitIndex, g.AppliedIndex
	entries, age, known := v.Lag(r)
	line.LagEntries = entries
	if known {
		line.LagMS = age.Milliseconds()
	}
	if v.Leader != nil && v.Leader != r {
		if ago, ever := r.Heard(v.Leader.ID); ever {
			line.ContactMS = ago.Milliseconds()
		}
	}
	return line
}

// causes returns the causes of the findings about a node, without duplicates.
func causes(findings []Finding, id core.NodeID) []string {
	list := []string{}
	for _, f := range findings {
		if slices.Contains(f.Nodes, id) && !slices.Contains(list, f.Cause) {
			list = append(list, f.Cause)
		}
	}
	return list
}

// isOfStranger reports whether a cause is about a node of another cluster or history.
func isOfStranger(cause string) bool {
	return cause == causeOtherHistory.name || cause == causeWrongCluster.name
}
