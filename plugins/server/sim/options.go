package sim

import (
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Options configure a World. A zero field means the default.
type Options struct {
	// Seed determines all random choices.
	Seed uint64
	// Nodes is the number of hosts at the start. Default 3.
	Nodes int
	// Clients is the number of clients. Each has one operation at a time. Default 4.
	Clients int
	// Engine configures every node. Default: election timeouts of 0.2 to 0.4 s, heartbeats every 40
	// ms, and frequent snapshots and checkpoints. Readiness and Raft.API are always set, as in a
	// server.
	Engine engine.Config
	// SegmentBytes is the length of a segment of the log. Default 16 KiB.
	SegmentBytes int64
	// Wait is the longest pause of a client between two operations. Default 20 ms.
	Wait core.Instant
	// ChunkBytes is the largest part of a snapshot in one message. Default 1 KiB.
	ChunkBytes int
	// Span is how long faults happen. Default 20 s.
	Span core.Instant
	// Schedule holds the faults of the run. Default: none in New, drawn from the seed in Run.
	Schedule Schedule
	// Votes selects whether a vote belongs to a node or to its disk. Default VotesOfNodes.
	Votes Votes
	// Workload returns the function that draws the next operation of a client. Default
	// DefaultWorkload.
	Workload func(w *World) func(c *Client) *Operation
	// Script is the machine. Default: the key-value machine in New, Registers in Run.
	Script *scripting.Source
	// Language is the version of the language that Script is installed in. Default
	// scripting.NewestLanguage.
	Language uint32
}

// Votes selects whether a vote belongs to a node or to its disk: see core.Membership.Placed.
type Votes int

// The values of Votes.
const (
	VotesOfNodes Votes = 1 // as in earlier versions
	VotesOfDisks Votes = 2 // from the first entry on
	VotesChange  Votes = 3 // from nodes to disks, in the middle of the run
)

func (o Options) withDefaults() Options {
	o.Nodes = cmp.Or(o.Nodes, 3)
	o.Clients = cmp.Or(o.Clients, 4)
	o.SegmentBytes = cmp.Or(o.SegmentBytes, 16<<10)
	o.Wait = cmp.Or(o.Wait, 20*Millisecond)
	o.ChunkBytes = cmp.Or(o.ChunkBytes, 1<<10)
	o.Span = cmp.Or(o.Span, 20*Second)
	o.Votes = cmp.Or(o.Votes, VotesOfNodes)
	o.Language = cmp.Or(o.Language, scripting.NewestLanguage)
	e := &o.Engine
	e.TailEntries = cmp.Or(e.TailEntries, 5)
	e.SnapshotEntries = cmp.Or(e.SnapshotEntries, 100)
	e.SnapshotBytes = cmp.Or(e.SnapshotBytes, 1<<30)
	e.ForwardTicks = cmp.Or(e.ForwardTicks, 200)
	e.DigestEvery = cmp.Or(e.DigestEvery, 16)
	e.DigestTicks = cmp.Or(e.DigestTicks, 20)
	if e.Raft == (raft.Config{}) {
		e.Raft = raft.Config{ElectionTicks: 20, HeartbeatTicks: 4, MaxApplyBytes: 2000}
	}
	return o
}

func (o Options) source() scripting.Source {
	if o.Script != nil {
		return *o.Script
	}
	return scripting.Default()
}

// initialMembers returns the hosts at the start, all of them voters.
func (o Options) initialMembers() core.Membership {
	var m core.Membership
	for id := range core.NodeID(o.Nodes) {
		m.Members = append(m.Members, core.Member{
			ID: id + 1, Role: core.Voter, Addr: core.Addr(fmt.Sprint(id + 1)),
		})
	}
	return m
}
