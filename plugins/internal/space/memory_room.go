package space

import (
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/core"
)

// maxMemory bounds the numbers of a memoryRoom, so that products do not overflow.
const maxMemory = 1 << 50

// memoryRoom is the state of the memory of a node. Numbers are bytes.
type memoryRoom struct {
	limit int64 // zero: unknown
	used  int64 // what stays in use until data is deleted
	// peak is at least used. It adds what passes by itself, such as old versions of rows, and the
	// expected growth by entries that are not applied yet.
	peak int64
	// leaders is the number of nodes that lead its machines. Each may fill only its share of the
	// room between two reports.
	leaders int64
}

// ceiling returns the use up to which a command is admitted, by its effect on a machine of this
// size.
func (r *memoryRoom) ceiling(e effect, size int64) int64 {
	if e == grows {
		return r.limit*2/3 - size/8
	}
	return r.limit * 7 / 10
}

// spentAt returns the use beyond which a node is spent; see majority.go. It counts again once it is
// back below the ceiling of commands that keep the size.
func (r *memoryRoom) spentAt() int64 { return r.limit * 3 / 4 }

// fullAt returns the use that bursts may reach before the leader sees that a node is spent.
func (r *memoryRoom) fullAt() int64 { return r.limit * 17 / 20 }

// smallShare: the default machine goes on with up to this fraction of the limit on any node.
const smallShare = 32

// isSpent reports whether the replicas of a node have to stall, if the others can do without them,
// before one grows by so many bytes. r may be nil.
func (r *memoryRoom) isSpent(growth int64) bool {
	return r != nil && r.limit > 0 &&
		(r.used+growth > r.spentAt() || r.peak > (r.spentAt()+r.fullAt())/2)
}

// trial returns the growth that commands which may be deletions can add in two rounds. It is less
// once such commands have gone beyond all ceilings.
func (r *memoryRoom) trial() int64 {
	if r.used > r.ceiling(keeps, 0) {
		return r.limit / 512
	}
	return r.limit / 64
}

// isShort reports whether a second copy of the state would not fit.
func (r *memoryRoom) isShort() bool { return r.limit > 0 && r.peak >= r.limit*2/5 }

func (r *memoryRoom) hasPlenty() bool {
	return r.limit == 0 || !r.isShort() && r.peak+plentyBytes < r.ceiling(grows, r.peak)
}

// Version 2 of a report adds the memory. Nodes of version 1 ignore it.
//
//	34  limit    8 bytes, little endian, as all below
//	42  used     8
//	50  peak     8
//	58  leaders  8
const (
	memoryVersion     = 2
	memoryReportBytes = 66
)

// addTo adds the room to a report of version 1.
func (r *memoryRoom) addTo(m core.Message) core.Message {
	m.Data[0] = memoryVersion
	for _, n := range []int64{r.limit, r.used, r.peak, r.leaders} {
		m.Data = binary.LittleEndian.AppendUint64(m.Data, uint64(n))
	}
	return m
}

// decodeMemory returns the memory in the data of a report. It has no limit if the report has none.
func decodeMemory(data []byte) memoryRoom {
	const maxLeaders = 1 << 10
	if len(data) < memoryReportBytes || data[0] < memoryVersion {
		return memoryRoom{}
	}
	field := func(i int) int64 {
		return int64(min(binary.LittleEndian.Uint64(data[reportBytes+8*i:]), maxMemory))
	}
	return memoryRoom{field(0), field(1), field(2), min(max(field(3), 1), maxLeaders)}
}
