package wire

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"time"
)

// VersionMachine is the version of the protocol in which a connection belongs to another machine
// than core.DefaultMachine: the client answers the Welcome with a Binding, and the server answers
// that with the Origin. It is otherwise equal to VersionOrigin.
const VersionMachine = 3

// The values of Origin.Refusal.
const (
	NoMachine = "no_machine" // the cluster has no machine of that name
	Unsure    = "unsure"     // the server does not know; another may
	NoChannel = "no_channel" // the server has too many channels; see VersionChannels
)

// Binding names the machine of a connection.
type Binding struct {
	Wait    time.Duration // limit for finding the machine; whole milliseconds, ≤ 65 s
	Machine string        // at most 255 bytes
}

// Append appends b to dst.
func (b Binding) Append(dst []byte) []byte {
	wait := min(max(b.Wait.Milliseconds(), 0), math.MaxUint16)
	dst = binary.BigEndian.AppendUint16(dst, uint16(wait))
	return append(append(dst, byte(len(b.Machine))), b.Machine...)
}

// ReadBinding reads and decodes the output of Append. It does not read beyond it. Errors:
// ErrMalformed and those of r.
func ReadBinding(r io.Reader) (Binding, error) {
	var head [3]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return Binding{}, err
	}
	if head[2] == 0 {
		return Binding{}, fmt.Errorf("%w binding: it names no machine", ErrMalformed)
	}
	name := make([]byte, head[2])
	if _, err := io.ReadFull(r, name); err != nil {
		return Binding{}, err
	}
	wait := time.Duration(binary.BigEndian.Uint16(head[:])) * time.Millisecond
	return Binding{wait, string(name)}, nil
}
