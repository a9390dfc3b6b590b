package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func newDescribe(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "describe", Usage: "print the replicas of a machine", ArgsUsage: "NAME",
		Description: "Prints the state of a machine, and a row for each replica. For its commands and\n" +
			"queries, see tidelock describe --on-machine NAME.\n\n" +
			"  tidelock machine describe shop",
		Flags: connect.AnyNodeFlags(),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, o connect.Options) error {
			all, d, err := read(c.Context, o)
			if err != nil {
				return o.Report(err, 0)
			}
			return o.Print(find(all, d, c.Args().First()))
		}),
	}
}

// unrestored is the state of a machine that a restored cluster still lacks.
const unrestored = string(directory.Unrestored)

// The states of a machine, in the order in which find prefers them.
var states = []string{
	"ready", "moving", "leaderless", "unknown", "creating", unrestored, "dropping",
}

// machine is the result of describe in JSON, and an element of that of list.
type machine struct {
	Name       string         `json:"name"`
	State      string         `json:"state"`
	Group      core.GroupID   `json:"group"`
	History    core.HistoryID `json:"history,omitzero"`
	Script     string         `json:"script,omitempty"` // its name and version
	Leader     core.NodeID    `json:"leader"`           // zero: none answers
	Replicas   []core.NodeID  `json:"replicas"`         // as placed
	MovingFrom []core.NodeID  `json:"moving_from,omitempty"`
	Cancelled  bool           `json:"cancelled,omitempty"` // the move returns to MovingFrom
	Nodes      []replica      `json:"nodes"`

	// From the replica that has applied the most.
	FeatureLevel core.FeatureLevel `json:"feature_level,omitempty"`
	Size         int64             `json:"size,omitempty"`
	MaxSize      int64             `json:"max_size,omitempty"`
	EventBytes   int64             `json:"event_bytes,omitempty"`

	diagnose.ScriptID        // the parts of Script
	Like              string `json:"like,omitempty"`

	applied core.Index // of Size
	term    core.Term  // the term of Leader

	dead []core.NodeID // see deadLearners
}

// replica is what a node has of a machine.
type replica struct {
	Node    core.NodeID `json:"node"`
	Zone    string      `json:"zone,omitempty"`
	Role    string      `json:"role"` // as in status; or unreachable, missing, failed
	Term    core.Term   `json:"term"`
	Commit  core.Index  `json:"commit_index"`
	Applied core.Index  `json:"applied_index"`
	Note    string      `json:"note,omitempty"`
	Drained bool        `json:"drained,omitempty"` // the node gets no new replicas
	Down    bool        `json:"down,omitempty"`    // as Drained, until the node answers again
	CutOff  bool        `json:"cut_off,omitempty"` // in place of Down, if the node is known to run

	isLearner bool // of the default machine
}

// list has all machines, the default one first.
type list []machine

