package scripting

import (
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// tagBytes is the length of a tag of followQuery. A tag depends on contents only, so it holds on
// every replica:
//
//	0  reads   8 bytes  the collections that the query read, a state.Reads
//	8  digest  8 bytes  of these collections and of the script
const tagBytes = 16

// follow answers followQuery.
func (v *view) follow(a *arguments) core.Result {
	call, tag := a.next(value.String).Bytes, a.text(tagBytes)
	if f := a.end(); f != nil {
		return core.Result{Failure: f}
	}
	if len(tag) == tagBytes && tag == v.tag(state.Reads(binary.BigEndian.Uint64([]byte(tag)))) {
		return core.Result{Value: value.AppendNil(nil)}
	}
	var reads state.Reads
	result := v.run(v.v.Recording(&reads), call)
	if result.Failure == nil {
		if tag = v.tag(reads); v.s != nil && v.s.Clock.WasRead {
			tag = "" // the answer depends on more than the state
		}
		head := value.AppendString(value.AppendArray(nil, 2), tag)
		result.Value = append(head, result.Value...)
	}
	return result
}

// tag returns the tag of an answer that was computed from these collections.
func (v *view) tag(reads state.Reads) string {
	tag := binary.BigEndian.AppendUint64(make([]byte, 0, tagBytes), uint64(reads))
	return string(binary.BigEndian.AppendUint64(tag, v.v.DigestOf(reads)+v.installed.digest))
}
