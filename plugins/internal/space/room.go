package space

import (
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/core"
)

// The default reserve is this fraction of the disk, but at most maxDefaultReserve.
const (
	reserveShare      = 8
	maxDefaultReserve = 512 << 20
)

// maxUnit bounds the unit, and with it the ballast.
const maxUnit = 4 << 20

// Small deletions go on when all else is refused. They leave minFloor or more for drops, elections
// and changes of members.
const (
	maxSmallBytes = 4 << 10
	minFloor      = 32 << 10
)

// room is the state of the disk of a node. Numbers are bytes.
type room struct {
	node    core.NodeID
	free    int64 // with the ballast, and without what the store needs for itself
	size    int64 // zero: unknown
	reserve int64
	used    int64 // by the machines
	isShort bool  // the node compacts its logs early

	writesTwice bool // its store may keep an entry in two files for a while
	lacksInodes bool
}

func (r *room) unit() int64 { return min(r.reserve/16, maxUnit) }

// floor returns the space that a follower leaves free when it stores n bytes of commands.
func (r *room) floor(n int64) int64 {
	if n > maxSmallBytes {
		return r.unit()
	}
	return min(r.unit(), max(r.unit()/8, minFloor))
}

// needs returns the free space that a command needs, by its effect on a machine of this size.
func (r *room) needs(e effect, size int64) int64 {
	growth := size + min(r.reserve, 3*r.unit()+4*size)
	switch e {
	case trims:
		return 2 * r.floor(0)
	case shrinks:
		return 2 * r.unit()
	case keeps:
		return min(growth, r.reserve/2)
	}
	return growth
}

// snapshotFloor returns the space that a snapshot of this size must leave free.
func (r *room) snapshotFloor(size int64) int64 { return min(r.reserve/2, 2*r.unit()+size/4) }

// writerFloor is snapshotFloor for a snapshot that is being written. It is less for a short one:
// the deletions that have emptied a machine may have used the rest, and only its next snapshot
// frees the old one.
func (r *room) writerFloor(size int64) int64 {
	return min(r.snapshotFloor(size), max(r.floor(0), 4*size))
}

// takesSnapshot reports whether a snapshot of this size can be written.
func (r *room) takesSnapshot(size int64) bool { return r.free-size >= r.writerFloor(size) }

// isSmall reports whether a machine of this size may live in the reserve.
func (r *room) isSmall(size int64) bool { return size < r.reserve/8 }

// isSpent reports whether the replica of a machine of this size has to stall, if the others can do
// without it. It then still has about the room for a snapshot, with which it can catch up. That of
// a small machine takes entries while they fit. r may be nil.
func (r *room) isSpent(size int64) bool {
	return r != nil && !r.isSmall(size) && r.free < r.snapshotRoom(size)
}

// binds reports whether this disk can limit a machine of this size even if a majority has room. It
// does not limit a small machine, nor any once other programs have taken the reserve: the node is
// then treated like one that has failed.
func (r *room) binds(size int64) bool {
	return !r.isSmall(size) && (r.free >= r.reserve/2 || r.used >= r.size/4)
}

// A report is the Data of a core.MsgReadIndexReply without a term, which all versions ignore.
//
//	0   version  1 byte, 1; later versions may only add bytes at the end
//	1   flags    1 byte, 1: isShort, 2: writesTwice, 128: lacksInodes
//	2   free     8 bytes, little endian, as all below
//	10  size     8
//	18  reserve  8
//	26  used     8
const (
	reportVersion = 1
	reportBytes   = 34
	// maxReported bounds the numbers of a report, so that sums do not overflow.
	maxReported = 1 << 60
)

// report returns the message that tells another node of the room.
func (r *room) report(to core.NodeID) core.Message {
	data := []byte{reportVersion, 0}
	if r.isShort {
		data[1] |= 1
	}
	if r.writesTwice {
		data[1] |= 2
	}
	if r.lacksInodes {
		data[1] |= 128
	}
	for _, n := range []int64{r.free, r.size, r.reserve, r.used} {
		data = binary.LittleEndian.AppendUint64(data, uint64(n))
	}
	return core.Message{
		Kind: core.MsgReadIndexReply, Group: core.DefaultGroup, From: r.node, To: to, Reject: true,
		Data: data,
	}
}

// decodeReport returns the room that a message reports, if it is a report.
func decodeReport(m *core.Message) (room, bool) {
	if m.Kind != core.MsgReadIndexReply || m.Term != 0 || len(m.Data) < reportBytes ||
		m.Data[0] < reportVersion {
		return room{}, false
	}
	field := func(i int) int64 {
		return int64(min(binary.LittleEndian.Uint64(m.Data[2+8*i:]), maxReported))
	}
	flags := m.Data[1]
	return room{
		node: m.From, free: field(0), size: field(1), reserve: field(2), used: field(3),
		isShort: flags&1 != 0, writesTwice: flags&2 != 0, lacksInodes: flags&128 != 0,
	}, true
}
