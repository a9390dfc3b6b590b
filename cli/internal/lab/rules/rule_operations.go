package rules

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Operations is what an operator has seen whose commands were drawn at random.
type Operations struct {
	Start     time.Time
	Commands  []Command
	Creations []Creation
	Repeats   []Repeat
	FullDisks []FullDisk
	Rests     []TimedError // the cluster had the time to finish all work; Err says what is left
	Claims    []Claim
	Returns   []Return
}

// Command is a command line that has ended, with the state of the cluster afterwards.
type Command struct {
	At    time.Time
	Line  string
	Ended error // why nodes have stopped that nobody has stopped

	IsUnanswered bool // it has timed out, although the cluster was at rest and without faults

	Drained   []core.NodeID        // a drain of these has succeeded, and none was cancelled since
	Directory *directory.Directory // that of the newest leader; nil: there is none
}

// Creation is a creation or a restore of a machine while all nodes work.
type Creation struct {
	At      time.Time
	Line    string
	Want    int         // the number of replicas
	Nodes   []Candidate // the members that are not drained
	Code    string      // of the error; empty: none
	Group   *directory.Group
	IsFresh bool // a fault has just ended, so the cluster may still take a node for down
}

// Candidate is a node that may get a replica.
type Candidate struct {
	ID   core.NodeID
	Zone string
	Fits bool // it has the services that the machine calls, and space for it
}

// Repeat is a command that was refused because of other moves, and that was repeated after
// SettleTime without a change of the faults.
type Repeat struct {
	At            time.Time
	Line          string
	Before, After string // the unfinished moves at each attempt
	Code          string // of the second error; empty: none
}

// FullDisk is a command that begins moves while the disk of a node is below its reserve.
type FullDisk struct {
	At            time.Time
	Line          string
	Node          core.NodeID
	Before, After *directory.Directory // After is nil without a leader
}

// check checks that the node has got no replica.
func (f *FullDisk) check(v *Verdict) {
	for _, old := range f.Before.Groups {
		if f.After != nil && !slices.Contains(old.Replicas, f.Node) {
			g := f.After.Group(old.ID)
			v.judge("full disks", g == nil || !slices.Contains(g.Replicas, f.Node), f.At,
				"%s moved machine %s to node %d, which has no space", f.Line, old.Name, f.Node)
		}
	}
}

// Claim is a forced removal or a recovery that gives up the replicas of some nodes as lost.
type Claim struct {
	At        time.Time
	What      string
	IsReached bool // one of these nodes ran, and a member reached it
	IsDone    bool
}

// Return is a start of a node that had heard of its removal, while no peer reaches it.
type Return struct {
	At     time.Time
	Node   core.NodeID
	Role   string   // that it reports
	Served []string // the machines for which it has acknowledged a write
}

// Check returns the verdicts of the rules running, placement and losses.
func (o *Operations) Check() []Verdict {
	verdict := func(rule, says string, check func(*Verdict)) Verdict {
		v := Verdict{Rule: rule, Says: says, Judged: map[string]int{}, start: o.Start}
		check(&v)
		return v
	}
	return []Verdict{
		verdict("running", "No operator's command ends a node. Without faults, a resync is answered.",
			o.checkRunning),
		verdict("placement", "Placement uses zones, services, free space and drains, and waits for "+
			"what it does not know. A move that cannot end blocks no other. In the end each node has "+
			"the replicas that belong on it, and no others.", o.checkPlacement),
		verdict("losses", "No node is given up as lost while a member reaches it, and a node that has "+
			"heard of its removal stays removed.", o.checkLosses),
	}
}

func (o *Operations) checkRunning(v *Verdict) {
	for _, c := range o.Commands {
		v.judge("commands", c.Ended == nil, c.At, "after %s: %v", c.Line, c.Ended)
		if c.IsUnanswered {
			v.judge("commands", false, c.At, "%s was not answered", c.Line)
		}
	}
}

func (o *Operations) checkPlacement(v *Verdict) {
	for _, c := range o.Commands {
		if c.Directory == nil {
			continue
		}
		for _, g := range c.Directory.Groups {
			for _, id := range c.Drained {
				v.judge("drains", g.State == directory.Dropped || !slices.Contains(g.Replicas, id), c.At,
					"after %s, machine %s is on node %d, which was drained", c.Line, g.Name, id)
			}
		}
	}
	for _, c := range o.Creations {
		v.judge("creations", c.Code != directory.CodeInvalid || len(c.Nodes) < c.Want, c.At,
			"%s was refused as invalid, although the nodes %v work", c.Line, c.Nodes)
		if c.Group != nil && !c.IsFresh {
			c.checkChoice(v)
		}
	}
	for _, f := range o.FullDisks {
		f.check(v)
	}
	for _, r := range o.Repeats {
		v.judge("repeated moves", r.Code != directory.CodePending || r.Before != r.After, r.At,
			"%s waits for moves that make no progress: %s", r.Line, r.After)
	}
	for _, r := range o.Rests {
		v.judge("rests", r.Err == nil, r.At, "%v", r.Err)
	}
}

// checkChoice checks that as many replicas as possible are on nodes that fit, and in as many zones.
func (c *Creation) checkChoice(v *Verdict) {
	var fitting, chosen int
	zones, used := map[string]bool{}, map[string]bool{}
	for _, n := range c.Nodes {
		if !n.Fits {
			continue
		}
		fitting, zones[n.Zone] = fitting+1, true
		if slices.Contains(c.Group.Replicas, n.ID) {
			chosen, used[n.Zone] = chosen+1, true
		}
	}
	leads := func(n Candidate) bool { return n.Fits && n.ID == c.Group.Leader }
	v.judge("choices", chosen == min(fitting, c.Want) && len(used) == min(len(zones), c.Want) &&
		(fitting == 0 || slices.ContainsFunc(c.Nodes, leads)), c.At,
		"%s chose the nodes %v and the leader %d among %+v", c.Line, c.Group.Replicas, c.Group.Leader,
		c.Nodes)
}

func (o *Operations) checkLosses(v *Verdict) {
	for _, c := range o.Claims {
		if c.IsReached {
			v.judge("nodes that are not lost", !c.IsDone, c.At, "%s was carried out", c.What)
		}
	}
	for _, r := range o.Returns {
		v.judge("restarts", r.Role == "removed" && len(r.Served) == 0, r.At,
			"node %d was removed; after a restart it is %s, and takes writes to %v", r.Node, r.Role,
			r.Served)
	}
}
