package directory

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Verb is what a Request asks for.
type Verb string

// The verbs, the fields of Request that they use, and their replies. Only Provision and Deprovision
// wait for replicas: after the others, a client asks for List until the outcome appears.
const (
	// List returns the Directory, without the scripts. It reflects all changes that were acknowledged
	// before, unless Stale is set. With Name it returns Directory.Only.
	List Verb = "list"
	// Survey returns a Census. It needs no leader. With Stale, it covers only the node that is asked.
	// With CallsOf, it has only the replicas of these groups, with Replica.Calls, and no Directory.
	Survey Verb = "survey"

	// Lagging returns a Lag for each machine below the feature level of the cluster, by name. The
	// node waits a moment for the list to become empty.
	Lagging Verb = "lagging"

	// Set (Name; any of MaxSize, Replicas and Nodes) commits the size limit of a machine, and begins
	// a move to that number of replicas, or to those nodes. It returns the Group, or nothing for
	// core.DefaultMachine.
	Set Verb = "set"
	// Create (Name, Replicas, MaxSize, Script, File) creates a machine, and returns its Group.
	Create Verb = "create"
	// Drop (Name) returns the Group that was dropped. It refuses a machine of Directory.Unrestored.
	// With Unrestored, it gives up such a machine, and refuses all others.
	Drop Verb = "drop"
	// Provision (Name, Like, Key; Replicas, MaxSize) creates a machine with the running script of
	// another, unless it exists. It returns an Outcome once the machine is ready, may be repeated, and
	// needs feature level 7.
	Provision Verb = "provision"
	// Deprovision (Name; Group) drops a machine if it exists. It returns an Outcome once no node can
	// serve the machine. It may be repeated if it has a Group, and needs feature level 7.
	Deprovision Verb = "deprovision"
	// Upload (Stream, Offset, Data) stores a piece of a backup on the node that is asked.
	Upload Verb = "upload"
	// Restore (Name, Replicas, Wanted, Like, Stream; ResetTime, LoseKeys) is Create with a backup
	// uploaded to this node.
	Restore Verb = "restore"
	// Recover (Name, Replicas; Plan, or Confirm and Destroyed) replaces a machine that has lost its
	// majority by one with the state and the log of its most recent surviving replica, and returns a
	// Recovery. With Stale, the node need not wait again for members that were silent in a recovery
	// of the last 30 seconds, and are still down.
	Recover Verb = "recover"

	// Rebalance (Plan) and Drain (Node, Plan) start moves, and return the list of Move.
	Rebalance Verb = "rebalance"
	Drain     Verb = "drain"
	// Cancel (Node, which then gets replicas again; or zero) ends the moves. The reply is empty.
	Cancel Verb = "cancel"
	// Relief changes nothing. It returns an object with a list of Move for each full or nearly full
	// node that moves would free: those of one machine, or else those of Rebalance.
	Relief Verb = "relief"
)

// MaxCallsOf is the most groups of Request.CallsOf. Their calls fit into a reply, even if each has
// MaxReplicas and all the functions that a replica reports.
const MaxCallsOf = 64

