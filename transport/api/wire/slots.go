package wire

import "encoding/binary"

// Each channel and each connection without channels has numbered slots for credentials, so that a
// client need not repeat a long token. OpRemember puts its Credentials into the slot whose number
// is its id, and has no reply. Later requests may have that number as their Credentials:
//
//	0   slot   2   big endian; the output of EncodeCredentials is longer
//
// A server without room leaves the slot empty, and refuses those requests with CodeEmptySlot.

// Limits of slots.
const (
	MaxSlots = 1024 // the highest number; the lowest is 1
	// MaxSlotBytes bounds the credentials in a slot. A Reader never skips a frame that is so small,
	// which would leave the credentials of another user in the slot.
	MaxSlotBytes = startBytes - MaxHeadBytes
)

// CodeEmptySlot is the Code of an OutcomeBusy for a request that names an empty slot.
const CodeEmptySlot = "empty_slot"

// AppendSlot appends the Request.Credentials that stand for those in a slot.
func AppendSlot(dst []byte, slot uint16) []byte { return binary.BigEndian.AppendUint16(dst, slot) }

// DecodeSlot returns the slot that Request.Credentials name, if they do.
func DecodeSlot(credentials []byte) (slot uint16, ok bool) {
	if len(credentials) != 2 {
		return 0, false
	}
	return binary.BigEndian.Uint16(credentials), true
}