// read returns the default machine, and then the others by name.
func read(ctx context.Context, o connect.Options) (all list, d *directory.Directory, err error) {
	nodes, err := o.AskForHealth(ctx)
	if err = cmp.Or(err, diagnose.Reachable(nodes)); err != nil {
		return nil, nil, err
	}
	var census *directory.Census
	err = o.WithDirectory(func(c *client.Client) (err error) {
		if d, err = c.Machines(ctx); err != nil && !errors.Is(err, client.ErrUnavailable) {
			return err
		}
		if census, err = c.Survey(ctx); err == nil && d == nil {
			fmt.Fprintf(o.Err, "warning: no endpoint reaches a leader of the machine %s, so this is one "+
				"node's copy of the directory, which may be out of date\n", core.DefaultMachine)
			d = census.Directory
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	v := diagnose.NewView(nodes)
	v.CompleteCensus(census, o.AskDirectory(ctx))
	all = slices.Insert(machinesOf(d, census.Nodes, v.Runs), 0, defaultOf(v))
	all.markNodes(d, func(id core.NodeID) bool {
		return v.Runs(id) || slices.ContainsFunc(census.Nodes, func(h directory.Holding) bool {
			return h.Node == id && h.Error == ""
		})
	})
	if v.Heals() {
		all[0].dead = all.deadLearners(v.Runs)
	}
	return all, d, nil
}

// deadLearners returns the learners of the default machine that do not run, and that no other
// machine is placed on.
func (l list) deadLearners(runs func(core.NodeID) bool) (ids []core.NodeID) {
	for _, r := range l[0].Nodes {
		isPlaced := slices.ContainsFunc(l[1:], func(m machine) bool {
			isOnNode := slices.Contains(m.Replicas, r.Node) || slices.Contains(m.MovingFrom, r.Node)
			return isOnNode && m.State != "dropping"
		})
		if r.isLearner && !runs(r.Node) && !isPlaced {
			ids = append(ids, r.Node)
		}
	}
	return ids
}

// withoutDead returns the machine as the table of a list shows it. Replaced hosts would otherwise
// fill its row, and make it degraded for ever.
func (m machine) withoutDead() machine {
	if m.dead == nil {
		return m
	}
	isDead := func(id core.NodeID) bool { return slices.Contains(m.dead, id) }
	m.Replicas = slices.DeleteFunc(slices.Clone(m.Replicas), isDead)
	m.Nodes = slices.DeleteFunc(slices.Clone(m.Nodes), func(r replica) bool { return isDead(r.Node) })
	return m
}

// markNodes marks the replicas on nodes that are drained, down or cut off. The directory calls a
// node down if it does not answer the leader of the default machine, even if it runs.
func (l list) markNodes(d *directory.Directory, runs func(core.NodeID) bool) {
	for _, m := range l {
		for i := range m.Nodes {
			r := &m.Nodes[i]
			node, _ := d.Node(r.Node)
			r.Drained, r.CutOff = node.Draining, node.Down && runs(r.Node)
			r.Down = node.Down && !r.CutOff
		}
	}
}

// find returns the machine with a name. A name has two while it is recovered, or created after a
// drop.
func find(all list, d *directory.Directory, name string) (machine, error) {
	if at := slices.IndexFunc(all, func(m machine) bool { return m.Name == name }); at >= 0 {
		return all[at], nil
	}
	text := fmt.Sprintf("the cluster has no machine %.80s", name)
	for _, f := range slices.Backward(d.Failures) {
		if f.Name == name {
			text += "; a creation of that name has failed: " + f.Reason
			break
		}
	}
	return machine{}, &core.Failure{Code: "no_machine", Message: text}
}

func defaultOf(v *diagnose.View) machine {
	m := machine{Name: core.DefaultMachine, State: "leaderless", Group: core.DefaultGroup}
	for _, r := range v.Replicas {
		if r.Member == nil {
			continue
		}
		row := replica{Node: r.ID, Role: "unreachable", isLearner: r.Member.Role == "learner"}
		if r.Member.Role != "voter" {
			row.Note = r.Member.Role
		}
		if r.Group != nil {
			row.Zone = r.Node.Status.Zone
			if h := r.Node.Status.History; h != nil {
				m.History = h.ID
			}
		}
		m.Replicas = append(m.Replicas, r.ID)
		m.add(row, r.Group)
	}
	if v.RemoteLeader != nil {
		m.Leader = v.RemoteLeader.ID
	}
	if m.Leader != 0 {
		m.State = "ready"
	}
	return m
}

// machinesOf returns the machines of a directory, by name and state.
func machinesOf(
	d *directory.Directory, holdings []directory.Holding, runs func(core.NodeID) bool,
) (all list) {
	type replicaKey struct {
		group core.GroupID
		node  core.NodeID
	}
	held, answers := map[replicaKey]*directory.Replica{}, map[core.NodeID]bool{}
	for _, h := range holdings {
		answers[h.Node] = h.Error == ""
		for i := range h.Replicas {
			held[replicaKey{h.Replicas[i].Group, h.Node}] = &h.Replicas[i]
		}
	}
	for _, g := range d.Groups {
		m := machine{
			Name: g.Name, Group: g.ID, History: g.History.ID, Replicas: g.Replicas, MovingFrom: g.From,
			Cancelled: g.Cancelled && g.IsMoving(), Nodes: []replica{}, Like: g.Like,
		}
		for _, row := range replicasOf(d, g) {
			var status *core.GroupStatus
			switch r := held[replicaKey{g.ID, row.Node}]; {
			case !answers[row.Node]:
				row.Role = "unreachable"
			case r == nil:
				row.Role = "missing"
			case r.Error != "":
				row.Role, row.Note = "failed", r.Error
			default:
				status = &r.GroupStatus
			}
			m.add(row, status)
		}
		m.State = stateOf(g, m.Leader, slices.ContainsFunc(m.Nodes, func(r replica) bool {
			_, isRemoved := g.Removal(r.Node)
			_, isMember := d.Node(r.Node)
			return !answers[r.Node] && runs(r.Node) && isMember && !isRemoved
		}))
		all = append(all, m)
	}
	for _, g := range d.Unrestored {
		if d.Live(g.Name) == nil {
			all = append(all, machine{
				Name: g.Name, State: string(g.State), Group: g.ID, History: g.History.ID, Like: g.Like,
				Replicas: []core.NodeID{}, Nodes: []replica{},
			})
		}
	}
	slices.SortStableFunc(all, func(a, b machine) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name),
			slices.Index(states, a.State)-slices.Index(states, b.State))
	})
	return all
}

