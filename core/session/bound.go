package session

import (
	"encoding/binary"
	"math"

	"github.com/tidelock-raft/tidelock/core"
)

// Bound limits the growth of the machine for one entry. A leader that is short of room puts it
// before the data of the entry, so that all replicas undo the same commands. It needs
// core.LevelBounds, and the leader must refuse a request that has one already. See also
// AppendStanding.
type Bound struct {
	Bytes   int64        // a command that grows the machine beyond this size fails; or MustShrink
	Refusal core.Failure // the result of such a command; it leaves an idempotency key free
	Memory  MemoryBound
}

// MustShrink as Bound.Bytes also refuses a command that does not free as much as its result takes.
// Every failure becomes the refusal, and the key of a refused command is not recorded.
const MustShrink = -1

// MemoryBound limits the memory that an entry takes while it runs. A call that exceeds it fails
// with core.CodeMemoryFull, which also leaves a key free. Numbers are bytes; the zero value limits
// nothing.
type MemoryBound struct {
	Exempt  int64 // the size beyond which growth fails even if the script has exempted it
	Peak    int64 // the size, the kept results, and the allocation and the result of a call
	Results int64 // the result, with the large ones whose receipt is not confirmed yet
}

// minResultBytes is the least that remains of MemoryBound.Results. Any one stored value fits.
const minResultBytes = largeValueBytes + 128<<10

// boundMark is long for the reason that the marks of keys and stamps are.
const boundMark = "\x06TLOCKBD"

// Append appends the encoding of b to dst. It begins an entry of kind core.EntrySession, and the
// data of an entry of the given kind follows it.
//
//	0  mark     8 bytes
//	8  kind     1 byte: core.EntryCommand or core.EntrySession
//	9  bytes    uvarint of the number plus 1
//	   exempt   uvarint
//	   peak     uvarint
//	   results  uvarint
//	   code     uvarint length, and the bytes
//	   message  uvarint length, and the bytes
func (b Bound) Append(dst []byte, kind core.EntryKind) []byte {
	return b.appendLimits(append(append(dst, boundMark...), byte(kind)))
}

// maxLimitsBytes bounds what appendLimits appends.
const maxLimitsBytes = 6*binary.MaxVarintLen64 + 2*MaxFailureBytes

// appendLimits appends the part of the encoding that follows the kind.
func (b *Bound) appendLimits(dst []byte) []byte {
	for _, n := range [...]int64{b.Bytes + 1, b.Memory.Exempt, b.Memory.Peak, b.Memory.Results} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	for _, text := range [...]string{b.Refusal.Code, b.Refusal.Message} {
		dst = append(binary.AppendUvarint(dst, uint64(len(text))), text...)
	}
	return dst
}

// CutBound returns an entry without its bound, and that bound, which may be a standing one. An
// entry that has none is returned as it is, with nil.
func CutBound(e core.Entry) (core.Entry, *Bound) {
	if !HasBound(&e) || len(e.Data) == len(boundMark) {
		return e, nil
	}
	b, rest := cutLimits(e.Data[len(boundMark)+1:])
	inner := e
	inner.Kind, inner.Data = core.EntryKind(e.Data[len(boundMark)]), rest
	if b == nil || inner.Kind != core.EntryCommand && inner.Kind != core.EntrySession ||
		hasMark(&inner, boundMark) || hasMark(&e, standingMark) && b.mustShrink() {
		return e, nil
	}
	return inner, b
}

// cutLimits decodes what appendLimits has appended, and returns the data after it. The bound is nil
// if it is malformed.
func cutLimits(data []byte) (_ *Bound, rest []byte) {
	b := new(Bound)
	for _, number := range [...]*int64{&b.Bytes, &b.Memory.Exempt, &b.Memory.Peak, &b.Memory.Results} {
		size, n := binary.Uvarint(data)
		if n <= 0 || size > math.MaxInt64 {
			return nil, nil
		}
		*number, data = int64(size), data[n:]
	}
	b.Bytes--
	for _, text := range [...]*string{&b.Refusal.Code, &b.Refusal.Message} {
		size, n := binary.Uvarint(data)
		if n <= 0 || size > uint64(min(len(data)-n, MaxFailureBytes)) {
			return nil, nil
		}
		*text, data = string(data[n:][:size]), data[n:][size:]
	}
	return b, data
}

// HasBound reports whether an entry begins like a bound, or like a standing one.
func HasBound(e *core.Entry) bool { return hasMark(e, boundMark) || hasMark(e, standingMark) }

func hasMark(e *core.Entry, mark string) bool {
	return e.Kind == core.EntrySession && len(e.Data) >= len(mark) &&
		string(e.Data[:len(mark)]) == mark
}

// applyBounded applies an entry that begins like a bound.
func (m *Machine) applyBounded(dst []core.Result, e *core.Entry) ([]core.Result, error) {
	inner, b := CutBound(*e)
	if b == nil || m.contract.Boundable == nil {
		return append(dst, failure(CodeHeader, "the bound is malformed, or not for this machine")), nil
	}
	if err := m.flush(dst); err != nil {
		return dst, err
	}
	if hasMark(e, standingMark) {
		m.stand(b, e.Term)
	} else {
		m.bound, m.isAlone = b, true
	}
	return m.applyBare(dst, &inner)
}

// applyWithinBound is applyStaged under the bound of the staged commands, if they have one.
func (m *Machine) applyWithinBound() ([]core.Result, error) {
	b, inner := m.bound, m.contract.Boundable
	if b == nil || inner == nil {
		return m.applyStaged()
	}
	inner.SetBound(b.Bytes, &b.Refusal)
	if limits := b.Memory; limits.Peak != 0 {
		// By now, the entry has confirmed the earlier replies of its session. For a batch of stores,
		// the kept results would depend on where the batch ends.
		if m.isAlone {
			limits.Peak -= int64(m.table.bytes + m.keys.bytes)
			limits.Results -= int64(m.table.large.bytes)
		}
		inner.SetMemoryBound(limits.Exempt, max(limits.Peak, 1), max(limits.Results, minResultBytes))
	}
	results, err := m.applyStaged()
	inner.SetBound(0, nil)
	inner.SetMemoryBound(0, 0, 0)
	return results, err
}

// mustShrink reports whether b has MustShrink. b may be nil.
func (b *Bound) mustShrink() bool { return b != nil && b.Bytes == MustShrink }

// hasRefused reports whether a failure is due to b. Both may be nil.
func (b *Bound) hasRefused(f *core.Failure) bool {
	return b != nil && f != nil && (f == &b.Refusal || f.Code == core.CodeMemoryFull)
}
