package datadir

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// planInput is what a plan follows from. Each host that has it computes the same plan, down to the
// bytes of the new entries. It is the Plan of a nodedir.Pending.
type planInput struct {
	Nodes     []Description             `json:"nodes"` // ascending
	Addresses map[core.NodeID]core.Addr `json:"addresses,omitempty"`
	Copy      string                    `json:"copy,omitempty"`

	// Salt is random if all directories are on one host. Otherwise their marks are.
	Salt core.HistoryID `json:"salt,omitzero"`
}

// isSpread reports whether the plan is made of descriptions, for several hosts.
func (in *planInput) isSpread() bool { return in.Salt == 0 }

// recoveryPlan is the plan of Recover.
//
// Each copy of a log was once the log of its node. So the newest one of a group, by the rule of
// elections (Raft §5.4.1), has every entry that any of them knows to be committed. The logs that
// end like it get new members, in a term that no copy has seen; their nodes are the voters. The
// others start empty, and vote once they have caught up. All replicas get new disk ids.
type recoveryPlan struct {
	planInput
	code    string
	seed    [sha256.Size]byte // of the new ids
	former  core.HistoryID
	before  core.Membership // of core.DefaultGroup
	lost    []core.NodeID
	groups  []groupPlan // ascending; without the groups that have no entry anywhere
	cluster string      // the new name
}

// groupPlan is the plan for one machine.
type groupPlan struct {
	RecoveredMachine
	newest  logEnd
	term    core.Term // of the new entries
	members core.Membership
	history core.History
}

// newRecoveryPlan makes the plan. Errors: exit.ErrUsage if the directories are not of one cluster.
func newRecoveryPlan(in planInput) (*recoveryPlan, error) {
	p := &recoveryPlan{planInput: in, cluster: cmp.Or(in.Copy, in.Nodes[0].Cluster)}
	p.seed = sha256.Sum256(encode(in))
	in.Salt = 0
	code := sha256.Sum256(encode(in))
	p.code = fmt.Sprintf("%x", code[:4])
	if err := cmp.Or(p.checkOrigin(), p.checkDamage()); err != nil {
		return nil, err
	}
	groups := map[core.GroupID]bool{}
	for _, d := range p.Nodes {
		for _, l := range d.Logs {
			if l.Last.Index > 0 && !l.IsDamaged {
				groups[l.Group] = true
			}
		}
	}
	if !groups[core.DefaultGroup] {
		return nil, exit.Usagef("no directory has a log: add that of a node which has one, or " +
			"restore a backup")
	}
	for _, g := range slices.Sorted(maps.Keys(groups)) {
		p.groups = append(p.groups, p.planGroup(g))
	}
	if err := p.checkMembers(); err != nil {
		return nil, err
	}
	if first := &p.groups[0]; len(p.groups) > 1 {
		first.members = first.members.AtLevel(core.LevelContinued)
	}
	for _, g := range p.groups {
		if err := g.members.Check(); err != nil {
			return nil, exit.Usagef("machine %s: %v", g.Name, err)
		}
	}
	return p, nil
}

// encode returns the JSON of a value that always has one.
func encode(v any) []byte {
	content, _ := json.Marshal(v)
	return content
}

// checkOrigin checks that the directories are of one cluster and one history, and sets former. Only
// a node that the directory with the newest log awaits may have the history before.
func (p *recoveryPlan) checkOrigin() error {
	first := p.Nodes[0]
	for _, d := range p.Nodes {
		if d.Cluster != first.Cluster {
			return exit.Usagef("node %d belongs to cluster %q, node %d to %q: give only the directories "+
				"of one cluster", d.Node, d.Cluster, first.Node, first.Cluster)
		}
		isNewer := d.History != 0 && first.Logs[0].Last.Before(d.Logs[0].Last)
		if first.History == 0 || isNewer {
			first = d
		}
	}
	for _, d := range p.Nodes {
		isAwaited := d.History == first.After && slices.Contains(first.Awaits, d.Node)
		if d.History != 0 && d.History != first.History && !isAwaited {
			return exit.Usagef("node %d has history %v, node %d has %v: they are of different clusters, "+
				"or a restore or a recovery lies between them. Leave one of them out", d.Node, d.History,
				first.Node, first.History)
		}
	}
	if p.Copy != "" && core.ClusterIDOf(p.Copy) == core.ClusterIDOf(first.Cluster) {
		return exit.Usagef("--copy is %q, the name of the original: choose another, so that their "+
			"nodes cannot connect to each other", p.Copy)
	}
	p.former = first.History
	return nil
}

