package placement

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// Facts are what the nodes report beside the directory. With the zero value, all nodes are alike.
type Facts struct {
	Offers map[core.NodeID]Offer // of the nodes that have answered
	Needs  map[core.GroupID]Need
}

// Offer is what a node has for further replicas. Nodes send it to each other in JSON.
type Offer struct {
	RoomBytes int64    `json:"room_bytes"` // free on its disk, beyond its reserve
	Services  []string `json:"services,omitempty"`
	// Machines has those of Services that only some machines may use.
	Machines map[string]access.Machines `json:"machines,omitempty"`
	// Webhooks has the machines that may use each webhook. Placement does not depend on them.
	Webhooks map[string]access.Machines `json:"webhooks,omitempty"`

	Libraries []core.LibraryStatus `json:"libraries,omitempty"`

	// The memory of the node, in bytes. A zero limit is unknown.
	MemoryLimit int64 `json:"memory_limit,omitempty"`
	MemoryUsed  int64 `json:"memory_used,omitempty"`

	// Held is what each of its replicas takes of these figures, also that of core.DefaultGroup.
	Held map[core.GroupID]Share `json:"held,omitempty"`
	// StatesMemory is set if Held lacks negligible replicas. It is the Weighed memory of all replicas
	// but that of core.DefaultGroup.
	StatesMemory int64 `json:"states_memory,omitempty"`
	// GrowthBytes is the part of RoomBytes without which its largest machine cannot grow.
	GrowthBytes int64 `json:"growth_bytes,omitempty"`

	// IsUnrestored says that the node's nodedir.UnrestoredName has the machine that is to be created.
	IsUnrestored bool `json:"unrestored,omitempty"`
}

// Share is what a replica takes of a node.
type Share struct {
	Bytes  int64 `json:"bytes,omitempty"`  // on the disk
	Memory int64 `json:"memory,omitempty"` // bytes in memory
}

// Need is what a replica of a machine needs. Nodes send it to each other in JSON.
type Need struct {
	Machine  string   `json:"machine,omitempty"` // its name; empty: not known
	Bytes    int64    `json:"bytes,omitempty"`   // on the disk
	Memory   int64    `json:"memory,omitempty"`  // bytes in memory
	Services []string `json:"services,omitempty"`

	Libraries []core.LibraryStatus `json:"libraries,omitempty"`

	// IsUnplaced says that a node has made the state of the machine, and is choosing its nodes.
	IsUnplaced bool `json:"unplaced,omitempty"`
	// IsRebuilt says that the replica replaces one that was lost, or is wanted; see room.go.
	IsRebuilt bool `json:"-"`

	isNew bool // the machine is being created
}

// missing returns a library of a machine that a node is not known to have, if there is one.
func (n *node) missing(need Need) (core.LibraryStatus, bool) {
	for _, l := range need.Libraries {
		if !slices.Contains(n.Libraries, l) {
			return l, true
		}
	}
	return core.LibraryStatus{}, false
}

// lack ranks a node by the services of a machine: 0 if it has them, 1 if that is not known, and 2
// if it lacks one.
func (n *node) lack(need Need) int {
	switch {
	case len(need.Services) > 0 && !n.hasAnswered:
		return 1
	case slices.ContainsFunc(need.Services, func(s string) bool {
		return !slices.Contains(n.Services, s) || need.Machine != "" && !n.Machines[s].Has(need.Machine)
	}):
		return 2
	}
	return 0
}
