package wire

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/core"
)

// VersionOrigin is the lowest version of the protocol, in which a connection belongs to the default
// machine. The server names its cluster and history: an Origin follows the Welcome, and an
// OutcomeOrigin reports each change.
const VersionOrigin = 2

// MaxOriginBytes bounds an encoded Origin.
const MaxOriginBytes = 4 << 10

// Origin is the history and the cluster of a server.
type Origin struct {
	core.History        // zero: not known yet
	Name         string `json:"cluster,omitempty"` // the cluster's name
	// MaxToken is the size of the longest token that the server decodes. A server that states none is
	// older than 0.10.
	MaxToken int `json:"max_token,omitempty"`
	// Slots means that the server knows OpRemember. All do, but clients of 0.10 refuse one without it.
	Slots bool `json:"slots,omitempty"`

	// In VersionMachine, History is the history of Machine, and Host is the history of the cluster.
	Machine string       `json:"machine,omitempty"`
	Host    core.History `json:"host,omitzero"`
	// Refusal is NoMachine or Unsure if the server refuses the Binding, and Message says why.
	Refusal string `json:"refusal,omitempty"`
	Message string `json:"message,omitempty"`
}

// Encode returns o in JSON, the value of an OutcomeOrigin.
func (o Origin) Encode() []byte {
	data, err := json.Marshal(o)
	if err != nil {
		panic(err) // numbers and text always encode
	}
	return data
}

// Append appends o in the form that follows a Welcome: its length in 4 bytes, then JSON.
func (o Origin) Append(dst []byte) []byte {
	data := o.Encode()
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(data))), data...)
}

// ReadOrigin reads and decodes the output of Append. It does not read beyond it. Errors:
// ErrMalformed and those of r.
func ReadOrigin(r io.Reader) (Origin, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return Origin{}, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > MaxOriginBytes {
		return Origin{}, fmt.Errorf("%w origin: %d bytes, limit %d", ErrMalformed, n, MaxOriginBytes)
	}
	data := make([]byte, n)
	if _, err := io.ReadFull(r, data); err != nil {
		return Origin{}, err
	}
	return DecodeOrigin(data)
}

// DecodeOrigin decodes the output of Encode. It ignores unknown fields. The error wraps
// ErrMalformed.
func DecodeOrigin(src []byte) (o Origin, err error) {
	if len(src) > MaxOriginBytes {
		return o, fmt.Errorf("%w origin: %d bytes, limit %d", ErrMalformed, len(src), MaxOriginBytes)
	}
	if err := json.Unmarshal(src, &o); err != nil {
		return Origin{}, fmt.Errorf("%w origin: %w", ErrMalformed, err)
	}
	return o, nil
}
