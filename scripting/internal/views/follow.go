package views

import (
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A tag of @follow holds if either of its parts does. The first depends on contents only, so it
// holds on every replica:
//
//	0  reads   8 bytes  the collections that the query read, a state.Reads
//	8  digest  8 bytes  of these collections and of the script
//
// The second is there if the query has read only some rows or ranges of a collection. It is sealed,
// so it holds only on the replica that made it, until a push or a restore. Otherwise a client would
// see keys that the script keeps to itself, and could test guesses for the value of any row.
//
//	0  whole   8 bytes  state.Trace.Whole
//	8  digest  8 bytes  of these collections and of the rows
//	16 length  2 bytes  of the rows
//	18 rows    state.Trace.Rows
//	   ranges  to the end, state.Trace.Ranges
//
// A tag may be sent to a replica of an older release, so maxTagBytes must not grow.
const (
	partBytes   = 16
	maxTagBytes = 2*partBytes + state.MaxRecordedBytes + installed.SealBytes
)

// Follow answers @follow.
func (v *View) Follow(a *requests.Arguments) core.Result {
	call, tag := a.Next(value.String).Bytes, a.Text(maxTagBytes)
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	if v.holds(script.Raw(tag)) {
		return core.Result{Value: value.AppendNil(nil)}
	}
	var read state.Trace
	result := v.run(state.Tracing(v.v, &read), call)
	if result.Failure == nil {
		var tag []byte
		if v.s == nil || !v.s.Clock.WasRead { // else the answer depends on more than the state
			tag = v.tag(&read)
		}
		head := value.AppendString(value.AppendArray(nil, 2), tag)
		result.Value = append(head, result.Value...)
	}
	return result
}

// Outdated answers @outdated.
func (v *View) Outdated(a *requests.Arguments) core.Result {
	tags := value.NewReader(a.Next(value.String).Bytes)
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	var flags []byte
	for tags.More() {
		tag, err := tags.Next()
		isTag := err == nil && tag.Kind == value.String && len(tag.Bytes) <= maxTagBytes
		if !isTag || len(flags) == names.MaxTags {
			return script.Failed(script.BadArguments, names.Outdated+": malformed tags, or too many")
		}
		flags = append(flags, 0)
		if !v.holds(tag.Bytes) {
			flags[len(flags)-1] = 1
		}
	}
	head := value.AppendNumber(value.AppendArray(nil, 2), float64(v.request.Checked))
	return core.Result{Value: value.AppendString(head, flags)}
}

// tag returns the tag of an answer that was computed from what was read.
func (v *View) tag(r *state.Trace) []byte {
	r.Finish()
	tag := appendPart(nil, r.All, v.v.DigestOf(r.All)+v.installed.Digest)
	if r.Whole == r.All {
		return tag
	}
	fine := appendPart(nil, r.Whole, v.v.DigestOf(r.Whole)+v.v.DigestOfRows(r.Rows))
	fine = append(binary.BigEndian.AppendUint16(fine, uint16(len(r.Rows))), r.Rows...)
	return v.installed.Sealer.Seal(tag, append(fine, r.Ranges...))
}

// holds reports whether the answer that has a tag is still the answer.
func (v *View) holds(tag []byte) bool {
	if len(tag) < partBytes {
		return false
	}
	if reads, digest := readPart(tag); digest == v.v.DigestOf(reads)+v.installed.Digest {
		return true
	}
	fine, ok := v.installed.Sealer.Open(v.unsealed[:0], tag[partBytes:])
	if !ok {
		return false
	}
	v.unsealed = fine
	whole, digest := readPart(fine)
	length, rest := binary.BigEndian.Uint16(fine[partBytes:]), fine[partBytes+2:]
	return digest == v.v.DigestOf(whole)+v.v.DigestOfRows(rest[:length]) &&
		v.checker.IsUntouched(v.v, rest[length:])
}

func appendPart(dst []byte, r state.Reads, digest uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(r)), digest)
}

func readPart(part []byte) (r state.Reads, digest uint64) {
	return state.Reads(binary.BigEndian.Uint64(part)), binary.BigEndian.Uint64(part[8:])
}
