// Package dispatch finds the replica that a request is for.
//
// A Host is above the guard: it makes each machine look like a cluster of its own, and gives the
// requests of a machine its group. A Router is below the guard: it passes them to a replica of that
// group, on this node or another. Neither retries a request; api.Sender and the relay do.
//
// Read next: Host, then Router.
package dispatch

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
)

// Config describes the node that routes. All fields are required.
type Config struct {
	Node     core.NodeID
	Cluster  *cluster.State
	Replicas *replicas.Set
	Relay    *relay.Relay

	// LeaderIfStalled returns the leader of a group whose replica is behind because the node cannot
	// store, and else zero. It must not block.
	LeaderIfStalled func(core.GroupID) core.NodeID
	// IsUnrestored reports whether a machine waits for its restore.
	IsUnrestored func(machine string) bool
	// IsSuperseded reports whether another history has taken the place of this node's. It must not
	// block.
	IsSuperseded func() bool
	// IsServed reports whether the cluster has committed core.ServedLevel. It must not block.
	IsServed func() bool

	Directory     func(core.Request) // answers a core.RequestDirectory
	ChangeMembers func(core.Request) // answers a core.RequestChange; see isChecked
	Transfer      func(core.Request) // answers a core.RequestTransfer of a group of the directory

	// ScriptIn returns the command in a request if its script may need libraries, and else nil.
	ScriptIn func(*core.Request) []byte
	// SubmitScript checks the members for such a command. It calls submit, or answers the request.
	SubmitScript func(r core.Request, command []byte, submit func(core.Request))
}

// Router is the service below the guard. It passes each request to the replica of its group, on
// this node or another, and answers those about the directory.
type Router struct{ config Config }

// NewRouter returns a router.
func NewRouter(c Config) *Router { return &Router{c} }

// Status implements core.Service. It lists only core.DefaultGroup.
func (t *Router) Status() core.NodeStatus { return t.config.Replicas.Default().Service().Status() }

// Submit implements core.Service. Neighbours with the same destination stay in one batch.
func (t *Router) Submit(requests []core.Request) {
	for len(requests) > 0 {
		first, n := &requests[0], 1
		switch script := t.config.ScriptIn(first); {
		case script != nil:
			t.config.SubmitScript(*first, script, t.submitOne)
		case first.Kind == core.RequestDirectory:
			t.config.Directory(*first)
		case first.Kind == core.RequestChange && t.isChecked(first):
			t.config.ChangeMembers(*first) // the guard has refused those of other groups
		case isForDirectory(first):
			t.config.Transfer(*first)
		default:
			for n < len(requests) && goTogether(first, &requests[n]) &&
				t.config.ScriptIn(&requests[n]) == nil {
				n++
			}
			t.submitTo(first.Group, first.Local, requests[:n:n])
		}
		requests = requests[n:]
	}
}

// isChecked reports whether a change of the members concerns more than core.DefaultGroup checks:
// other machines, the grants of end users, or libraries.
func (t *Router) isChecked(r *core.Request) bool {
	c, _ := core.DecodeChange(r.Data) // the engine refuses what cannot be decoded
	return t.config.Cluster.Directory().IsEnabled() || c.Level >= core.LevelStrictGrants ||
		len(replicas.LibrariesOf(t.config.Replicas.Default().Machine())) > 0
}

func (t *Router) submitOne(r core.Request) { t.submitTo(r.Group, r.Local, []core.Request{r}) }

// goTogether reports whether a request can be in the batch of submitTo that another begins.
func goTogether(first, r *core.Request) bool {
	return r.Group == first.Group && (r.Local == first.Local || r.Group == core.DefaultGroup) &&
		r.Kind != core.RequestDirectory && r.Kind != core.RequestChange && !isForDirectory(r)
}

// isForDirectory reports whether a request transfers leadership that the directory assigns.
func isForDirectory(r *core.Request) bool {
	return r.Kind == core.RequestTransfer && r.Group > core.DefaultGroup
}

// submitTo submits requests of one group, which are all Local or none unless the group is
// core.DefaultGroup.
func (t *Router) submitTo(id core.GroupID, isLocal bool, requests []core.Request) {
	if id == core.DefaultGroup {
		t.submitToReplica(t.config.Replicas.Default(), requests)
		return
	}
	d := t.config.Cluster.Directory()
	switch g, r := d.Group(id), t.config.Replicas.Get(id); {
	case id == 0 || !d.IsEnabled() || g != nil && g.State == directory.Creating:
		answer.All(requests, core.ErrNoGroup)
	case g == nil || g.State == directory.Dropped:
		answer.All(requests, core.ErrNoMachine)
	case t.config.Cluster.IsRemoved():
		submitAsRemoved(r, requests)
	case r != nil && (isLocal || r.Serves(g)):
		t.submitToReplica(r, requests)
	default:
		t.relay(requests)
	}
}

// relay passes requests to the replica of another node. Below core.ServedLevel that node may run an
// earlier release, so commands are refused as a replica of this node would refuse them.
func (t *Router) relay(requests []core.Request) {
	if t.config.IsServed() {
		t.config.Relay.Submit(requests)
		return
	}
	for i := range requests {
		if one := requests[i : i+1 : i+1]; isEntry(one[0].Kind) {
			answer.All(one, fmt.Errorf("%w: the node awaits feature level %d",
				&core.NotLeaderError{}, core.ServedLevel))
		} else {
			t.config.Relay.Submit(one)
		}
	}
}

func isEntry(k core.RequestKind) bool { return k.IsCommand() || k == core.RequestStamped }

// submitAsRemoved handles the requests for another group at a node that was removed from the
// cluster. Such a node misses drops and revocations, so it only lets an operator save the data of
// its replica, which may be nil.
func submitAsRemoved(r *replicas.Replica, requests []core.Request) {
	for i := range requests {
		if one := requests[i : i+1 : i+1]; r != nil && one[0].Kind == core.RequestBackup {
			r.Service().Submit(one)
		} else {
			answer.All(one, fmt.Errorf("%w: the node was removed", &core.NotLeaderError{}))
		}
	}
}

// servingReplica returns the replica of a group that the clients of this node use, or nil.
func (t *Router) servingReplica(id core.GroupID) *replicas.Replica {
	g, r := t.config.Cluster.Directory().Group(id), t.config.Replicas.Get(id)
	if g != nil && r != nil && r.Serves(g) && t.config.LeaderIfStalled(id) == 0 {
		return r
	}
	return nil
}
