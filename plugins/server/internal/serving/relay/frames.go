package relay

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// A frame is a sequence of msgpack values, and then a body up to its end.
//
//	call   token, op, group, kind, level, at least, max stale, time left in ns (0: no limit),
//	       user, claims, checked, span (0: no trace), [high, low, sampled]; the data
//	reply  token, index, leader, status; and by status:
//	       0  the value
//	       1  code; the message of a failure
//	       2  causes (a bit for each of causes), the leader that is named; the text of an error
const (
	maxRequestBytes = 6<<20 + 64<<10 // a command of the greatest size, in its session and its stamp
	maxResultBytes  = api.MaxLargeReplyBytes
	maxHeadBytes    = 1 << 20  // of the values before the body
	maxTextBytes    = 64 << 10 // of an error, and of the code of a failure

	statusOK, statusFailed, statusError = 0, 1, 2
)

// op is what a call asks for.
type op uint8

const (
	opRequest op = 1 + iota // Submit
	opStatus                // Status
	opHolding               // Survey; the body is empty, or its callsOf in JSON
	opCall                  // Call; the kind is its own
	opCancel                // the call with this token was abandoned; there is no reply
	opDetour                // Survey: opHolding at the node whose id is the body; see passOn
)

// causes are the errors that keep their identity. Their order is part of the format.
var causes = [...]error{
	core.ErrNotLeader, core.ErrBusy, core.ErrTooLarge, core.ErrNoGroup, core.ErrNoMachine,
	core.ErrQuarantined, core.ErrClosed, core.ErrUnknownOutcome, core.ErrCompacted,
	core.ErrUnavailable, core.ErrNoSnapshot, core.ErrCorrupt, core.ErrFull,
	context.DeadlineExceeded, context.Canceled, api.ErrNoLeader, api.ErrReplyTooLarge,
}

// wordedError is an error with its own text, which matches its causes.
type wordedError struct {
	text   string
	causes []error
}

func (e *wordedError) Error() string   { return e.text }
func (e *wordedError) Unwrap() []error { return e.causes }

func appendUints(dst []byte, values ...uint64) []byte {
	for _, v := range values {
		dst = msgpack.AppendUint(dst, v)
	}
	return dst
}

// encodeCall returns the frame of a call. It has the time that is left, because clocks differ.
func encodeCall(token uint64, o op, q *core.Request) *frame {
	var left int64
	if q.Deadline != 0 {
		left = max(1, q.Deadline-time.Now().UnixNano())
	}
	head := appendUints(make([]byte, 0, 64+len(q.User)+len(q.Claims)), token, uint64(o),
		uint64(q.Group), uint64(q.Kind), uint64(q.Level), uint64(q.AtLeast))
	head = msgpack.AppendInt(msgpack.AppendInt(head, q.MaxStale), left)
	head = msgpack.AppendString(msgpack.AppendString(head, q.User), q.Claims)
	head = msgpack.AppendUint(head, uint64(q.Checked))
	switch t := q.Trace; {
	case t == nil || t.Span == 0:
		head = appendUints(head, 0)
	case t.Sampled:
		head = appendUints(head, t.Span, t.High, t.Low, 1)
	default:
		head = appendUints(head, t.Span, t.High, t.Low, 0)
	}
	return &frame{head, q.Data}
}

// decodeCall reads the frame of a call. The token is that of the request.
func decodeCall(src []byte) (o op, q core.Request, err error) {
	r := msgpack.NewReader(src)
	q.Token, o, q.Group = r.Uint64(), op(r.Uint(math.MaxUint8)), core.GroupID(r.Uint64())
	q.Kind, q.Level = core.RequestKind(r.Uint(math.MaxUint8)), core.ReadLevel(r.Uint(math.MaxUint8))
	q.AtLeast, q.MaxStale = core.Index(r.Uint64()), r.Int()
	if left := r.Int(); left > 0 {
		now := time.Now().UnixNano()
		q.Deadline = now + min(left, math.MaxInt64-now)
	}
	q.User, q.Claims = string(r.String(maxHeadBytes)), string(r.String(maxHeadBytes))
	q.Checked = core.Index(r.Uint64())
	if span := r.Uint64(); span != 0 {
		q.Trace = &core.Trace{Span: span, High: r.Uint64(), Low: r.Uint64(), Sampled: r.Uint(1) == 1}
	}
	q.Data = bodyOf(src, &r)
	return o, q, r.Err()
}

// bodyOf returns the bytes that r has not read; nil if there are none.
func bodyOf(src []byte, r *msgpack.Reader) []byte {
	if r.Left() == 0 {
		return nil
	}
	return src[len(src)-r.Left():]
}

func encodeReply(token uint64, reply *core.Reply) *frame {
	head := appendUints(make([]byte, 0, 32), token, uint64(reply.Index), uint64(reply.Leader))
	if reply.Err != nil {
		var set, leader uint64
		for i, cause := range causes {
			if errors.Is(reply.Err, cause) {
				set |= 1 << i
			}
		}
		if e, ok := errors.AsType[*core.NotLeaderError](reply.Err); ok {
			leader = uint64(e.Leader)
		}
		text := shorten(reply.Err.Error(), maxTextBytes)
		return &frame{appendUints(head, statusError, set, leader), []byte(text)}
	}
	if f := reply.Result.Failure; f != nil {
		head = msgpack.AppendString(appendUints(head, statusFailed), shorten(f.Code, maxTextBytes))
		return &frame{head, []byte(shorten(f.Message, maxResultBytes))}
	}
	return &frame{appendUints(head, statusOK), reply.Result.Value}
}

func shorten(s string, limit int) string { return s[:min(len(s), limit)] }

func decodeReply(src []byte) (token uint64, reply core.Reply, err error) {
	r := msgpack.NewReader(src)
	token, reply.Index, reply.Leader = r.Uint64(), core.Index(r.Uint64()), core.NodeID(r.Uint64())
	switch r.Uint(statusError) {
	case statusOK:
		reply.Result.Value = bodyOf(src, &r)
	case statusFailed:
		code := string(r.String(maxTextBytes))
		reply.Result.Failure = &core.Failure{Code: code, Message: string(bodyOf(src, &r))}
	case statusError:
		set, leader := r.Uint64(), core.NodeID(r.Uint64())
		reply.Err = errorOf(set, leader, string(bodyOf(src, &r)))
	}
	return token, reply, r.Err()
}

// errorOf returns an error with this text that matches a set of causes.
func errorOf(set uint64, leader core.NodeID, text string) error {
	e := &wordedError{text: text}
	for i, cause := range causes {
		if cause == core.ErrNotLeader {
			cause = &core.NotLeaderError{Leader: leader}
		}
		if set&(1<<i) != 0 {
			e.causes = append(e.causes, cause)
		}
	}
	return e
}
