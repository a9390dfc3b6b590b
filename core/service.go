package core

import "time"

// ReadLevel determines how recent the state must be that answers a query.
type ReadLevel uint8

// The read levels.
const (
	// Linearizable reflects the state at one instant during the query: every command acknowledged
	// before it began, and everything that a query which had ended by then has seen.
	Linearizable ReadLevel = 1
	// Stale reflects whatever this replica has applied.
	Stale ReadLevel = 2
	// Lease is Linearizable without a message to the other nodes: the leader answers while they
	// have promised not to elect another. This depends on the configured bound on clock drift.
	// Without one, a query is answered as Linearizable.
	Lease ReadLevel = 3
	// Bounded reflects what a leader had committed when it sent a message that this replica has
	// handled at most Request.MaxStale ago, by its own clock. On a leader, a quorum must have
	// confirmed it within that time. Otherwise a query is answered as Linearizable. The state can be
	// older than MaxStale: the message may have been delayed, or its sender replaced.
	Bounded ReadLevel = 4
)

// Valid reports whether this version knows the level.
func (l ReadLevel) Valid() bool { return l >= Linearizable && l <= Bounded }

// Request is a request of a client to a node.
type Request struct {
	Group GroupID
	Kind  RequestKind
	Level ReadLevel // for queries
	// AtLeast makes a query wait until this replica has applied the entry at this index, for
	// example the newest whose reply the client has received.
	AtLeast  Index
	MaxStale int64  // for Bounded, in nanoseconds
	Local    bool   // answer here or fail with *NotLeaderError; do not forward
	Data     []byte // in the encoding of the machine, or as Kind determines; must not be modified
	Token    uint64 // returned to Caller
	Caller   Caller // receives the reply, exactly once
	// Deadline is when the client gives up, a Unix time in nanoseconds; zero: unknown. A service
	// that forwards requests to nodes retries until then. Nodes abort a query that runs past it.
	Deadline int64
	// Node is the only node that such a service may ask; zero: any. Nodes do not use it.
	Node NodeID
	// Credentials are the client's credentials; nil: the client is anonymous.
	Credentials *Credentials
	// User is the authenticated user. The node sets it while access control is on.
	User string
	// Claims are an end user's claims as a JSON object, or empty. The node sets them with User.
	Claims string
	// Checked is the index of the policy that allowed a query. The node sets it with User.
	Checked Index
	// Trace is the span that the request belongs to; nil: none. It must not be modified.
	Trace *Trace
}

// IsAbandoned reports whether the client has stopped waiting for the reply: the Deadline has
// passed, or the Caller is a Leaver whose client has left. It must not be called after the reply.
// Only queries are aborted for this reason, because the effect of a command is replicated.
func (r *Request) IsAbandoned() bool {
	if l, ok := r.Caller.(Leaver); ok && l.HasLeft(r.Token) {
		return true
	}
	return r.Deadline != 0 && time.Now().UnixNano() >= r.Deadline
}

// Reply is the outcome of a Request. Err is nil if the machine answered, even with a Failure.
//
// Otherwise Err is one of *NotLeaderError, ErrBusy, ErrTooLarge, ErrNoGroup, ErrQuarantined and
// ErrClosed, after which the request was not and will not be carried out, or ErrUnknownOutcome for
// a command that may or may not be carried out, or context.DeadlineExceeded for a query that was
// abandoned.
type Reply struct {
	Result Result
	Index  Index  // the command's entry, the state that a query saw, or where a resync was confirmed
	Leader NodeID // as known to the node that answers; zero: unknown
	Err    error
}

// Caller receives the replies to requests. Replied does not block, and may be called from several
// goroutines.
type Caller interface {
	Replied(token uint64, r Reply)
}

// Leaver is a Caller whose client may stop waiting for a reply.
type Leaver interface {
	Caller
	// HasLeft reports whether the client no longer waits for the request with this token. It is
	// called only before the reply, from any goroutine, and does not block. The reply still comes.
	HasLeft(token uint64) bool
}