// checkDamage returns an error if a damaged replica may be newer than all intact ones. A named
// machine without an intact replica does not stop the others, and is missing.
func (p *recoveryPlan) checkDamage() error {
	for _, d := range p.Nodes {
		for _, l := range d.Logs {
			if !l.IsDamaged {
				continue
			}
			intact := p.newestIntact(l.Group).Last
			isMissing := intact.Index == 0 && l.Group != core.DefaultGroup
			isCovered := l.Last.Index > 0 && !intact.Before(l.Last)
			if isMissing || isCovered {
				continue
			}
			next := "continue with older data: run tidelock rejoin on its directory, and plan again"
			if intact.Index == 0 {
				next = "restore a backup"
			}
			return nodedir.Corrupt(fmt.Errorf("node %d may have the newest log of machine %s, but %w. "+
				"Put an intact copy back; if there is none, %s", d.Node, l.Name,
				cmp.Or(l.damage, errors.New("that is damaged")), next))
		}
	}
	return nil
}

// newestIntact returns the newest log of a group that is not damaged, or zero.
func (p *recoveryPlan) newestIntact(g core.GroupID) (newest logEnd) {
	for _, d := range p.Nodes {
		l := d.log(g)
		isLater := l.Last == newest.Last && l.Time > newest.Time
		isNewer := newest.Last.Before(l.Last) || isLater
		if isNewer && !l.IsDamaged {
			newest = l
		}
	}
	return newest
}

// checkMembers checks the nodes and the addresses against the members, and sets lost.
func (p *recoveryPlan) checkMembers() error {
	for _, d := range p.Nodes {
		if _, ok := p.before.Find(d.Node); !ok {
			return exit.Usagef("node %d is not a member according to the newest log, which has %s: "+
				"leave its directory out", d.Node, membersText(p.before))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(p.Addresses)) {
		if !p.has(id) {
			return exit.Usagef("--addresses: no directory of node %d is given", id)
		}
	}
	owners := map[core.Addr]core.NodeID{}
	for _, m := range p.groups[0].members.Members {
		if other := owners[m.Addr]; other != 0 && m.Addr != "" {
			return exit.Usagef("--addresses: nodes %d and %d would both have %s", other, m.ID, m.Addr)
		}
		owners[m.Addr] = m.ID
	}
	for _, m := range p.before.Members {
		if !p.has(m.ID) {
			p.lost = append(p.lost, m.ID)
		}
	}
	return nil
}

// has reports whether the directory of a node is given.
func (p *recoveryPlan) has(id core.NodeID) bool {
	return slices.ContainsFunc(p.Nodes, func(d Description) bool { return d.Node == id })
}

// planGroup plans a group that has entries. core.DefaultGroup comes first.
func (p *recoveryPlan) planGroup(id core.GroupID) (g groupPlan) {
	var epoch uint64
	g.newest = p.newestIntact(id)
	for _, d := range p.Nodes {
		l := d.log(id)
		g.term, epoch = max(g.term, l.Term.NextEra(), l.Last.Term.NextEra()), max(epoch, l.Epoch)
	}
	g.RecoveredMachine = RecoveredMachine{
		Name: g.newest.Name, Last: g.newest.Last, Time: g.newest.Time, Aside: []core.NodeID{}, group: id,
	}
	for _, d := range p.Nodes {
		switch l := d.log(id); {
		case l.endsLike(g.newest) && l.IsDamaged:
			g.Aside = append(g.Aside, d.Node)
		case l.endsLike(g.newest):
			g.Kept = append(g.Kept, d.Node)
		case l.Last.Index >= g.Last.Index || l.Time > g.Time:
			g.Aside, g.Differs = append(g.Aside, d.Node), append(g.Differs, d.Node)
		case l.Last.Index > 0:
			g.Aside = append(g.Aside, d.Node)
		}
	}
	before, _, _ := core.DecodeMembership(g.newest.Members) // it was checked
	g.members = before.Succeeded(p.successors(id, before, g.Kept))
	g.history = core.History{
		ID: core.HistoryID(p.newID("history", id, 0)), After: g.newest.History, From: g.Last.Index,
	}
	if id == core.DefaultGroup {
		p.before, g.history.After = before, p.former
		for _, d := range p.Nodes {
			if d.History == p.former && p.former != 0 {
				g.history.Earlier = cmp.Or(g.history.Earlier, d.After)
			}
		}
	} else {
		// The directory may be newer than all replicas, but each of its placements has taken an entry.
		g.members.Epoch = epoch + uint64(p.groups[0].Last.Index) + 1
	}
	if p.Copy != "" { // so that no client, gateway or backup takes it for the successor
		g.history.After, g.history.Earlier = 0, 0
	}
	return g
}

// successors returns the new members of a group. kept are the nodes with its newest log.
func (p *recoveryPlan) successors(
	g core.GroupID, before core.Membership, kept []core.NodeID,
) (members []core.Member) {
	votes := before.With(core.Voter | core.Outgoing | core.Joining)
	if !slices.ContainsFunc(kept, func(id core.NodeID) bool { return slices.Contains(votes, id) }) {
		votes = append(votes, kept[0])
	}
	for _, d := range p.Nodes {
		m, isMember := before.Find(d.Node)
		m.ID, m.Role, m.Disk = d.Node, core.Learner, 0
		switch isVoter := slices.Contains(votes, m.ID); {
		case isVoter && slices.Contains(kept, m.ID):
			m.Role = core.Voter
			if before.Placed {
				m.Disk = p.disk(g, m.ID)
			}
		case isVoter:
			m.Role |= core.Joining
		case !isMember:
			continue
		}
		if addr := cmp.Or(p.Addresses[m.ID], m.Addr); g == core.DefaultGroup &&
			(addr != m.Addr || p.Copy != "") {
			m.Addr, m.API = addr, "" // the node announces its client address again
		}
		members = append(members, m)
	}
	return members
}

// disk returns the new disk id of a replica.
func (p *recoveryPlan) disk(g core.GroupID, id core.NodeID) core.DiskID {
	return core.DiskID(p.newID("disk", g, id))
}

// newID returns an id of 63 bits that is as random as the input.
func (p *recoveryPlan) newID(kind string, g core.GroupID, id core.NodeID) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %s %d %d", p.seed, kind, g, id))
	return max(binary.BigEndian.Uint64(sum[:])>>1, 1)
}