// Request is the data of a core.RequestDirectory, in JSON. Replies are in JSON too.
type Request struct {
	Verb     Verb        `json:"verb"`
	Name     string      `json:"name,omitempty"`
	Replicas int         `json:"replicas,omitempty"` // odd; default 3, or 1 with fewer than 3 nodes
	Node     core.NodeID `json:"node,omitempty"`
	Plan     bool        `json:"plan,omitempty"`  // only report what would happen
	Stale    bool        `json:"stale,omitempty"` // answer from this node's copy

	// Nodes are those that Set moves the machine to, in any order. They need
	// feature level 7.
	Nodes []core.NodeID `json:"nodes,omitzero"`

	// Wanted and WantedLater are those of Group, for Restore. They need feature level 5. Set takes
	// Wanted beside the Replicas that the machine has already, from core.LevelWantedAgain on.
	Wanted      int  `json:"wanted_replicas,omitempty"`
	WantedLater bool `json:"wanted_later,omitempty"`

	// Ancestors are those of the saved Group, for Restore. They need feature level 7.
	Ancestors []core.HistoryID `json:"ancestors,omitempty"`

	// ResetTime makes Restore set the time of the log back to the time of the backup, if it is ahead.
	ResetTime  bool `json:"reset_time,omitempty"`
	Unrestored bool `json:"unrestored,omitempty"` // see Drop

	// LoseKeys lets Restore go on if it cannot keep all idempotency keys; see Group.LostKeys.
	LoseKeys bool `json:"lose_keys,omitempty"`

	CallsOf []core.GroupID `json:"calls_of,omitempty"` // see Survey

	MaxSize *int64 `json:"max_size,omitempty"` // bytes, see CheckMaxSize; nil: unchanged

	Script []byte `json:"script,omitempty"`
	File   string `json:"file,omitempty"` // the name of the script in messages

	Like  string       `json:"like,omitempty"`  // the template; it needs feature level 7
	Key   string       `json:"key,omitempty"`   // the same in all attempts of one caller
	Group core.GroupID `json:"group,omitempty"` // Group.Creation of the machine; zero: any

	Stream uint64 `json:"stream,omitempty"` // random ID chosen by the client
	Offset int64  `json:"offset,omitempty"`
	Data   []byte `json:"data,omitempty"`

	Confirm   string        `json:"confirm,omitempty"`   // Recovery.Confirm of the plan
	Destroyed []core.NodeID `json:"destroyed,omitempty"` // Recovery.Lost, confirmed never to return
}

// DecodeRequest decodes the JSON of a Request, and checks the verb and the name.
func DecodeRequest(src []byte) (r Request, err error) {
	if err := decode(src, &r); err != nil {
		return Request{}, err
	}
	if err := r.checkWanted(); err != nil {
		return Request{}, err
	}
	if err := r.checkTemplate(); err != nil {
		return Request{}, err
	}
	if err := r.checkAncestors(); err != nil {
		return Request{}, err
	}
	if r.MaxSize != nil {
		if r.Verb != Create && r.Verb != Set && r.Verb != Provision {
			return Request{}, fmt.Errorf("the verb %.64q takes no max_size", r.Verb)
		}
		if err := CheckMaxSize(*r.MaxSize); err != nil {
			return Request{}, err
		}
	}
	switch {
	case r.Nodes != nil && r.Verb != Set:
		return Request{}, fmt.Errorf("the verb %.64q takes no nodes", r.Verb)
	case r.ResetTime && r.Verb != Restore:
		return Request{}, fmt.Errorf("the verb %.64q takes no reset_time", r.Verb)
	case r.LoseKeys && r.Verb != Restore:
		return Request{}, fmt.Errorf("the verb %.64q takes no lose_keys", r.Verb)
	case r.Unrestored && r.Verb != Drop:
		return Request{}, fmt.Errorf("the verb %.64q takes no unrestored", r.Verb)
	case r.CallsOf != nil && r.Verb != Survey:
		return Request{}, fmt.Errorf("the verb %.64q takes no calls_of", r.Verb)
	case len(r.CallsOf) > MaxCallsOf:
		return Request{}, fmt.Errorf("calls_of has %d groups, at most %d", len(r.CallsOf), MaxCallsOf)
	}
	switch r.Verb {
	case Set:
		return r, r.checkSet()
	case Create, Drop, Restore, Recover, Provision, Deprovision:
		return r, CheckName(r.Name)
	case List, Survey, Lagging, Upload, Rebalance, Drain, Cancel:
		return r, nil
	case Relief:
		return r, nil
	}
	return Request{}, fmt.Errorf("unknown verb %.64q", r.Verb)
}

