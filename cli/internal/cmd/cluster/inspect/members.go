package inspect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// NewMembers returns the command that lists the members of a cluster.
func NewMembers(env connect.Env) *cli.Command {
	return connect.Bare(env, "members", "list the members of a cluster",
		"Lists the members as the leader sees them. A joining node becomes a voter once it has\n"+
			"caught up; a learner never votes. During a change of voters, a majority of the old\n"+
			"voters and one of the new voters must agree: an outgoing voter counts only towards the\n"+
			"old majority, and a voter that stays one towards both.\n\n"+
			"With discovery, SPARE FOR has the voters whose vote a learner would get if they failed\n"+
			"or were removed. Of several spares, the leader chooses one for each voter. A drained\n"+
			"spare takes only the vote in the machine default, and no replica of a named machine.\n\n"+
			"  tidelock cluster members\n"+
			"  tidelock cluster members --output json",
		runMembers)
}

// list is the result in JSON.
type list struct {
	Node    core.NodeID         `json:"node"` // the node that answered
	Leader  core.NodeID         `json:"leader"`
	Term    core.Term           `json:"term"`
	Members []core.MemberStatus `json:"members"`

	Zones map[core.NodeID]string `json:"zones,omitempty"` // for nodes that have a zone and answer
	// Successors has, for each voter, the spare that the leader would promote in its place.
	Successors map[core.NodeID]core.NodeID `json:"successors,omitempty"`
	// DrainedSpares are the Successors that take no replicas of named machines, ascending.
	DrainedSpares []core.NodeID `json:"drained_spares,omitempty"`

	dials []string // as in the status of Node
}

func runMembers(ctx context.Context, o connect.Options) error {
	return o.Print(read(ctx, o))
}

// read returns the members from the status of the leader.
func read(ctx context.Context, o connect.Options) (list, error) {
	s, err := o.Open()
	if err != nil {
		return list{}, err
	}
	defer s.Close()
	status, zones, err := s.Zones(ctx)
	g, missing := connect.GroupIn(status)
	l := list{Node: status.Node, Leader: g.Leader, Term: g.Term, Members: g.Members, Zones: zones}
	l.dials = status.Dials
	if status.Discovery != nil {
		l.Successors = status.Discovery.Successors
	}
	if err = cmp.Or(err, missing); err != nil || len(l.Successors) == 0 {
		return l, err
	}
	l.DrainedSpares, err = s.Drained(ctx, slices.Collect(maps.Values(l.Successors)))
	if err != nil {
		quote.Fprintf(o.Err, "warning: drained spares are not marked: %v\n", err)
	}
	return l, ctx.Err()
}

// Text implements connect.Result.
func (l list) Text(w io.Writer) error {
	leads := l.Leader == l.Node
	if leads {
		_, _ = fmt.Fprintf(w, "node %d leads in term %d\n", l.Node, l.Term) // an error recurs in Table
	} else {
		_, _ = fmt.Fprintf(w, "as known to node %d; only the leader knows who answers, and %s\n",
			l.Node, l.whereToAsk())
	}
	return l.table(w, leads)
}

// whereToAsk says how to get the view of the leader.
func (l list) whereToAsk() string {
	if l.Leader == 0 {
		return "there is none: run tidelock cluster why"
	}
	return fmt.Sprintf("that is node %d: add it to --endpoints", l.Leader)
}

// MemberTable prints members. Only a leader knows their progress and whether they answer.
func MemberTable(w io.Writer, members []core.MemberStatus, leader core.NodeID, known bool) error {
	return list{Node: leader, Members: members}.table(w, known)
}

// table is Table, with columns for the zones and the spares if there are any.
func (l list) table(w io.Writer, known bool) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	head := "NODE\tROLE\tSTATE\tMATCH\tANSWERS\tADDRESS"
	if len(l.Zones) > 0 {
		head += "\tZONE"
	}
	if len(l.Successors) > 0 {
		head += "\tSPARE FOR"
	}
	fmt.Fprintln(table, head)
	for _, m := range l.Members {
		state, match, answers := "-", "-", "-"
		switch {
		case m.ID == l.Node && known:
			state, answers = "leader", "yes"
		case known && m.Alive:
			answers = "yes"
		case known:
			answers = "no"
		}
		if m.State != "" {
			state, match = m.State, fmt.Sprint(m.Match)
		}
		role := m.Role
		if m.Outgoing && role == "voter" {
			role += " (stays one)"
		}
		if name, hostPort := m.Addr.Split(); slices.Contains(l.dials, name) {
			m.Addr = hostPort // the name is from before a swap, and no longer selects a transport
		}
		quote.Fprintf(table, "%d\t%s\t%s\t%s\t%s\t%s", m.ID, role, state, match, answers, m.Addr)
		if len(l.Zones) > 0 {
			quote.Fprintf(table, "\t%s", cmp.Or(l.Zones[m.ID], "-"))
		}
		if len(l.Successors) > 0 {
			quote.Fprintf(table, "\t%s", cmp.Or(l.replacedBy(m.ID), "-"))
		}
		fmt.Fprintln(table)
	}
	return table.Flush()
}

// replacedBy lists the voters whose place a spare would take.
func (l list) replacedBy(spare core.NodeID) string {
	var voters []string
	for _, m := range l.Members {
		if l.Successors[m.ID] == spare {
			voters = append(voters, fmt.Sprint(m.ID))
		}
	}
	if slices.Contains(l.DrainedSpares, spare) {
		return strings.Join(voters, ",") + " (drained: not for named machines)"
	}
	return strings.Join(voters, ",")
}