// Service is the interface of a node for its clients. Its methods may be called from several
// goroutines.
type Service interface {
	// Submit starts requests and does not block. Each is answered through its Caller exactly once,
	// possibly before Submit returns. If there is no room, the answer is ErrBusy. The caller may
	// reuse the slice afterwards.
	Submit(requests []Request)

	// Status describes the node and its groups.
	Status() NodeStatus
}

// NodeStatus describes a node. Its JSON form is stable.
type NodeStatus struct {
	Node    NodeID        `json:"node"`
	Cluster ClusterID     `json:"cluster,string"`
	Version string        `json:"version"`
	Groups  []GroupStatus `json:"groups"`
	Time    int64         `json:"time_ns,omitempty"` // its wall clock when it answered, Unix ns
	Disk    *DiskStatus   `json:"disk,omitempty"`
	Work    *WorkStatus   `json:"work,omitempty"`
	Peers   []PeerStatus  `json:"peers,omitempty"`  // the other nodes, ascending
	Script  *ScriptStatus `json:"script,omitempty"` // only if the running and local scripts differ

	// AgreedTime is Time corrected by the clocks of the voters. Credentials expire by it.
	AgreedTime int64 `json:"agreed_time_ns,omitempty"`

	// Memory is nil for a gateway.
	Memory *MemoryStatus `json:"memory,omitempty"`

	// Files describes the checks of the node's files.
	Files *FilesStatus `json:"files,omitempty"`

	// UptimeMS is how long the node has been open to its peers.
	UptimeMS int64 `json:"uptime_ms,omitempty"`

	// Commands are those of a default machine that is a CommandLister, as this node has applied them.
	// They must not be changed.
	Commands *CommandList `json:"commands,omitempty"`

	// LongCommands are the newest entries that have run for a second or more, oldest first.
	LongCommands []LongCommand `json:"long_commands,omitempty"`
	// LostKeys are the source locations at which the script has lost table keys.
	LostKeys []LostKeysStatus `json:"lost_keys,omitempty"`
	// Services are the outside services named by the configuration, the script or its calls, sorted
	// by name.
	Services []ServiceStatus `json:"services,omitempty"`
	// StoppedConversions are the maps of the script whose conversion has failed for a row.
	StoppedConversions []string `json:"stopped_conversions,omitempty"`
	// WaitingConversions are the maps whose conversion continues by itself once there is memory or
	// disk space. Those that lack memory are also in StoppedConversions.
	WaitingConversions []string `json:"waiting_conversions,omitempty"`
	// Crashing are the functions of the running script that keep crashing on this replica.
	Crashing []CrashingFunction `json:"crashing,omitempty"`
	// Timers describes the held and the lost timers, if there are any.
	Timers TimerStatus `json:"timers,omitzero"`
	// TimeZones describes the zone rules of the script. It is nil if that uses no zone but UTC.
	TimeZones *TimeZoneStatus `json:"timezones,omitempty"`

	ClusterName string `json:"cluster_name,omitempty"` // the name from which Cluster is derived
	Transport   string `json:"transport,omitempty"`    // plugin name; a list if there are several
	Store       string `json:"store,omitempty"`        // plugin name
	// Dials has the other transports, by which the node reaches the peers that run them.
	Dials []string `json:"dials,omitempty"`

	Access bool `json:"access,omitempty"` // access control is on
	// HasMachineGrants is set if access control is on, and a user has a role for only some machines.
	HasMachineGrants bool `json:"machine_grants,omitempty"`

	// EndingTokens has the tokens without a successor that expire soon, or have just expired.
	EndingTokens EndingTokens `json:"ending_tokens,omitzero"`
	// ClaimedBy has the nodes of another history that count this node as a member, while it is the
	// only member of its own cluster.
	ClaimedBy []NodeID `json:"claimed_by,omitempty"`

	// Logged has the lines of the node's log that may say why it does not serve.
	Logged []LoggedProblem `json:"logged,omitempty"`

	// Unreached says why the status of a gateway has no groups, unless the gateway is stopping; or
	// why a node waits to start.
	Unreached string `json:"unreached,omitempty"`

	// Discovery is nil unless the node runs with discovery. Node is zero while it waits for an id.
	Discovery *DiscoveryStatus `json:"discovery,omitempty"`

	PeerPorts []PeerPort `json:"peer_ports,omitempty"`
	Insecure  bool       `json:"insecure,omitempty"` // other hosts need neither TLS nor a login

	// NeedsLogin is set if other hosts reach a port for clients, of the node or of a gateway that uses
	// it, where nothing but access control keeps strangers out. While that is off, the server of that
	// port is Closed: it refuses its clients.
	NeedsLogin bool `json:"needs_login,omitempty"`
	Closed     bool `json:"closed,omitempty"`

	Clients *ClientsStatus `json:"clients,omitempty"` // set only in a status sent to a client

	History *History `json:"history,omitempty"` // of the cluster; absent until it is known

	// GivenUp are the nodes that were declared destroyed in the recovery which began History. Only
	// the survivors report them.
	GivenUp []NodeID `json:"given_up,omitempty"`
	DiskID  DiskID   `json:"disk_id,omitzero"` // of the data directory; zero: it has none

	// Unconfirmed names machines whose only replica is on this node, while no other node has accepted
	// its data directory since the start. It may be an older copy.
	Unconfirmed []string `json:"unconfirmed,omitempty"`
	// Unrestored names up to 64 machines that the cluster had before it was restored, and still
	// lacks. The machine directory has the whole list.
	Unrestored []string `json:"unrestored,omitempty"`

	API          string              `json:"api,omitempty"`  // the node's client address
	Zone         string              `json:"zone,omitempty"` // see directory.Node
	Certificates []CertificateStatus `json:"certificates,omitempty"`
	Backup       *BackupStatus       `json:"backup,omitempty"` // nil: none is scheduled
	// Flags are the flags, without dashes, that a joining node must share. The certificate paths
	// are this node's own. Nil: an earlier version, which does not report them.
	Flags map[string]string `json:"flags,omitzero"`
	// Issuers are the issuers of end users' tokens, sorted by name.
	Issuers []IssuerStatus `json:"issuers,omitzero"`
	// Libraries are those of the node's program that are not built in, by name and version.
	Libraries []LibraryStatus `json:"libraries,omitempty"`

	Routes   string          `json:"routes,omitempty"`   // the address for routes; empty: closed
	Webhooks []WebhookStatus `json:"webhooks,omitempty"` // of the configuration, sorted by name

	// RouteHosts has the machine for each host name at that address, unless it is DefaultMachine.
	RouteHosts map[string]string `json:"route_hosts,omitempty"`
	// RoutePort describes that port. Nil: it is closed.
	RoutePort *RoutePortStatus `json:"route_port,omitempty"`
	// HasRoutes reports that the running script has routes.
	HasRoutes bool `json:"has_routes,omitempty"`
	// HasPublicCommands reports that one of them is a command without a webhook.
	HasPublicCommands bool `json:"has_public_commands,omitempty"`

	// UnsignedRoutes is set by the nodes of tidelock dev, whose scripts may name any webhook.
	UnsignedRoutes bool `json:"unsigned_routes,omitempty"`
	// ScriptWebhooks are the webhooks that the routes of the running script name, sorted.
	ScriptWebhooks []string `json:"script_webhooks,omitempty"`
}

