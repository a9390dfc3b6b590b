package rules

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// Truth is the state of a cluster according to the code that injects its faults. Without a fault,
// it has only the ids and addresses.
type Truth struct {
	Nodes   []Node // the voters, and the nodes that are becoming voters or ceasing to be
	Gateway Node   // its ID is zero
	Cuts    []Cut

	// IsVague means that the other fields do not determine what works, as with a slow link, a new
	// disk, or while members or leadership change. Only the rules that always hold are then checked.
	IsVague bool
	// BackupsFail means that scheduled backups cannot be written.
	BackupsFail bool
	// Causes are the findings that other parts of a seed may cause, beside the faults above.
	Causes []string
	// MachineLogsMayBeAhead means that the only voter of a named machine may have had a fast clock.
	MachineLogsMayBeAhead bool
}

// Allows reports whether a part of the seed may have caused a finding.
func (t Truth) Allows(f diagnose.Finding) bool {
	return slices.Contains(t.Causes, f.Cause) ||
		t.MachineLogsMayBeAhead && f.Cause == "log_ahead" && len(f.Machines) > 0
}

// Node is a node or the gateway.
type Node struct {
	ID     core.NodeID
	API    string // its address for clients
	Routes string // its address for routes; empty: none
	State  State
	Clock  time.Duration // how far its time of day is ahead
}

// State says whether a process works.
type State uint8

// The states of a process.
const (
	Running State = iota
	Stopped       // in order, as by SIGTERM
	Killed
	Silent // paused or unplugged: its connections stay open, and nothing answers
	Hung   // its APIs answer, and its event loop does not
)

// String returns the name of the state.
func (s State) String() string {
	return [...]string{"running", "stopped", "killed", "silent", "hung"}[s]
}

// Cut says that what one node sends to another does not arrive. Clients reach both.
type Cut struct{ From, To core.NodeID }

// String returns the name of a node in messages.
func (n Node) String() string {
	if n.ID == 0 {
		return "the gateway"
	}
	return fmt.Sprint("node ", n.ID)
}

// String lists the members and the faults.
func (t Truth) String() string {
	var ids []core.NodeID
	var faults []string
	for _, n := range t.targets() {
		if n.ID != 0 {
			ids = append(ids, n.ID)
		}
		if n.State != Running {
			faults = append(faults, fmt.Sprint(n, " ", n.State))
		}
		if n.Clock != 0 {
			faults = append(faults, fmt.Sprintf("clock of %v off by %v", n, n.Clock))
		}
	}
	for _, c := range t.Cuts {
		faults = append(faults, fmt.Sprintf("cut %d>%d", c.From, c.To))
	}
	if t.BackupsFail {
		faults = append(faults, "backups fail")
	}
	if t.IsVague {
		faults = append(faults, "vague")
	}
	return fmt.Sprintf("nodes %v {%s}", ids, strings.Join(faults, ", "))
}

// targets returns the nodes and the gateway.
func (t Truth) targets() []Node { return append(slices.Clip(t.Nodes), t.Gateway) }

// node returns a node, or the gateway for zero.
func (t Truth) node(id core.NodeID) (Node, bool) {
	if id == 0 {
		return t.Gateway, true
	}
	for _, n := range t.Nodes {
		if n.ID == id {
			return n, true
		}
	}
	return Node{ID: id, State: Killed}, false
}

func (t Truth) state(id core.NodeID) State {
	n, _ := t.node(id)
	return n.State
}

func (t Truth) isCut(from, to core.NodeID) bool { return slices.Contains(t.Cuts, Cut{from, to}) }

// IsLinked reports whether two nodes run and hear each other. A node is linked to itself.
func (t Truth) IsLinked(a, b core.NodeID) bool {
	return t.state(a) == Running && t.state(b) == Running && !t.isCut(a, b) && !t.isCut(b, a)
}

// count returns the number of nodes with a property.
func (t Truth) count(has func(Node) bool) (n int) {
	for _, node := range t.Nodes {
		if has(node) {
			n++
		}
	}
	return n
}

func (t Truth) majority() int { return len(t.Nodes)/2 + 1 }

// canLead reports whether a node is linked to a majority.
func (t Truth) canLead(n Node) bool {
	return t.count(func(o Node) bool { return t.IsLinked(n.ID, o.ID) }) >= t.majority()
}

// mustWork reports whether requests at a node or the gateway have to succeed, whichever node leads.
func (t Truth) mustWork(id core.NodeID) bool {
	leaders := t.count(t.canLead)
	return leaders > 0 && t.leadersOf(id) == leaders
}

// mustFail reports whether no leader can answer a node or the gateway.
func (t Truth) mustFail(id core.NodeID) bool { return t.leadersOf(id) == 0 }

// leadersOf counts the nodes that can lead and that a node or the gateway is linked to.
func (t Truth) leadersOf(id core.NodeID) int {
	return t.count(func(n Node) bool { return t.canLead(n) && t.IsLinked(n.ID, id) })
}

// IsWhole reports whether all nodes run and are linked.
func (t Truth) IsWhole() bool {
	return !t.IsVague && len(t.Cuts) == 0 &&
		t.count(func(n Node) bool { return n.State != Running }) == 0
}

// LacksRoom reports whether a load may have used up the room on the disks.
func (t Truth) LacksRoom() bool { return slices.Contains(t.Causes, "no_room") }

// MayHinder reports whether something may keep the replicas of a node from serving: it lacks the
// link to a node, which may lead their machines, or a load has used up the disks or the memory.
func (t Truth) MayHinder(id core.NodeID) bool {
	return t.count(func(n Node) bool { return !t.IsLinked(id, n.ID) }) > 0 || t.LacksRoom() ||
		slices.Contains(t.Causes, "no_memory")
}

// isOrderly reports whether the only fault of nodes is that one of several was stopped in order.
func (t Truth) isOrderly() bool {
	stopped := t.count(func(n Node) bool { return n.State == Stopped })
	running := t.count(func(n Node) bool { return n.State == Running })
	return !t.IsVague && len(t.Cuts) == 0 && t.Gateway.State == Running && stopped <= 1 &&
		stopped+running == len(t.Nodes) && running >= t.majority()
}

// endpoints returns the nodes as the value of --endpoints.
func (t Truth) endpoints() string {
	var list []string
	for _, n := range t.Nodes {
		list = append(list, fmt.Sprintf("%d=%s", n.ID, n.API))
	}
	return strings.Join(list, ",")
}
