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
	Bytes   int64        // a command that grows the machine beyond this size fails
	Refusal core.Failure // the result of such a command; it leaves an idempotency key free
}

// boundable is a machine that enforces a Bound.
type boundable interface {
	// SetBound bounds the following entries, unless refusal is nil. It is called like Apply.
	SetBound(bytes int64, refusal *core.Failure)
}

// boundMark is long for the reason that the marks of keys and stamps are.
const boundMark = "\x06TLOCKBD"

// Append appends the encoding of b to dst. It begins an entry of kind core.EntrySession, and the
// data of an entry of the given kind follows it.
//
//	0  mark     8 bytes
//	8  kind     1 byte: core.EntryCommand or core.EntrySession
//	9  bytes    uvarint
//	   code     uvarint length, and the bytes
//	   message  uvarint length, and the bytes
func (b Bound) Append(dst []byte, kind core.EntryKind) []byte {
	dst = binary.AppendUvarint(append(append(dst, boundMark...), byte(kind)), uint64(b.Bytes))
	for _, text := range [...]string{b.Refusal.Code, b.Refusal.Message} {
		dst = append(binary.AppendUvarint(dst, uint64(len(text))), text...)
	}
	return dst
}

// CutBound returns an entry without its bound, and that bound. An entry that has none is returned
// as it is, with nil.
func CutBound(e core.Entry) (core.Entry, *Bound) {
	if !hasBoundMark(&e) || len(e.Data) == len(boundMark) {
		return e, nil
	}
	inner, b := e, new(Bound)
	inner.Kind, inner.Data = core.EntryKind(e.Data[len(boundMark)]), e.Data[len(boundMark)+1:]
	size, n := binary.Uvarint(inner.Data)
	if n <= 0 || size > math.MaxInt64 {
		return e, nil
	}
	b.Bytes, inner.Data = int64(size), inner.Data[n:]
	for _, text := range [...]*string{&b.Refusal.Code, &b.Refusal.Message} {
		size, n := binary.Uvarint(inner.Data)
		if n <= 0 || size > uint64(min(len(inner.Data)-n, MaxFailureBytes)) {
			return e, nil
		}
		*text, inner.Data = string(inner.Data[n:][:size]), inner.Data[n:][size:]
	}
	if inner.Kind != core.EntryCommand && inner.Kind != core.EntrySession || hasBoundMark(&inner) {
		return e, nil
	}
	return inner, b
}

func hasBoundMark(e *core.Entry) bool {
	return e.Kind == core.EntrySession && bytes.HasPrefix(e.Data, []byte(boundMark))
}

// applyBounded applies an entry that begins like a bound, in a batch of its own.
func applyBounded(m *Machine, dst []core.Result, e core.Entry) ([]core.Result, error) {
	e, b := CutBound(e)
	inner, ok := m.inner.(boundable)
	if b == nil || !ok {
		return append(dst, failure(CodeHeader, "the bound is malformed, or not for this machine")), nil
	}
	if err := m.flush(dst); err != nil {
		return dst, err
	}
	m.refusal = &b.Refusal
	inner.SetBound(b.Bytes, m.refusal)
	dst, err := m.Apply(dst, []core.Entry{e})
	m.refusal = nil
	inner.SetBound(0, nil)
	return dst, err
}