// Group returns the status of a group, and whether the node has a replica of it.
func (s NodeStatus) Group(id GroupID) (GroupStatus, bool) {
	for i := range s.Groups {
		if s.Groups[i].Group == id {
			return s.Groups[i], true
		}
	}
	return GroupStatus{}, false
}

// GroupStatus describes one replica of a group.
type GroupStatus struct {
	Group         GroupID        `json:"group"`
	Role          string         `json:"role"` // follower, pre-candidate, candidate, leader, removed
	Term          Term           `json:"term"`
	Leader        NodeID         `json:"leader"` // zero: unknown
	CommitIndex   Index          `json:"commit_index"`
	AppliedIndex  Index          `json:"applied_index"`
	AppliedTime   int64          `json:"applied_time_ns,omitempty"` // at AppliedIndex; 0: unknown
	FirstIndex    Index          `json:"first_index"`               // the first entry in the log
	LastIndex     Index          `json:"last_index"`
	SnapshotIndex Index          `json:"snapshot_index"`
	Digest        uint64         `json:"digest,string"` // of the machine at AppliedIndex; 0: none
	Machine       string         `json:"machine"`
	Quarantined   *Quarantine    `json:"quarantined,omitempty"`
	Members       []MemberStatus `json:"members"`
	Placed        bool           `json:"placed,omitempty"` // voting by disk is on

	// FeatureLevel is the level of the newest membership.
	FeatureLevel FeatureLevel `json:"feature_level,omitempty"`
	// Upgrading says that FeatureLevel is not known to be committed.
	Upgrading bool `json:"upgrading,omitempty"`

	// Size is the size of the state of a Lua machine in bytes, as it counts toward MaxSize. Zero
	// MaxSize is no limit.
	Size    int64 `json:"size,omitempty"`
	MaxSize int64 `json:"max_size,omitempty"`
	// EventBytes is the size of the events that the machine keeps beside Size.
	EventBytes int64 `json:"event_bytes,omitempty"`
	// KeptBytes is the size of the results that the machine keeps for idempotency keys and sessions.
	// It is reported only with FullNode.
	KeptBytes int64 `json:"kept_bytes,omitempty"`
	// Keys is set if the idempotency keys are nearly used up.
	Keys *KeysStatus `json:"keys,omitempty"`

	// Installed is the entry that has installed the running script; zero: unknown, or no script.
	Installed Index `json:"installed_index,omitempty"`

	// Name is the machine's name in the machine directory. It is empty for DefaultMachine.
	Name string `json:"name,omitempty"`
	// Replica is the node that the status is from, if the node that answers has no replica itself.
	Replica NodeID `json:"replica,omitempty"`
	// Epoch is the epoch of the newest membership. Changing says that this membership has an epoch,
	// and is joint or not known to be committed.
	Epoch    uint64 `json:"epoch,omitempty"`
	Changing bool   `json:"changing,omitempty"`

	// Unready says why reads or writes at this replica would fail now, beyond what Leader and
	// Quarantined show. Empty: no reason is known.
	Unready string `json:"unready,omitempty"`
	// UnreadyCause is the code of Unready, such as UnreadyBehind.
	UnreadyCause string `json:"unready_cause,omitempty"`
	// KnownIndex is the newest entry that an Unready replica has or knows to be committed; else 0.
	KnownIndex Index `json:"known_index,omitempty"`
	// LogTime is the Entry.Time that the leader would give an entry now; 0 on other replicas.
	LogTime int64 `json:"log_time_ns,omitempty"`

	// LastTime is the Entry.Time of the last entry, while the replica knows no leader. It is 0 if
	// that entry is applied: see AppliedTime.
	LastTime int64 `json:"last_time_ns,omitempty"`

	// Replay describes the comparison with the node's earlier run; nil: none, or it has matched.
	Replay *ReplayStatus `json:"replay,omitempty"`

	// SnapshotFailure describes the latest consecutive failures to take a snapshot; nil: none.
	SnapshotFailure *SnapshotFailure `json:"snapshot_failure,omitempty"`

	// Retained says how far back the replica can replay.
	Retained *RetainedLog `json:"retained,omitempty"`

	// DiskBytes is the size of the replica's snapshot and of the entries after it.
	DiskBytes int64 `json:"disk_bytes,omitempty"`
	// FullNode is a node whose disk has no room for the growth of the machine; zero: none.
	FullNode NodeID `json:"full_node,omitempty"`
	// LacksMemory says that it is the memory of FullNode that has no room, not its disk.
	LacksMemory bool `json:"lacks_memory,omitempty"`
	// Stalled is StalledDisk or StalledMemory while this replica lacks room for what its leader sends.
	Stalled string `json:"stalled,omitempty"`
}

