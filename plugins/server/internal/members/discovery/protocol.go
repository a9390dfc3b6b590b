package discovery

import (
	"github.com/tidelock-raft/tidelock/core"
)

// The paths of the requests. Each is a POST with a body in JSON. The answer is JSON with status
// 200, or else a refusal in plain text, which may have a code in headerRefusal. Unknown fields are
// ignored.
const (
	pathDescribe = "/discovery/1/describe"
	pathJoin     = "/discovery/1/join"
	pathFound    = "/discovery/1/found"
	pathAdmin    = "/discovery/1/admin"
)

// headerRefusal has a key of refusalCodes.
const headerRefusal = "Tidelock-Refusal"

// refusalCodes has the errors that keep their identity in a refusal.
var refusalCodes = map[string]error{"has_data": ErrHasData, "not_ready": ErrNotReady}

const (
	// maxBodyBytes bounds a request and an answer.
	maxBodyBytes = 1 << 20
	// maxAddresses bounds the addresses of one survey.
	maxAddresses = 4 * core.MaxMembers
	// maxTextBytes bounds the text of a refusal or a failure.
	maxTextBytes = 1 << 10
)

// describeRequest is the body of describe. A node with a log names itself, so that the others find
// it at an address that their names do not have.
type describeRequest struct {
	History core.HistoryID `json:"history,omitzero"`
	After   core.HistoryID `json:"after,omitzero"`    // the history that History continues
	Address string         `json:"address,omitempty"` // of its discovery port
}

// description is the answer to describe.
type description struct {
	core.DiscoveredNode

	Process uint64   `json:"process,string"` // random for each start
	Names   []string `json:"names"`          // Config.Names
	// Addresses has all its peer addresses. Addr is the one that a member should be recorded at.
	Addresses Addresses `json:"addresses,omitzero"`

	Disk    core.DiskID `json:"disk,omitzero"`
	HasData bool        `json:"has_data"`         // it has or had an id, or data has appeared
	Leader  core.NodeID `json:"leader,omitempty"` // as far as it knows
	// IsChanging says that the data path of a waiting node has changed, and is not in use yet.
	IsChanging bool `json:"changing,omitempty"`
	// Unlisted says why a waiting node joins no cluster that its names lead to; empty: it may.
	Unlisted string `json:"unlisted,omitempty"`
	// IsRestoring says that a restore runs on its host, and HasRestore that one has founded the
	// cluster there. Only the answer to describe has them.
	IsRestoring bool `json:"restoring,omitempty"`
	HasRestore  bool `json:"restored,omitempty"`

	NeedsLogin bool `json:"needs_login,omitempty"` // see core.NodeStatus

	// IsRestored says that its directory was made from a backup, which may have had no history.
	IsRestored bool `json:"from_backup,omitempty"`

	Members []Peer `json:"members,omitempty"`
	// Retired has the ids of removed nodes. Only a leader sets it, while no change is under way.
	Retired retired                   `json:"retired,omitzero"`
	Moved   map[core.NodeID]core.Addr `json:"moved,omitempty"`
	// Zones has the zones of the members, also of those that no longer run.
	Zones map[core.NodeID]string `json:"zones,omitempty"`
	// Seen is its last survey. Only a waiting node sets it.
	Seen []core.DiscoveredNode `json:"seen,omitempty"`
}

// retired is core.Retired in JSON.
type retired struct {
	Floor core.NodeID   `json:"floor,omitempty"`
	IDs   []core.NodeID `json:"ids,omitempty"`
}

// Peer is a member of a cluster.
type Peer struct {
	ID   core.NodeID `json:"id"`
	Addr core.Addr   `json:"addr"`
}

// isWaiting reports whether the node has no log.
func (d *description) isWaiting() bool { return d.State == core.DiscoveryWaiting }

// hasNewData reports whether data has appeared on a waiting node, which has yet to start from it.
func (d *description) hasNewData() bool { return d.IsChanging && d.HasData }

// isOf reports whether the node has a log of a history, and is not known to be removed.
func (d *description) isOf(cluster string, history core.HistoryID) bool {
	return d.Cluster == cluster && d.History == history && history != 0 && !d.isWaiting() &&
		d.State != core.DiscoveryRemoved
}

// hasRetired reports whether the node is a leader that has removed another.
func (d *description) hasRetired(id core.NodeID) bool {
	for _, m := range d.Members {
		if m.ID == id {
			return false
		}
	}
	return core.Retired(d.Retired).Has(id)
}

// joinRequest is the body of join.
type joinRequest struct {
	Cluster string         `json:"cluster"`
	History core.HistoryID `json:"history"` // of the leader, as the node has seen it
	Machine string         `json:"machine"` // the name of the plugin

	Process uint64    `json:"process,string"`
	Address string    `json:"address"` // of its discovery port
	Addr    core.Addr `json:"addr"`
	// Addresses has all its peer addresses, of which the leader records one.
	Addresses Addresses `json:"addresses,omitzero"`

	Want  core.NodeID `json:"want,omitempty"` // see roster.Request
	Above core.NodeID `json:"above,omitempty"`

	Zone      string `json:"zone,omitempty"`
	IsLearner bool   `json:"learner,omitempty"`
}

// joinAnswer is the answer to join.
type joinAnswer struct {
	Node      core.NodeID  `json:"node"`
	History   core.History `json:"history"`
	Peers     []Peer       `json:"peers"` // the other members
	IsForming bool         `json:"forming,omitempty"`
}

// foundRequest is the body of found. The answer is the description of the founder.
type foundRequest struct {
	Process uint64 `json:"process,string"` // of the node that was chosen
}

// adminRequest is the body of admin. The answer is an empty object.
type adminRequest struct {
	TokenHash []byte `json:"token_hash,omitempty"` // nil: the admin gets no token
}
