package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/msgpack"
)

// Limits of the format.
const (
	MaxDataBytes = 64 << 20 // of a request's data or a reply's value
	MaxTextBytes = 16 << 10 // of each string; AppendFrame cuts longer ones
	MaxHeadBytes = 128      // of a payload without data, value and strings

	// MaxReplyBytes bounds the payload of a reply.
	MaxReplyBytes = MaxDataBytes + 3*MaxTextBytes + MaxHeadBytes
)

const (
	headerBytes   = 4
	requestFields = 6
	longerFields  = 8  // of a request with AtLeast or MaxStale
	userFields    = 9  // of a request with Credentials
	tracedFields  = 10 // of a request with a Trace
	replyFields   = 8
	flagLocal     = 1
)

// ErrMalformed is wrapped by all decoding errors of this package.
var ErrMalformed = errors.New("wire: malformed")

// Op is the operation of a request. The numbers are part of the format.
type Op uint8

// The operations.
const (
	OpCommand Op = 1 // change the state, through the log
	OpQuery   Op = 2 // read the state
	OpStatus  Op = 3 // describe the node, in JSON
	OpResync  Op = 4 // replace the node's state by the leader's

	OpChange   Op = 5  // change the membership: core.Change in JSON, core.ChangeReport back
	OpTransfer Op = 6  // transfer the leadership: core.Transfer in JSON
	OpSession  Op = 7  // OpCommand after a session.Header: carried out once, however often it is sent
	OpBackup   Op = 8  // a piece of a backup: core.BackupRequest in JSON, bytes back
	OpProbe    Op = 9  // commit an entry that changes nothing
	OpLog      Op = 10 // a page of the node's log: core.LogRequest in JSON, core.LogPage back
	OpAdmit    Op = 11 // count a disk in elections: core.Admission in JSON
	OpKeyed    Op = 12 // OpCommand after a core.CommandKey: applied once, however often it is sent
	OpAccess   Op = 13 // read or change users: access.Request in JSON
	OpCancel   Op = 14 // the client has abandoned the query with this id; there is no reply

	OpDirectory Op = 15 // list, create, drop or move machines: directory.Request in JSON

	OpBind   Op = 16 // open a channel; for this and the next three, see VersionChannels
	OpSelect Op = 17 // the requests that follow belong to a channel
	OpUnbind Op = 18 // close a channel
	OpPing   Op = 19 // ask for any frame

	OpRemember Op = 20 // put credentials into a slot; see slots.go
)

// Request is a message of a client.
type Request struct {
	ID    uint64
	Op    Op
	Group core.GroupID
	Level core.ReadLevel
	Local bool
	Data  []byte

	AtLeast  core.Index // for queries
	MaxStale int64      // for queries, in nanoseconds; not negative

	// Credentials replace those of the connection; see EncodeCredentials.
	Credentials []byte
	// Trace is the span that the request belongs to; nil: none.
	Trace *core.Trace
}

// Reply is a message of a server.
type Reply struct {
	ID      uint64
	Outcome Outcome
	Leader  core.NodeID
	API     string
	Index   core.Index
	Code    string
	Message string
	Value   []byte
}

// AppendFrame appends r as one frame to dst.
func (r *Request) AppendFrame(dst []byte) []byte {
	start := len(dst)
	fields := byte(requestFields)
	switch {
	case r.Trace != nil:
		fields = tracedFields
	case len(r.Credentials) > 0:
		fields = userFields
	case r.AtLeast != 0 || r.MaxStale != 0:
		fields = longerFields
	}
	dst = append(dst, 0, 0, 0, 0, msgpack.CodeFixArray|fields)
	dst = msgpack.AppendUint(dst, r.ID)
	dst = msgpack.AppendUint(dst, uint64(r.Op))
	dst = msgpack.AppendUint(dst, uint64(r.Group))
	dst = msgpack.AppendUint(dst, uint64(r.Level))
	var flags uint64
	if r.Local {
		flags = flagLocal
	}
	dst = msgpack.AppendUint(dst, flags)
	dst = msgpack.AppendBytes(dst, r.Data)
	if fields >= longerFields {
		dst = msgpack.AppendUint(dst, uint64(r.AtLeast))
		dst = msgpack.AppendUint(dst, uint64(r.MaxStale))
	}
	if fields >= userFields {
		dst = msgpack.AppendBytes(dst, r.Credentials)
	}
	if fields == tracedFields {
		dst = appendTrace(dst, r.Trace)
	}
	return finish(dst, start)
}

