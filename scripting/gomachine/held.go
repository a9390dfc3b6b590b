package gomachine

import (
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core/msgpack"
)

// The memory that Go takes for a decoded value beside its bytes: a header or a number with its slot
// in a map or slice that may be half empty, and the least table of a map.
const (
	valueBytes = 32
	mapBytes   = 128
)

// journalFactor is the memory for a byte of the journal: the command, and what it may have stored.
const journalFactor = 4

// held estimates the memory of a machine from its encoded state. No result depends on it.
type held struct {
	state, journal atomic.Int64 // bytes

	// The state is scanned only when its length has changed by an eighth.
	scanned int     // that length
	ratio   float64 // of the decoded state to it
}

// measure is called with the encoded state whenever the journal has been emptied.
func (h *held) measure(saved []byte) {
	if n := len(saved); n > 0 && max(n-h.scanned, h.scanned-n) > h.scanned/8 {
		h.scanned, h.ratio = n, float64(decodedBytes(saved))/float64(n)
	}
	h.state.Store(int64(cap(saved)) + int64(h.ratio*float64(len(saved))))
	h.journal.Store(0)
}

// decodedBytes estimates the memory of the Go value that has this encoding.
func decodedBytes(encoded []byte) int64 {
	bytes := int64(len(encoded))
	for len(encoded) > 0 {
		head, ok := msgpack.ReadHead(encoded)
		if !ok {
			break
		}
		encoded, bytes = encoded[head.Size:], bytes+valueBytes
		switch head.Kind {
		case msgpack.String, msgpack.Bytes:
			encoded = encoded[head.N:]
		case msgpack.Map:
			bytes += mapBytes
		}
	}
	return bytes
}

// HeldBytes estimates the memory of the state, its encoding and the journal. It may be called from
// any goroutine.
func (m *machine) HeldBytes() int64 {
	return m.held.state.Load() + journalFactor*m.held.journal.Load()
}
