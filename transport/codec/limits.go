package codec

import (
	"cmp"
	"errors"
)

// Limits bound a frame. Both ends of a connection use the same; zero fields mean the defaults.
type Limits struct {
	MaxFrameBytes int // per frame payload; default DefaultFrameBytes
	MaxDataBytes  int // per Data of an entry or message; default LargeDataBytes
	MaxMessages   int // per frame; default DefaultMessages
	MaxEntries    int // per frame, over all messages; default DefaultEntries
}

// The defaults of Limits.
const (
	DefaultFrameBytes = 8 << 20
	LargeDataBytes    = 6 << 20
	DefaultMessages   = 1 << 14 // 2.5 MiB of core.Message once decoded
	DefaultEntries    = 1 << 17 // 8 MiB of core.Entry once decoded
)

var (
	// ErrMalformed is returned for bytes that no Batch writes.
	ErrMalformed = errors.New("codec: malformed frame")
	// ErrInvalid is returned by Batch.Add for a message that a Reader would refuse.
	ErrInvalid = errors.New("codec: invalid message")
)

// OrDefaults returns l with defaults for zero fields.
func (l Limits) OrDefaults() Limits {
	return Limits{
		MaxFrameBytes: cmp.Or(l.MaxFrameBytes, DefaultFrameBytes),
		MaxDataBytes:  cmp.Or(l.MaxDataBytes, LargeDataBytes),
		MaxMessages:   cmp.Or(l.MaxMessages, DefaultMessages),
		MaxEntries:    cmp.Or(l.MaxEntries, DefaultEntries),
	}
}
