package main

import (
	"math/rand/v2"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// network connects the replicas. It loses some messages and delivers the others in any order, which
// raft tolerates. It must not change messages.
type network struct {
	replicas map[core.NodeID]*replica // those that are up
	random   *rand.Rand
	transit  []packet
	failures int  // snapshot transfers that are still to fail
	lossless bool // no other message is lost
}

// packet is a message and, for a MsgSnapshot, the body of the snapshot.
type packet struct {
	core.Message
	body []byte
}

// send accepts a message. The body of a snapshot is read and sent by the program, not by raft.
func (n *network) send(m core.Message) {
	p := packet{Message: m}
	if m.Kind == core.MsgSnapshot {
		body, err := n.replicas[m.From].storage.body(m.Snapshot.Position)
		if err != nil {
			n.replicas[m.From].raft.SnapshotFailed(m.To)
			return
		}
		p.body = body
	}
	n.transit = append(n.transit, p)
}

// tick advances the clock of each replica, and delivers about as many messages as are sent.
func (n *network) tick() error {
	for id := core.NodeID(1); id <= 3; id++ {
		if r := n.replicas[id]; r != nil {
			r.raft.Tick()
			if err := r.process(n.send); err != nil {
				return err
			}
		}
	}
	for range len(n.transit) {
		i := n.random.IntN(len(n.transit))
		p := n.transit[i]
		n.transit = slices.Delete(n.transit, i, i+1)
		if err := n.deliver(p); err != nil {
			return err
		}
	}
	return nil
}

func (n *network) deliver(p packet) error {
	to := n.replicas[p.To]
	switch {
	case to == nil:
		return nil
	case p.Kind == core.MsgSnapshot && n.failures > 0:
		// The sender notices that the transfer was interrupted, and reports it: raft sends the
		// snapshot again. Without the report it would do so only after Config.SnapshotTicks.
		n.failures--
		if from := n.replicas[p.From]; from != nil {
			from.raft.SnapshotFailed(p.To)
		}
		return nil
	case !n.lossless && n.random.IntN(20) == 0:
		return nil // lost; raft repeats what is needed
	case p.Kind == core.MsgSnapshot:
		// The body must be durable before raft hears of the snapshot.
		if err := to.storage.saveBody(p.Snapshot.Position, p.body); err != nil {
			return err
		}
	}
	to.raft.Step(p.Message)
	return to.process(n.send)
}
