package main

import (
	"encoding/json"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// replica is one node: raft, its storage, and the state machine, which is a map.
type replica struct {
	storage *storage
	raft    *raft.Raft
	state   map[string]string
	applied core.Entry // the newest entry applied to state
}

// start opens the storage in dir and continues from what it holds. The members are those of a new
// group; later ones are in the log.
func start(id core.NodeID, dir string, members core.Membership) (*replica, error) {
	s, err := openStorage(dir, members)
	if err != nil {
		return nil, err
	}
	r := &replica{storage: s}
	// The state machine begins at the newest snapshot. Raft returns the entries after it again.
	if err := r.restore(&s.state.Snapshot); err != nil {
		return nil, err
	}
	r.raft, err = raft.New(raft.Config{ID: id, Group: 1, Disk: s.disk}, s.state, s)
	return r, err
}

// crash leaves only the files. Whatever was not synced may be lost.
func (r *replica) crash() { _ = r.storage.log.Close() }

// hasVote reports whether the replica has applied a membership in which its disk votes.
func (r *replica) hasVote(id core.NodeID) bool {
	member, _ := r.raft.MembershipAt(r.applied.Index).Find(id)
	return member.Disk == r.storage.disk
}

// process carries out everything that raft requests. It is called after each event.
func (r *replica) process(send func(core.Message)) error {
	var out raft.Output
	for r.raft.Take(&out) {
		// 1. These messages do not depend on the write, and can be sent while it is in progress.
		for _, m := range out.Send {
			send(m)
		}
		// 2. Make the write durable, then report it.
		if out.HasWrite {
			if err := r.storage.write(record{Update: &out.Write}); err != nil {
				return err // the contents of the disk are unknown: the node must stop
			}
			r.raft.Wrote(out.Seq)
		}
		// 3. These messages are votes and acknowledgements that the write has made true.
		for _, m := range out.AfterWrite {
			send(m)
		}
		// 4. A snapshot from the leader replaces the state. Its body arrived before the message.
		if out.Restore != nil {
			if err := r.restore(out.Restore); err != nil {
				return err
			}
			r.raft.Applied(out.Restore.Index)
		}
		// 5. Apply committed entries in order. Only commands are for the state machine.
		for _, e := range out.Apply {
			if e.Kind == core.EntryCommand {
				if err := r.apply(e.Data); err != nil {
					return err
				}
			}
			r.applied = e
			r.raft.Applied(e.Index)
		}
	}
	return r.raft.Err()
}

// apply applies a command, which is a key and a value.
func (r *replica) apply(command []byte) error {
	var set [2]string
	if err := json.Unmarshal(command, &set); err != nil {
		return fmt.Errorf("decode command: %w", err)
	}
	r.state[set[0]] = set[1]
	return nil
}

// takeSnapshot writes the state to a file, reports it to raft, and lets raft compact the log.
func (r *replica) takeSnapshot() error {
	body, err := json.Marshal(r.state)
	if err != nil {
		return err
	}
	meta := core.SnapshotMeta{
		Position: r.applied.Position, Time: r.applied.Time, Size: int64(len(body)),
		Membership: r.raft.MembershipAt(r.applied.Index),
	}
	if err := r.storage.saveBody(meta.Position, body); err != nil {
		return err
	}
	return r.raft.Snapshotted(meta, meta.Index)
}

// restore replaces the state by that of a snapshot. That of a new group has no body.
func (r *replica) restore(meta *core.SnapshotMeta) error {
	r.state = map[string]string{}
	r.applied = core.Entry{Position: meta.Position, Time: meta.Time}
	if meta.Size == 0 {
		return nil
	}
	body, err := r.storage.body(meta.Position)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, &r.state)
}
