package guard

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
)

var errPlaced = errors.New("the cluster places the replicas of this machine; " +
	"tidelock cluster rebalance and drain move them")

// isOther reports whether a group is not the default one.
func isOther(group core.GroupID) bool { return group > core.DefaultGroup }

// isForOther reports whether a group other than the default one carries out the call.
func (c *call) isForOther() bool {
	return isOther(c.request.Group) && !c.request.Kind.IsForCluster()
}

// directory returns the directory that the node has applied.
func (g *Guard) directory() *directory.Directory {
	if g.config.Directory == nil {
		return new(directory.Directory)
	}
	return g.config.Directory()
}

// machineOf returns the contract of this node's replica of a group. It is empty without one.
func (g *Guard) machineOf(group core.GroupID) *session.Contract {
	switch {
	case !isOther(group):
		return g.config.Machine
	case g.config.MachineOf == nil:
		return session.ContractOf(nil)
	}
	return g.config.MachineOf(group)
}

// errNoGroup returns the answer to a request for a group that the directory lacks.
func (g *Guard) errNoGroup() error {
	if g.directory().IsEnabled() {
		return core.ErrNoMachine
	}
	return core.ErrNoGroup
}

// locate names the machine of a request in its intent. A check is about the machine that it names,
// or else about that of its group.
func (g *Guard) locate(r *core.Request, in *intent) {
	if !isOther(r.Group) || in.action.Machine != "" ||
		r.Kind.IsForCluster() && in.access.Check == nil {
		return
	}
	group := g.directory().Group(r.Group)
	if in.isLost = group == nil; in.isLost {
		return
	}
	in.action.Machine = group.Name
	if in.note != "" {
		in.note = "on machine " + group.Name + ": " + in.note
	}
	for i := range in.parts {
		in.parts[i].Machine = group.Name
	}
}

// verbs holds the operation of each verb of a directory.Request that needs one fixed right.
var verbs = map[directory.Verb]string{
	directory.List: "status", directory.Survey: "status", directory.Lagging: "status",
	directory.Relief:    "status",
	directory.Rebalance: "change", directory.Drain: "change", directory.Cancel: "change",
	directory.Create: "machines", directory.Drop: "machines", directory.Upload: "machines",
	directory.Restore: "machines", directory.Recover: "machines", directory.Set: "machines",
}

func intentOfDirectory(data []byte) (intent, error) {
	r, err := directory.DecodeRequest(data)
	name, ok := verbs[r.Verb]
	switch {
	case err != nil:
		return intent{action: access.Operation(access.Describe)}, err
	case r.Verb == directory.Provision || r.Verb == directory.Deprovision:
		// The entry that changes the directory has the note, so a repeat leaves no record.
		return intent{action: access.Provisioning(r.Name, r.Like)}, nil
	case !ok:
		return intent{action: access.Operation(access.Describe)},
			fmt.Errorf("internal error: the operation %s has no access rule", r.Verb)
	}
	in := intent{action: access.Operation(name), note: noteOfDirectory(&r)}
	in.isListing = r.Verb == directory.List || r.Verb == directory.Survey ||
		r.Verb == directory.Lagging || r.Verb == directory.Relief
	if r.Verb == directory.List && r.Name != "" {
		in.instead = access.Provisioning(r.Name, "")
	}
	return in, nil
}

// noteOfDirectory describes a request like the command of tidelock. It returns an empty string
// for one that does not change the directory.
func noteOfDirectory(r *directory.Request) string {
	switch r.Verb {
	case directory.Create, directory.Drop, directory.Restore, directory.Set:
		note := fmt.Sprintf("machine %s %s", r.Verb, r.Name)
		if r.MaxSize != nil {
			note += fmt.Sprint(" --max-size ", *r.MaxSize)
		}
		if r.ResetTime {
			note += " --reset-time"
		}
		if r.LoseKeys {
			note += " --lose-keys"
		}
		if r.Unrestored {
			note += " --unrestored"
		}
		if r.Like != "" {
			note += " (with the template " + r.Like + ")"
		}
		if r.Verb == directory.Set && r.Replicas != 0 {
			note += fmt.Sprint(" --replicas ", r.Replicas)
		}
		if r.Nodes != nil {
			note += " --nodes " + strings.Trim(string(directory.Encode(r.Nodes)), "[]")
		}
		return note
	case directory.Cancel:
		if r.Node != 0 {
			return fmt.Sprintf("cluster drain %d --cancel", r.Node)
		}
		return "cluster rebalance --cancel"
	}
	switch {
	case r.Plan:
	case r.Verb == directory.Recover:
		return "cluster recover --on-machine " + r.Name
	case r.Verb == directory.Drain:
		return fmt.Sprintf("cluster drain %d", r.Node)
	case r.Verb == directory.Rebalance:
		return "cluster rebalance"
	}
	return ""
}

// progress is how far the node has caught up with the group of a call.
type progress struct {
	index     core.Index // the index that a query must see, as another replica may answer it
	isCurrent bool       // a replica has applied all that was acknowledged when the call arrived
	retried   uint8      // how often the node has tried
}

// reach records that a replica was up to date at an index.
func (p *progress) reach(r *core.Request, index core.Index) {
	p.isCurrent = true
	if r.Kind == core.RequestQuery {
		p.index = index
	}
}

// doubts reports whether the reply of another group is not final. Then the call is checked again,
// or the client is told to try again. Refusals by the script need only that group, so that they
// work while the default one has no leader.
func (c *call) doubts(r *core.Reply, isDoubted bool) bool {
	switch {
	case isDoubted && !c.own.isCurrent:
		c.confirmOwn()
	case c.isOutdated(r) && c.retried > 0 && !c.isCurrent:
		c.tryAgain() // the floor is ahead of this node, which cannot catch up
	case c.isOutdated(r):
		c.guard.retry(c)
	case isDoubted && c.isLeaderBehind(r.Result.Failure):
		c.confirmOwn()
	default:
		return false
	}
	return true
}

// confirmOwn is confirm with the group of the call in place of the default one.
func (c *call) confirmOwn() {
	if c.own.retried > 0 && !c.own.isCurrent || c.own.retried >= maxRetries {
		c.tryAgain()
		return
	}
	c.own.retried++
	c.guard.enqueue(c, c.request.Group)
}