// replicasOf returns a row for each node that has, or is to have, a replica of a group.
func replicasOf(d *directory.Directory, g *directory.Group) (rows []replica) {
	ids := slices.Clone(g.Holders)
	if g.State != directory.Dropped {
		ids = append(ids, g.Replicas...)
	}
	for _, r := range g.Removed {
		ids = append(ids, r.Node)
	}
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		node, isMember := d.Node(id)
		row := replica{Node: id, Zone: node.Zone}
		switch _, isRemoved := g.Removal(id); {
		case !isMember:
			row.Note = "removed from the cluster"
		case isRemoved:
			row.Note = "to be deleted"
		case !slices.Contains(g.Replicas, id):
			row.Note = "leaving"
		case g.From != nil && !slices.Contains(g.From, id):
			row.Note = "joining"
		}
		rows = append(rows, row)
	}
	return rows
}

// stateOf returns the state of a machine. isPartial says that a running replica has not answered.
func stateOf(g *directory.Group, leader core.NodeID, isPartial bool) string {
	switch {
	case g.State == directory.Dropped:
		return "dropping"
	case g.State == directory.Creating:
		return "creating"
	case leader == 0 && isPartial:
		return "unknown"
	case leader == 0:
		return "leaderless"
	case g.IsMoving():
		return "moving"
	}
	return "ready"
}

// add adds a replica. s is nil unless it has answered.
func (m *machine) add(row replica, s *core.GroupStatus) {
	if s != nil {
		row.Role, row.Term, row.Commit, row.Applied = s.Role, s.Term, s.CommitIndex, s.AppliedIndex
		if s.Quarantined != nil {
			row.Note = "quarantined"
		} else if s.Stalled != "" {
			row.Note = "stalled for " + s.Stalled
		}
		if s.Role == "leader" && s.Term >= m.term {
			m.Leader, m.term, m.Script = row.Node, s.Term, cmp.Or(m.Script, s.Machine)
		}
		if s.AppliedIndex > m.applied {
			m.applied, m.FeatureLevel, m.Size, m.MaxSize = s.AppliedIndex, s.FeatureLevel, s.Size, s.MaxSize
			m.EventBytes, m.Script = s.EventBytes, s.Machine
		}
		m.ScriptID = diagnose.ParseScriptID(m.Script)
	}
	m.Nodes = append(m.Nodes, row)
}

// printNodes prints a line for each node of a machine that is down, cut off or drained.
func (m machine) printNodes(w io.Writer) {
	for _, r := range m.Nodes {
		if r.Down {
			fmt.Fprintf(w, "node %d is down\n", r.Node)
		}
		if r.CutOff {
			fmt.Fprintf(w, "node %d runs, but gets no new replicas until it answers the leader of %s\n",
				r.Node, core.DefaultMachine)
		}
		if r.Drained {
			fmt.Fprintf(w, "node %d is drained, until tidelock cluster drain %[1]d --cancel\n", r.Node)
		}
	}
}

// Text implements connect.Result.
func (m machine) Text(w io.Writer) error {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	quote.Fprintf(table, "name\t%s\nstate\t%s\nscript\t%s\nleader\t%s\nreplicas\t%s\ngroup\t%d\n",
		m.Name, m.State, cmp.Or(m.Script, "-"), m.leader(), m.placement(), m.Group)
	fmt.Fprintf(table, "size\t%s\n\n", m.size())
	fmt.Fprintln(table, "NODE\tZONE\tROLE\tTERM\tCOMMIT\tAPPLIED\tNOTE")
	for _, r := range m.Nodes {
		quote.Fprintf(table, "%d\t%s\t%s\t", r.Node, cmp.Or(r.Zone, "-"), r.Role)
		if r.Term == 0 {
			fmt.Fprint(table, "-\t-\t-\t")
		} else {
			fmt.Fprintf(table, "%d\t%d\t%d\t", r.Term, r.Commit, r.Applied)
		}
		quote.Fprintf(table, "%s\n", cmp.Or(r.Note, "-"))
	}
	_ = table.Flush() // a strings.Builder takes everything
	m.printNodes(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func (m machine) leader() string {
	if m.Leader == 0 {
		return "-"
	}
	return fmt.Sprint(m.Leader)
}

// minShownEvents is the size from which the text shows the events of a machine, in bytes.
const minShownEvents = 64 << 10

// size returns the size, the limit if there is one, and the size of the events. Machines in Go
// report none of them.
func (m machine) size() string {
	var events string
	if m.EventBytes >= minShownEvents {
		events = ", and " + humanize.IBytes(uint64(m.EventBytes)) + " of events"
	}
	switch {
	case m.MaxSize != 0:
		return humanize.IBytes(uint64(m.Size)) + " of " + maxSizeText(m.MaxSize) + events
	case m.Size != 0 || events != "":
		return humanize.IBytes(uint64(m.Size)) + events
	}
	return "-"
}

func (m machine) placement() string {
	if m.MovingFrom == nil || slices.Equal(m.MovingFrom, m.Replicas) {
		return joined(m.Replicas)
	}
	if m.Cancelled {
		return "back to " + joined(m.MovingFrom)
	}
	return joined(m.MovingFrom) + " to " + joined(m.Replicas)
}