// Values of GroupStatus.Stalled: what the replica lacks.
const (
	StalledDisk   = "disk"
	StalledMemory = "memory"
)

// KeysStatus describes the idempotency keys that a machine has kept for the last hour. Each limit
// is set only if 3/4 of it are used.
type KeysStatus struct {
	Count    int `json:"count"`
	MaxCount int `json:"max_count,omitempty"`
	Bytes    int `json:"bytes"` // with their results
	MaxBytes int `json:"max_bytes,omitempty"`

	// NodeBytes is Bytes for all machines of the node, which share MaxNodeBytes. That follows from
	// the node's memory or, with LacksDisk, from the disk with the least room.
	NodeBytes    int  `json:"node_bytes,omitempty"`
	MaxNodeBytes int  `json:"max_node_bytes,omitempty"`
	LacksDisk    bool `json:"lacks_disk,omitempty"`
}

// SnapshotFailure describes snapshots that could not be written. The log is not compacted
// meanwhile.
type SnapshotFailure struct {
	Error    string `json:"error"`    // of the newest attempt
	Attempts int    `json:"attempts"` // failures since the last success
	Since    int64  `json:"since_ns"` // Unix time of the first failure
}

// Quarantine describes why a replica answers no queries and does not lead.
type Quarantine struct {
	Index       Index    `json:"index"`       // where its state differed from the majority's
	Collections []string `json:"collections"` // the parts that differ, if known
	Restored    bool     `json:"restored"`    // applies entries again; not yet confirmed
}

