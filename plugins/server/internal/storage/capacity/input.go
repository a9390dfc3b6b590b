package capacity

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// Input is what a node has measured in a round.
type Input struct {
	Disk     Disk
	Memory   Reading
	Replicas []Replica // ascending
	Peers    []core.PeerStatus
}

// Reading is the memory limit of a node, and the memory that the node uses beside what its Lua
// machines hold. Numbers are bytes.
type Reading struct {
	Limit, SoftLimit int64 // zero: none is known
	LimitBy          string

	Lasting int64 // the least of the last collections, without the requests of clients
	Current int64 // at the last collection
	Most    int64 // now, with garbage
}

// Replica is what a node has measured of a replica. Numbers are bytes.
type Replica struct {
	engine.DiskUse
	KnowsLeader bool  // the node has the address of the leader
	Attempted   int64 // the size that its last snapshot had when it did not fit, or zero

	// What the machine is; see session.Contract. A machine that is not open is none of these.
	IsGrowing  bool // it knows its size, and tells its deletions
	IsMeasured bool // it knows its memory, as a Lua machine does
	IsInGo     bool // it does not know its memory

	Size, Events               int64 // Machine.Size and Machine.EventBytes
	Held, Idle, Past, PerEntry int64 // Machine.MemoryUse
	MostHeld                   int64 // by the state of a machine in Go
	Peak                       int64 // the most that entries have needed since the last round
	Refused                    int64 // the growth that a bound has refused since the last round
}

// Plan is what a node has to do after a round. It does not change.
type Plan struct {
	// Reports go to other nodes. They must be sent before the next call of Judge, because the entry
	// that Judge admits may have no bound for a replica that a report excludes.
	Reports []core.Message

	Reliefs              []engine.Relief // nil: these and the next two stay as they are
	KeyBytes, ReplyBytes int64           // the limits of the results that the node keeps

	Watch, Unwatch []core.GroupID // the machines that are to observe their functions, or to stop
	Reclaim        []core.GroupID // those that are to free old versions of their rows
	Collect        bool           // a garbage collection would make the next Reading exact
	Brake          Brake

	// IsCounting is false while all nodes have plenty of room. Judge then admits every command
	// without a bound.
	IsCounting   bool
	LargestBytes int64 // the most that a snapshot of one machine may need
	NeededBytes  int64 // core.DiskStatus.NeededBytes
	Memory       core.MemoryStatus
	Declined     Declined // since the last round
}

// Declined has the last groups for whose messages a node lacked disk space or memory, or zeros.
type Declined struct{ ForDisk, ForMemory core.GroupID }
