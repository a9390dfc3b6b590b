package session

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/tidelock-raft/tidelock/core"
)

// Bound limits the growth of the machine for one entry. A leader that is short of room puts it
// before the data of the entry, so that all replicas undo the same commands. It needs
// core.LevelBounds, and the leader must refuse a request that has one already.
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
	dst = append(append(dst, boundMark...), byte(kind))
	for _, n := range [...]int64{b.Bytes + 1, b.Memory.Exempt, b.Memory.Peak, b.Memory.Results} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	for _, text := range [...]string{b.Refusal.Code, b.Refusal.Message} {
		dst = append(binary.AppendUvarint(dst, uint64(len(text))), text...)
	}
	return dst
}

// CutBound returns an entry without its bound, and that bound. An entry that has none is returned
// as it is, with nil.
func CutBound(e core.Entry) (core.Entry, *Bound) {
	if !HasBound(&e) || len(e.Data) == len(boundMark) {
		return e, nil
	}
	inner, b := e, new(Bound)
	inner.Kind, inner.Data = core.EntryKind(e.Data[len(boundMark)]), e.Data[len(boundMark)+1:]
	for _, number := range [...]*int64{&b.Bytes, &b.Memory.Exempt, &b.Memory.Peak, &b.Memory.Results} {
		size, n := binary.Uvarint(inner.Data)
		if n <= 0 || size > math.MaxInt64 {
			return e, nil
		}
		*number, inner.Data = int64(size), inner.Data[n:]
	}
	b.Bytes--
	for _, text := range [...]*string{&b.Refusal.Code, &b.Refusal.Message} {
		size, n := binary.Uvarint(inner.Data)
		if n <= 0 || size > uint64(min(len(inner.Data)-n, MaxFailureBytes)) {
			return e, nil
		}
		*text, inner.Data = string(inner.Data[n:][:size]), inner.Data[n:][size:]
	}
	if inner.Kind != core.EntryCommand && inner.Kind != core.EntrySession || HasBound(&inner) {
		return e, nil
	}
	return inner, b
}

// HasBound reports whether an entry begins like a bound.
func HasBound(e *core.Entry) bool {
	return e.Kind == core.EntrySession && bytes.HasPrefix(e.Data, []byte(boundMark))
}

// applyBounded applies an entry that begins like a bound, in a batch of its own.
func (m *Machine) applyBounded(dst []core.Result, e core.Entry) ([]core.Result, error) {
	e, b := CutBound(e)
	inner := m.contract.Boundable
	if b == nil || inner == nil {
		return append(dst, failure(CodeHeader, "the bound is malformed, or not for this machine")), nil
	}
	if err := m.flush(dst); err != nil {
		return dst, err
	}
	m.bound = b
	inner.SetBound(b.Bytes, &b.Refusal)
	dst, err := m.Apply(dst, []core.Entry{e})
	m.bound = nil
	inner.SetBound(0, nil)
	inner.SetMemoryBound(0, 0, 0)
	return dst, err
}

// boundMemory passes the MemoryBound of the current entry to the inner machine. By then, the entry
// has confirmed the earlier replies of its session. b may be nil.
func (b *Bound) boundMemory(m *Machine) {
	if b == nil || b.Memory.Peak == 0 {
		return
	}
	kept, unread := int64(m.table.bytes+m.keys.bytes), int64(m.table.large.bytes)
	m.contract.Boundable.SetMemoryBound(b.Memory.Exempt, max(b.Memory.Peak-kept, 1),
		max(b.Memory.Results-unread, minResultBytes))
}

// mustShrink reports whether b has MustShrink. b may be nil.
func (b *Bound) mustShrink() bool { return b != nil && b.Bytes == MustShrink }

// hasRefused reports whether a failure is due to b. Both may be nil.
func (b *Bound) hasRefused(f *core.Failure) bool {
	return b != nil && f != nil && (f == &b.Refusal || f.Code == core.CodeMemoryFull)
}