// MemberStatus describes a member of a group as one replica sees it. Only the leader knows State,
// Alive, Barred, Yields, Match and Next.
type MemberStatus struct {
	ID   NodeID `json:"id"`
	Addr Addr   `json:"addr"`
	Role string `json:"role"` // voter, learner, joining (a learner that will vote), outgoing
	// Outgoing reports that it is a voter in the old half of a joint membership, regardless of its
	// role in the new half. A voter in both halves has the role voter and is Outgoing.
	Outgoing bool   `json:"outgoing,omitempty"`
	State    string `json:"state,omitempty"`
	Alive    bool   `json:"alive,omitempty"`   // it answered recently
	Barred   bool   `json:"barred,omitempty"`  // it reports that it may not lead
	Yields   bool   `json:"yields,omitempty"`  // it reports that its disk was too slow to lead
	Differs  bool   `json:"differs,omitempty"` // its committed entries differ from the leader's
	Match    Index  `json:"match,omitempty"`
	Next     Index  `json:"next,omitempty"`

	// Disk is the disk that answers the leader; on other replicas, the member's voting disk.
	Disk DiskID `json:"disk,omitzero"`
	// Place says why a voter does not count when voting by disk is on: PlaceEmpty or PlaceTaken.
	Place string `json:"place,omitempty"`
	// FeatureLevel is the highest that the member has announced to the leader, up to the level of
	// the group. Zero: none.
	FeatureLevel FeatureLevel `json:"feature_level,omitempty"`
	// NewestLevel is the announced level, if that is above FeatureLevel.
	NewestLevel FeatureLevel `json:"newest_level,omitempty"`
	// API is the member's client address. Empty: the membership has none.
	API string `json:"api,omitempty"`
}

// Values of MemberStatus.Place: why a voter does not count.
const (
	PlaceEmpty = "empty" // it has no voting disk yet; its disk will vote once it has caught up
	PlaceTaken = "taken" // its voting disk is another one, which is lost or elsewhere
)
