package server

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// minDiskReserve is the least Config.DiskReserve, in bytes.
const minDiskReserve = 64 << 10

// fs returns the file system of the data directory.
func (c Config) fs() vfs.FS {
	if _, isDisk := c.StoreFS.(interface{ Space(string) (_, _ uint64) }); isDisk {
		return c.StoreFS
	}
	return vfs.OS()
}

// openDisk opens the disk of the data directory, which is locked.
func (c Config) openDisk(fsys vfs.FS) (*space.Disk, error) {
	d := space.OpenDisk(fsys, c.Dir, c.DiskReserve, c.Log)
	if _, size := d.Space(); size > 0 && c.DiskReserve > size/2 {
		return nil, invalid("DiskReserve", " is %v, want at most half of the disk of %s, %v",
			plugins.Bytes(c.DiskReserve), c.Dir, plugins.Bytes(size/2))
	}
	return d, nil
}

// keepSpace sets p.keeper.
func (p *parts) keepSpace(guarded *space.Snapshots) {
	p.disk.SetStoreReserve(p.ended.ReservedBytes())
	p.keeper = space.New(space.Config{
		Node: p.config.ID, Log: p.replicas.GroupLog(), Disk: p.disk, Snapshots: guarded,
		Address: p.cluster.MemberAddr, Memory: p.memory(), Reusable: p.ended.ReusableBytes,
		Machine: p.contractOf, Heartbeat: p.config.Heartbeat, Clock: p.clock,
		LimitKept: func(keys, replies int64) {
			if p.config.Development.ShrinkTables <= 1 { // see memoryLimit.keptBytes
				p.node.LimitKept(keys, replies)
			}
		},
	})
}

// admitSpace refuses a command for which a disk or the memory of a node lacks room, or gives a
// bound to its entry, which would otherwise be of the given kind.
func (p *parts) admitSpace(
	q *engine.Proposal, r *replicas.Replica, entry core.EntryKind,
) engine.Verdict {
	held, _ := q.Standing.(*session.Bound)
	if held == nil && !p.keeper.IsCounting() {
		return engine.Verdict{}
	}
	command, ok := replicas.CommandIn(q.Kind, q.Data)
	if !ok {
		return engine.Verdict{}
	}
	if string(command) == reserved.Withdrawal {
		command = nil // it runs nothing, like the end of a session
	}
	c := space.Command{
		Group: r.ID(), Name: r.Name(), Machine: r.Contract(), Data: command, Bytes: len(q.Data),
		IsFire: bytes.Equal(command, scripting.Fire()),
	}
	return p.keeper.Judge(c, q, entry)
}

// entryKindOf returns the kind of the entry for a command.
func entryKindOf(kind core.RequestKind) core.EntryKind {
	if kind == core.RequestCommand {
		return core.EntryCommand
	}
	return core.EntrySession
}

// refuseBound refuses a request that has a bound already. No check would see what follows that.
func refuseBound(kind core.RequestKind, data []byte) *core.Failure {
	_, b := session.CutBound(core.Entry{Kind: entryKindOf(kind), Data: data})
	if b == nil {
		return nil
	}
	return &core.Failure{Code: "invalid", Message: "the command begins with reserved bytes"}
}

// addSpace adds the figures of the file system to the status of the disk.
func (p *parts) addSpace(s *core.DiskStatus) {
	m := p.disk.Status()
	s.FreeBytes, s.SizeBytes, s.ReserveBytes = m.FreeBytes, m.SizeBytes, m.ReserveBytes
	s.FreeInodes, s.Inodes, s.OutOfInodes = m.FreeInodes, m.Inodes, m.OutOfInodes
	s.NeededBytes, s.Usage = uint64(p.keeper.NeededBytes()), p.usage.Load()
}

// growthBytes returns placement.Offer.GrowthBytes.
func (p *parts) growthBytes() int64 {
	if s := p.disk.Status(); s.SizeBytes > 0 {
		return max(p.keeper.NeededBytes()-int64(s.ReserveBytes), 0)
	}
	return 0
}
