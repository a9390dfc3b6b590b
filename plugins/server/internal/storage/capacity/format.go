package capacity

import (
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/core"
)

// A report is the Data of a core.MsgReadIndexReply without a term, which the engine ignores.
// Each version of the format only adds bytes at the end. Numbers are little endian.
//
//	0   version  1 byte, 2 or 3
//	1   flags    1 byte, 1: isShort, 2: WritesTwice, 128: LacksInodes
//	2   free     8 bytes
//	10  size     8
//	18  reserve  8
//	26  used     8
//	34  limit    8
//	42  used     8
//	50  peak     8
//	58  leaders  8; version 2 ends here, as does a report without claims and orders
//	66  count    4
//	70  records  each of:
//	    0   flags     1 byte, 1: an order; 2: isStalled of a claim, or isExcluded of an order
//	    1   group     8; a claim ends here
//	    9   since     8
//	    17  applied   8
//	    25  peak      8
//	    33  memory    8
//	    41  snapshot  8
//	    49  size      8
const (
	memoryEnd, recordsBegin = 66, 70
	claimBytes, orderBytes  = 9, 57

	// MaxDiskBytes and MaxMemoryBytes bound all sizes, so that sums and products do not overflow.
	MaxDiskBytes, MaxMemoryBytes = 1 << 60, 1 << 50
	maxLeaders                   = 1 << 10
)

// contents are the contents of a report.
type contents struct {
	disk   Disk
	memory memory // without a limit if the report has none
	claims []claim
	orders []order
}

// IsReport reports whether a message is a report.
func IsReport(m *core.Message) bool {
	return m.Kind == core.MsgReadIndexReply && m.Term == 0 &&
		len(m.Data) >= memoryEnd && m.Data[0] >= 2
}

func (c *contents) encode() []byte {
	d, m := &c.disk, &c.memory
	flags := bit(1, d.isShort) | bit(2, d.WritesTwice) | bit(128, d.LacksInodes)
	data := appendNumbers([]byte{2, flags},
		d.Free, d.Size, d.Reserve, d.used, m.limit, m.used, m.peak, m.leaders)
	if records := len(c.claims) + len(c.orders); records > 0 {
		data[0] = 3
		data = binary.LittleEndian.AppendUint32(data, uint32(records))
	}
	for _, claim := range c.claims {
		data = appendNumbers(append(data, bit(2, claim.isStalled)), int64(claim.group))
	}
	for _, o := range c.orders {
		data = appendNumbers(append(data, 1|bit(2, o.isExcluded)),
			int64(o.group), int64(o.since), int64(o.applied), o.peak, o.memory, o.snapshot, o.size)
	}
	return data
}

func bit(flag byte, isSet bool) byte {
	if isSet {
		return flag
	}
	return 0
}

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(n))
	}
	return dst
}

// decode returns the contents of a report, as far as they are whole.
func decode(data []byte) (c contents) {
	number := func(at int) uint64 { return binary.LittleEndian.Uint64(data[at:]) }
	onDisk := func(at int) int64 { return int64(min(number(at), MaxDiskBytes)) }
	inMemory := func(at int) int64 { return int64(min(number(at), MaxMemoryBytes)) }
	version, flags := data[0], data[1]
	c.disk = Disk{
		Free: onDisk(2), Size: onDisk(10), Reserve: onDisk(18), used: onDisk(26),
		isShort: flags&1 != 0, WritesTwice: flags&2 != 0, LacksInodes: flags&128 != 0,
	}
	c.memory = memory{inMemory(34), inMemory(42), inMemory(50), min(max(inMemory(58), 1), maxLeaders)}
	if version < 3 || len(data) < recordsBegin {
		return c
	}
	count := binary.LittleEndian.Uint32(data[memoryEnd:])
	for data = data[recordsBegin:]; count > 0 && len(data) >= claimBytes; count-- {
		switch group, isSet := core.GroupID(number(1)), data[0]&2 != 0; {
		case data[0]&1 == 0:
			c.claims, data = append(c.claims, claim{group, isSet}), data[claimBytes:]
		case len(data) >= orderBytes:
			c.orders = append(c.orders, order{
				group, isSet, core.Index(number(9)), core.Index(number(17)),
				inMemory(25), inMemory(33), inMemory(41), inMemory(49),
			})
			data = data[orderBytes:]
		default:
			return c
		}
	}
	return c
}