// Lag is a machine that is below the feature level of the cluster. Its JSON form is stable.
type Lag struct {
	Machine      string            `json:"machine"`
	FeatureLevel core.FeatureLevel `json:"feature_level,omitempty"` // zero: no replica has answered
	Reason       string            `json:"reason"`
}

// Census is the reply to Survey: the copy of the directory at the node that was asked, without the
// scripts, and what each member of core.DefaultGroup has. Its JSON form is stable.
type Census struct {
	Directory *Directory `json:"directory"`
	Nodes     []Holding  `json:"nodes"` // ascending
}

// Holding lists the replicas of a node, apart from that of core.DefaultGroup.
type Holding struct {
	Node     core.NodeID `json:"node"`
	Error    string      `json:"error,omitempty"` // why the node did not answer
	Replicas []Replica   `json:"replicas,omitempty"`
}

// NoLog is the Replica.Error of a damaged replica whose log was set aside by a rejoin.
const NoLog = "it has no log"

// Replica is the status of a replica, with the fields of core.NodeStatus that are about a machine.
// Name is the name under which the node created it, even if the directory does not know the group.
type Replica struct {
	core.GroupStatus
	Error string `json:"error,omitempty"` // why it is not open
	// Damaged means that it is not open because its files are damaged, and will not open by itself.
	Damaged bool `json:"damaged,omitempty"`
	// NeedsSnapshot means that the damage is in its snapshot, and its log lacks the entries before.
	NeedsSnapshot bool `json:"needs_snapshot,omitempty"`
	// LastTerm is the term of the entry LastIndex, while the replica knows no leader; zero: unknown.
	LastTerm core.Term `json:"last_term,omitempty"`

	LongCommands       []core.LongCommand   `json:"long_commands,omitempty"`
	Services           []core.ServiceStatus `json:"services,omitempty"`
	StoppedConversions []string             `json:"stopped_conversions,omitempty"`
	WaitingConversions []string             `json:"waiting_conversions,omitempty"`
	Backup             *core.BackupStatus   `json:"backup,omitempty"`

	Crashing []core.CrashingFunction `json:"crashing,omitempty"`
	Timers   core.TimerStatus        `json:"timers,omitzero"`

	TimeZones *core.TimeZoneStatus `json:"timezones,omitempty"`

	HasRoutes      bool     `json:"has_routes,omitempty"`
	ScriptWebhooks []string `json:"script_webhooks,omitempty"`

	HasPublicCommands bool `json:"has_public_commands,omitempty"`

	// ScriptAgeMS is how long the replica has run its script since the node started.
	ScriptAgeMS int64 `json:"script_age_ms,omitempty"`

	// PreviousVersion is that of the script that a rollback returns to. UpgradedFrom is its version
	// of the language, if nothing else differs. Zero: none.
	PreviousVersion int    `json:"previous_version,omitempty"`
	UpgradedFrom    uint32 `json:"upgraded_from,omitempty"`

	// Calls is set only for Request.CallsOf, and not for a machine in Go.
	Calls *core.ScriptCalls `json:"calls,omitempty"`

	// Replaced is the damage of an earlier replica, if that was deleted in the last 10 minutes.
	Replaced string `json:"replaced,omitempty"`
}

// Recovery is the reply to Recover. Its JSON form is stable.
type Recovery struct {
	Survivors []core.NodeID `json:"survivors"`
	Lost      []core.NodeID `json:"lost"`
	Source    core.NodeID   `json:"source"`          // the survivor whose log is used
	Last      core.Index    `json:"last"`            // the last entry of that log
	Group     *Group        `json:"group,omitempty"` // the new group; nil for a plan

	Commit  core.Index `json:"commit_index"`    // known to be committed; later entries may be too
	Confirm string     `json:"confirm"`         // changes with the logs of the survivors
	Signs   []string   `json:"signs,omitempty"` // what was observed of each node in Lost
}
