package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// View combines the status of all nodes. It covers the default group, and after Survey the
// other machines.
type View struct {
	Nodes    []Node     // the answers
	Foreign  []*Node    // nodes of another cluster or history; they are not in Replicas
	Replicas []*Replica // members and other nodes that answer, ascending by id

	Leader       *Replica // the leader of the highest term; nil: none answers
	RemoteLeader *Replica // if Leader is nil: a leader that only other nodes reach, or nil
	Voters       VoterSet
	Outgoing     VoterSet   // the old voters of a joint membership
	Commit       core.Index // the highest commit index in any status of the leader's history
	newest       *Replica   // the replica with the highest applied index
	source       *Replica   // the replica that supplied the members; nil: no members
	home         core.ClusterID
	history      core.HistoryID // zero: unknown
	isGiven      bool           // home and history come from a gateway, not from most nodes
	votesByDisk  bool           // a voter counts only with its disk

	census    *directory.Census // nil: no survey, or it failed
	surveyErr error
	machines  []*machine // ascending by name
	cluster   *View      // in the view of a machine: that of its nodes, which knows their links

	byGroup  map[core.GroupID]*machine        // of machines
	surveyed map[replicaID]*directory.Replica // of census

	outside map[core.NodeID]directory.Holding // of the nodes that answer, and are no members
	held    map[*Node]directory.Holding       // of those, and of all in Foreign

	relief map[core.NodeID][]directory.Move // the reply to directory.Relief; nil: none

	waiting []*Node // they have no log, and are in Replicas only in the place of a member

	gone []*Replica // the learners that withoutDeparted has taken out of Replicas

	witness   *Overview // of a node that reaches a leader; nil: see Consult
	witnessAt string    // its endpoint
	reader    *Reader   // nil: see AdviseFor

	inspected []core.NodeID // see NoteInspected

	readArchive func([]ArchiveReach) // nil: see ReadArchiveWith
}

// Replica is a node with its own status and its membership according to others.
type Replica struct {
	ID     core.NodeID
	Node   *Node              // nil: no endpoint is known
	Group  *core.GroupStatus  // nil: no answer
	Member *core.MemberStatus // from the status of the leader, or of the newest log; nil: not a member
}

// NewView combines answers.
func NewView(nodes []Node) *View {
	v := &View{Nodes: withoutStrangers(nodes)}
	v.home, v.history = v.origin()
	return v.combine()
}

// NewViewOf combines answers for a gateway, which belongs to a cluster and a history whatever most
// nodes say. A zero history fits all.
func NewViewOf(nodes []Node, cluster core.ClusterID, history core.HistoryID) *View {
	isGiven := func(s core.DiscoveredNode) bool { return s.History == history }
	if !slices.ContainsFunc(strangersIn(nodes), isGiven) {
		nodes = withoutStrangers(nodes)
	}
	return (&View{Nodes: nodes, home: cluster, history: history, isGiven: true}).combine()
}

func (v *View) combine() *View {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.waits() {
			v.addWaiting(n)
			continue
		}
		if n.Status != nil && (n.Status.Cluster != v.home || differ(v.history, n.history())) {
			v.Foreign = append(v.Foreign, n)
			continue
		}
		if n.ID == 0 {
			continue // neither its status nor its endpoint has an id
		}
		r := v.replica(n.ID)
		if r.Node == nil || r.Node.Status == nil && (n.Status != nil || !r.Node.refuses()) {
			r.Node, r.Group = n, n.Group()
		}
	}
	v.adoptRelayed()
	v.findLeader()
	v.findMembers()
	v.placeWaiting()
	for _, r := range v.Replicas {
		if r.Group != nil && !v.isForked(r) {
			v.Commit = max(v.Commit, r.Group.CommitIndex, r.Group.AppliedIndex)
			if v.newest == nil || r.Group.AppliedIndex > v.newest.Group.AppliedIndex {
				v.newest = r
			}
		}
	}
	return v
}

// Group returns the status of the default group, or nil if the answer has none.
func (n *Node) Group() *core.GroupStatus {
	if n.Status == nil {
		return nil
	}
	for i := range n.Status.Groups {
		if n.Status.Groups[i].Group == core.DefaultGroup {
			return &n.Status.Groups[i]
		}
	}
	return nil
}

func (v *View) replica(id core.NodeID) *Replica {
	at, found := slices.BinarySearchFunc(v.Replicas, id, func(r *Replica, id core.NodeID) int {
		return cmp.Compare(r.ID, id)
	})
	if !found {
		v.Replicas = slices.Insert(v.Replicas, at, &Replica{ID: id})
	}
	return v.Replicas[at]
}

// findLeader sets Leader to the leader in the newest term, or else RemoteLeader.
func (v *View) findLeader() {
	for _, r := range v.Replicas {
		if r.Group != nil && r.Group.Role == "leader" &&
			(v.Leader == nil || r.Group.Term > v.Leader.Group.Term) {
			v.Leader = r
		}
	}
	if v.Leader == nil {
		v.RemoteLeader = v.heardLeader()
	}
}

