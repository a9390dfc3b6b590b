package space

import (
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// claim is what a stalled replica tells the other members in each round.
type claim struct {
	group  core.GroupID
	isHeld bool // it has no room for the leader's state; otherwise it is catching up
}

// claimant is a replica that has made a claim.
type claimant struct {
	group core.GroupID
	node  core.NodeID
}

// order is what a leader tells a member in each round, while that is released or makes a claim.
// Only running an entry shows what it takes, so the member learns it from the leader.
type order struct {
	group      core.GroupID
	isReleased bool // no bound protects the member from the entries after applied

	since, applied core.Index
	peak           int64 // the most memory that the state and a call have taken from since to applied
	memory         int64 // what it takes at applied
	snapshot, size int64 // the bytes of the newest snapshot, and the estimate of the next
}

// orderFor returns the order of a leader for a member, if that gets one.
func (v *view) orderFor(id core.NodeID, t *tenant, u *engine.DiskUse) (order, bool) {
	g := v.groups[u.Group]
	_, hasClaim := v.claims[claimant{u.Group, id}]
	if u.Leader != v.self || !hasClaim && !g.isReleased(id) {
		return order{}, false
	}
	return order{
		u.Group, g.isReleased(id), t.peaks.since, u.Applied, t.peaks.most, t.memory + t.kept,
		u.SnapshotBytes, g.size,
	}, true
}

// Version 3 of a report adds claims and orders, in any number. A report without any has version 2.
// Nodes of earlier versions ignore them.
//
//	66  count    4 bytes, little endian, as all below
//	70  records  each of:
//	    0   flags     1 byte, 1: an order; 2: isHeld of a claim, or isReleased of an order
//	    1   group     8; a claim ends here
//	    9   since     8
//	    17  applied   8
//	    25  peak      8
//	    33  memory    8
//	    41  snapshot  8
//	    49  size      8
const (
	stallsVersion = 3
	claimBytes    = 9
	orderBytes    = 57
)

// addStalls adds claims and orders to a report of version 2.
func addStalls(m core.Message, claims []claim, orders []order) core.Message {
	if len(claims)+len(orders) == 0 {
		return m
	}
	m.Data[0] = stallsVersion
	m.Data = binary.LittleEndian.AppendUint32(m.Data, uint32(len(claims)+len(orders)))
	add := func(flags byte, isSet bool, numbers ...uint64) {
		if isSet {
			flags |= 2
		}
		m.Data = append(m.Data, flags)
		for _, n := range numbers {
			m.Data = binary.LittleEndian.AppendUint64(m.Data, n)
		}
	}
	for _, c := range claims {
		add(0, c.isHeld, uint64(c.group))
	}
	for _, o := range orders {
		add(1, o.isReleased, uint64(o.group), uint64(o.since), uint64(o.applied), uint64(o.peak),
			uint64(o.memory), uint64(o.snapshot), uint64(o.size))
	}
	return m
}

// decodeStalls returns the claims and the orders in the data of a report, as far as they are whole.
func decodeStalls(data []byte) (claims []claim, orders []order) {
	if len(data) < memoryReportBytes+4 || data[0] < stallsVersion {
		return nil, nil
	}
	count := binary.LittleEndian.Uint32(data[memoryReportBytes:])
	data = data[memoryReportBytes+4:]
	field := func(i int) uint64 { return binary.LittleEndian.Uint64(data[1+8*i:]) }
	bytes := func(i int) int64 { return int64(min(field(i), maxMemory)) }
	for ; count > 0 && len(data) >= claimBytes; count-- {
		switch g, isSet := core.GroupID(field(0)), data[0]&2 != 0; {
		case data[0]&1 == 0:
			claims, data = append(claims, claim{g, isSet}), data[claimBytes:]
		case len(data) >= orderBytes:
			orders = append(orders, order{
				g, isSet, core.Index(field(1)), core.Index(field(2)), bytes(3), bytes(4), bytes(5), bytes(6),
			})
			data = data[orderBytes:]
		default:
			return claims, orders
		}
	}
	return claims, orders
}