// AppendFrame appends r as one frame to dst. It truncates strings to MaxTextBytes.
func (r *Reply) AppendFrame(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0, msgpack.CodeFixArray|replyFields)
	dst = msgpack.AppendUint(dst, r.ID)
	dst = msgpack.AppendUint(dst, uint64(r.Outcome))
	dst = msgpack.AppendUint(dst, uint64(r.Leader))
	dst = msgpack.AppendString(dst, cut(r.API))
	dst = msgpack.AppendUint(dst, uint64(r.Index))
	dst = msgpack.AppendString(dst, cut(r.Code))
	dst = msgpack.AppendString(dst, cut(r.Message))
	dst = msgpack.AppendBytes(dst, r.Value)
	return finish(dst, start)
}

func finish(dst []byte, start int) []byte {
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-headerBytes))
	return dst
}

// cut shortens s to MaxTextBytes without splitting a character.
func cut(s string) string {
	if len(s) <= MaxTextBytes {
		return s
	}
	n := MaxTextBytes
	for n > MaxTextBytes-utf8.UTFMax && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}

// Decode sets r from the payload of a frame. Data is a part of payload; if empty, it is nil. Decode
// checks that the id is not zero; the receiver checks the other numbers. The error wraps
// ErrMalformed.
func (r *Request) Decode(payload []byte) error {
	d := msgpack.NewReader(payload)
	fields := d.Array(tracedFields)
	if fields != requestFields && fields < longerFields {
		d.Fail(fmt.Errorf("array of %d, want %d, or %d to %d", fields, requestFields, longerFields,
			tracedFields))
	}
	r.ID = d.Uint64()
	r.Op = Op(d.Uint(math.MaxUint8))
	r.Group = core.GroupID(d.Uint64())
	r.Level = core.ReadLevel(d.Uint(math.MaxUint8))
	r.Local = d.Uint(flagLocal) == flagLocal
	r.Data = d.Bytes(MaxDataBytes)
	r.AtLeast, r.MaxStale, r.Credentials, r.Trace = 0, 0, nil, nil
	if fields >= longerFields {
		r.AtLeast = core.Index(d.Uint64())
		r.MaxStale = int64(d.Uint(math.MaxInt64))
	}
	if fields >= userFields {
		r.Credentials = d.Bytes(MaxLongCredentialsBytes)
	}
	if fields == tracedFields {
		r.Trace = readTrace(&d)
	}
	if r.ID == 0 {
		d.Fail(errors.New("request has id zero"))
	}
	return finished(&d, "request")
}

// Decode sets r from the payload of a frame. Value is a part of payload; if empty, it is nil.
// Decode keeps strings of r that are equal, so that reusing r saves allocations. The error wraps
// ErrMalformed.
func (r *Reply) Decode(payload []byte) error {
	d := msgpack.NewReader(payload)
	if fields := d.Array(replyFields); fields != replyFields {
		d.Fail(fmt.Errorf("array of %d, want %d", fields, replyFields))
	}
	r.ID = d.Uint64()
	r.Outcome = Outcome(d.Uint(math.MaxUint8))
	r.Leader = core.NodeID(d.Uint64())
	readText(&d, &r.API)
	r.Index = core.Index(d.Uint64())
	readText(&d, &r.Code)
	readText(&d, &r.Message)
	r.Value = d.Bytes(MaxDataBytes)
	return finished(&d, "reply")
}

// readText reads a string and keeps *s if it is equal.
func readText(d *msgpack.Reader, s *string) {
	if b := d.String(MaxTextBytes); string(b) != *s {
		*s = string(b)
	}
}

func finished(d *msgpack.Reader, what string) error {
	if d.Left() > 0 {
		d.Fail(fmt.Errorf("%d bytes left over", d.Left()))
	}
	if d.Err() != nil {
		return fmt.Errorf("%w %s: %w", ErrMalformed, what, d.Err())
	}
	return nil
}
