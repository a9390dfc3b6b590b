package core

// The states of a node that runs with discovery.
const (
	DiscoveryWaiting = "waiting" // it has no log, and waits to join a cluster or for init
	DiscoveryForming = "forming" // its new cluster has yet to commit three voters, and serves nobody
	DiscoveryMember  = "member"  // it has the data of a member
	DiscoveryRemoved = "removed" // it was removed, and joins under a new id at its next start
)

// The reasons for which a node in the state DiscoveryWaiting has not joined a cluster.
const (
	WaitsForCluster = "no_cluster"    // no node that it reaches has data
	WaitsForHistory = "two_histories" // the nodes that it reaches belong to several histories
	WaitsForLeader  = "no_leader"     // nodes with data answer, but none of them leads
	WaitsForID      = "no_id"         // the leader has refused it, or has not answered
	WaitsForName    = "not_listed"    // its address is not among those of its own names
	WaitsForData    = "new_data"      // its data path has changed, and is not at rest or not complete
)

// DiscoveryStatus describes a node that finds its cluster by discovery. Its JSON form is stable.
type DiscoveryStatus struct {
	Names []string `json:"names"` // where it looks for nodes, each as host:port
	DiscoveredNode

	// Cause is the code of the reason for which it waits, such as WaitsForCluster. Reason is the same
	// in words. Both are empty unless the state is DiscoveryWaiting.
	Cause  string `json:"cause,omitempty"`
	Reason string `json:"reason,omitempty"`

	// Seen has the result of its last survey, one element for each node and each failure.
	Seen []DiscoveredNode `json:"seen,omitempty"`
	// Moved has the members whose messages it sends to another address than the recorded one.
	Moved map[NodeID]Addr `json:"moved,omitempty"`
	// Former are the directories of the ids that it had before it was removed. It does not use them.
	Former []string `json:"former,omitempty"`
	// SpreadOver has the zones of the voters when the node last knew them in three or more, ascending.
	// A restart forgets it.
	SpreadOver []string `json:"spread_over,omitempty"`
	// ReplacesNone says that the node moves no vote and no replica off a silent node while it leads.
	ReplacesNone bool `json:"replaces_none,omitempty"`
	// Unreplaced says why a leader does not replace a voter that has been silent for long enough.
	Unreplaced string `json:"unreplaced,omitempty"`
	// Successors has, for each voter, the spare that a leader would promote after its removal.
	Successors map[NodeID]NodeID `json:"successors,omitempty"`
	// Silent has the nodes with replicas of other machines that a leader lists as down, ascending.
	Silent []SilentNode `json:"silent,omitempty"`
}

// SilentNode describes the healing of the replicas on a node that does not answer the leader of
// DefaultGroup. Its JSON form is stable.
type SilentNode struct {
	Node     NodeID `json:"node"`
	SilentMS int64  `json:"silent_ms"` // counted from the election of this leader at the earliest
	// MovesInMS is the time until its replicas begin to move; 0: it has passed; -1: healing is off.
	MovesInMS int64 `json:"moves_in_ms"`

	// Replicas counts the machines that have a replica on the node, or are to get one. Moving counts
	// such machines that are in a move. The others are Stuck, or wait for their time or their turn.
	Replicas int             `json:"replicas"`
	Moving   int             `json:"moving,omitempty"`
	Stuck    []StuckReplicas `json:"stuck,omitempty"` // by cause; empty while healing is off
}

// StuckReplicas are the replicas on a SilentNode that cannot move for one cause.
type StuckReplicas struct {
	Cause string `json:"cause"` // such as StuckNoMajority
	Count int    `json:"count"`
	// Groups has the first few. The directory has their names, for users who may see them.
	Groups []GroupID `json:"groups"`
}

// The causes of StuckReplicas.
const (
	StuckSingle     = "single_replica" // the machine has no other replica
	StuckNoMajority = "no_majority"    // no majority of its replicas answers
	StuckNoNode     = "no_node"        // each other node is silent, is drained or has a replica
	StuckZone       = "zone"           // each free node would give its zone a majority
	StuckNoLibrary  = "no_library"     // each free node in a suitable zone lacks a library
	StuckNoRoom     = "no_room"        // each suitable node lacks disk space or memory
)

// DiscoveredNode is a node as discovery sees it, or an address at which none answers.
type DiscoveredNode struct {
	Address string `json:"address"`         // of the discovery port, or the name that does not resolve
	Error   string `json:"error,omitempty"` // why nothing answers; the fields from State on are empty
	// TLSFailed says that a missing or wrong shared certificate explains Error.
	TLSFailed bool `json:"tls_failed,omitempty"`
	// LookupPending says that the cause of Error is a name server that has not answered yet.
	LookupPending bool `json:"lookup_pending,omitempty"`

	State   string    `json:"state,omitempty"`   // such as DiscoveryWaiting
	Cluster string    `json:"cluster,omitempty"` // the name of its cluster
	Node    NodeID    `json:"node,omitempty"`    // zero: it has no id yet
	History HistoryID `json:"history,omitzero"`  // zero: none, or not known yet
	Addr    Addr      `json:"addr,omitempty"`    // the peer address that it advertises
	API     string    `json:"api,omitempty"`     // its client address
	Dir     string    `json:"dir,omitempty"`     // its data directory; without an id, the data path
	Zone    string    `json:"zone,omitempty"`
	Learner bool      `json:"learner,omitempty"` // it is never promoted automatically
	Leads   bool      `json:"leads,omitempty"`

	// After and Earlier are those of its History.
	After   HistoryID `json:"after,omitzero"`
	Earlier HistoryID `json:"earlier,omitzero"`

	// Stranger says that the node belongs to a separate cluster, to which only an outdated address has
	// led. InPlaceOf is the member that had the address; zero: none. Only Seen has them.
	Stranger  bool   `json:"stranger,omitempty"`
	InPlaceOf NodeID `json:"in_place_of,omitempty"`
}

// Lineage returns the history of the node with its ancestors, but without From.
func (n DiscoveredNode) Lineage() History {
	return History{ID: n.History, After: n.After, Earlier: n.Earlier}
}