// heardLeader returns the leader in the newest term from which an answering node has recently
// received a message. It has a majority even if it does not answer this client, as it would step
// down otherwise.
func (v *View) heardLeader() (leader *Replica) {
	var term core.Term
	for _, r := range slices.Clone(v.Replicas) {
		if r.Group == nil || r.Group.Leader == 0 || r.Group.Term < term {
			continue
		}
		if ago, ever := r.Heard(r.Group.Leader); ever && ago <= silence {
			leader, term = v.replica(r.Group.Leader), r.Group.Term
		}
	}
	return leader
}

// findMembers sets the members and voters from the status of the leader, or else from that of the
// replica with the newest log.
func (v *View) findMembers() {
	best := v.Leader
	for _, r := range v.Replicas {
		if v.Leader == nil && r.Group != nil && (best == nil || r.Group.Term > best.Group.Term ||
			r.Group.Term == best.Group.Term && r.Group.LastIndex > best.Group.LastIndex) {
			best = r
		}
	}
	if best == nil {
		return
	}
	v.source, v.votesByDisk = best, best.Group.Placed
	for i := range best.Group.Members {
		m := &best.Group.Members[i]
		r := v.replica(m.ID)
		r.Member = m
		if at := slices.IndexFunc(v.Nodes, func(n Node) bool {
			return n.ID == 0 && n.Status == nil && n.Endpoint == m.API
		}); r.Node == nil && at >= 0 && best.Node.discovery() != nil { // its endpoints have no ids
			r.Node = &v.Nodes[at]
		}
		if m.Role == "voter" {
			v.Voters = append(v.Voters, r)
		}
		if m.Outgoing {
			v.Outgoing = append(v.Outgoing, r)
		}
	}
}

// Heard returns the time since a replica last received a message from another, and false if it
// never has or its status is missing.
func (r *Replica) Heard(id core.NodeID) (time.Duration, bool) {
	if p := r.peer(id); p != nil && p.HeardMS >= 0 {
		return time.Duration(p.HeardMS) * time.Millisecond, true
	}
	return 0, false
}

func (r *Replica) peer(id core.NodeID) *core.PeerStatus {
	if r.Node == nil || r.Node.Status == nil {
		return nil
	}
	for i := range r.Node.Status.Peers {
		if r.Node.Status.Peers[i].Node == id {
			return &r.Node.Status.Peers[i]
		}
	}
	return nil
}

// Lag returns the number of committed entries that a replica has not applied, and the age of its
// state relative to the newest, by the time of the entries. known is false if the age is unknown.
func (v *View) Lag(r *Replica) (entries core.Index, age time.Duration, known bool) {
	if v.isForked(r) {
		return 0, 0, false
	}
	entries = v.Commit - r.Group.AppliedIndex
	if entries == 0 {
		return 0, 0, true
	}
	newest, here := v.newest.Group.AppliedTime, r.Group.AppliedTime
	return entries, time.Duration(newest - here), here != 0 && newest > here
}

// names is nodeNames for replicas.
func names(list []*Replica) string { return nodeNames(ids(list)) }

// lack returns "node 1 lacks" or "nodes 1 and 2 lack".
func lack(list []*Replica) string {
	return names(list) + " " + english.PluralWord(len(list), "lacks", "lack")
}

// statusOf returns the status of a whole node, also in the view of a machine. It is empty if the
// node has not answered.
func (v *View) statusOf(id core.NodeID) *core.NodeStatus {
	if r := cmp.Or(v.cluster, v).find(id); r != nil && r.Group != nil {
		return r.Node.Status
	}
	return new(core.NodeStatus)
}

func (v *View) isLed() bool { return v.Leader != nil || v.RemoteLeader != nil }

func (v *View) all() []*Replica { return v.Replicas }

// answered returns the replicas with a status.
func (v *View) answered() (list []*Replica) {
	for _, r := range v.Replicas {
		if r.Group != nil {
			list = append(list, r)
		}
	}
	return list
}

// answeringMembers returns the members with a status.
func (v *View) answeringMembers() []*Replica {
	return slices.DeleteFunc(v.answered(), func(r *Replica) bool { return r.Member == nil })
}

// silent returns the members that do not answer this client, without those that have yet to join.
func (v *View) silent() []*Replica {
	return slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool {
		return r.Group != nil || r.Member == nil || r.Member.Role == "joining" ||
			v.foreign(r.ID) != nil || r.hasNotStarted()
	})
}

// foreign returns the node of View.Foreign with the id, or nil. It ignores namesakes.
func (v *View) foreign(id core.NodeID) *Node {
	for _, n := range v.Foreign {
		if n.ID == id && !v.isNamesake(n) {
			return n
		}
	}
	return nil
}