// missing returns the machines that the newest default one lists, and that have no log, by name.
func (p *recoveryPlan) missing() []string {
	names := []string{}
	at := slices.IndexFunc(p.Nodes, func(d Description) bool { return d.Node == p.groups[0].Kept[0] })
	for id, name := range p.Nodes[at].Machines {
		if !slices.ContainsFunc(p.groups, func(g groupPlan) bool { return g.newest.Group == id }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// damaged returns the replicas that cannot be read.
func (p *recoveryPlan) damaged() (list []DamagedReplica) {
	for _, d := range p.Nodes {
		for _, l := range d.Logs {
			if l.IsDamaged {
				list = append(list, DamagedReplica{l.Name, d.Node})
			}
		}
	}
	return list
}

// result returns the plan as the operator sees it.
func (p *recoveryPlan) result(dirs []*localDir) Recovery {
	after := p.groups[0].members
	r := Recovery{
		Confirm: p.code, Cluster: p.cluster, IsCopy: p.Copy != "",
		Lost:   append([]core.NodeID{}, p.lost...),
		Origin: core.ClusterIDOf(p.Nodes[0].Cluster), Members: p.before.Members,
		Former:  core.History{ID: p.former, After: p.groups[0].history.Earlier},
		Missing: p.missing(), Damaged: p.damaged(),
	}
	if p.isSpread() {
		r.Next = p.groups[0].history.ID
	}
	if after.FeatureLevel() != p.before.FeatureLevel() {
		r.Level = after.FeatureLevel()
	}
	for _, m := range after.Members {
		was, _ := p.before.Find(m.ID)
		n := RecoveredNode{Node: m.ID, Addr: m.Addr, Was: was.Addr, FormerAPI: was.API}
		for _, d := range dirs {
			if d.owner.Node == m.ID {
				_, err := os.Stat(filepath.Join(d.path, "..", nodedir.PathLockName))
				n.Dir, n.HasDiscovery = d.path, err == nil
			}
		}
		r.Nodes = append(r.Nodes, n)
	}
	for _, g := range p.groups {
		r.Machines = append(r.Machines, g.RecoveredMachine)
	}
	slices.SortStableFunc(r.Machines[1:], func(a, b RecoveredMachine) int {
		return cmp.Compare(a.Name, b.Name)
	})
	return r
}

// membersText returns m as text for operators, without the ids of disks.
func membersText(m core.Membership) string {
	m.Placed, m.Level = false, 0
	return m.String()
}
