package script

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// OutboxName is the collection of the calls to outside services. A script with a service declares
// it after its companions, so calls are journalled, viewed and stored with the rows that the
// command writes. Later scripts keep it, as any collection. Its keys are strings:
//
//	""                       [index of the entry that made it, history that may send]
//	"n" service              [pending calls, held calls, bytes of both]
//	"u" service 00 user      the same for the calls that are charged to a user; see shares.go
//	"f" service              the same for the requests that are held as forbidden
//	"w" service              the same for the calls that wait for room, with the bytes of answers
//	"p" service 00 number    a pending call; see OutsideCall.encode
//	"h" service 00 number    a held call
//	"d" deadline id          the id of a call that has a deadline, of 8 bytes, and no answer
//
// A number has 12 bytes: the index of the entry that queued the call, and a count within it.
const OutboxName = "@calls"

// The limits of calls to outside services.
const (
	MaxServices    = 64       // of a script
	MaxOutsideCall = 64 << 10 // bytes of body and arguments
	MaxAnswer      = 64 << 10 // bytes of the body of an answer that a script gets
	MaxOutbox      = 100_000  // calls to one service
	MaxOutboxBytes = 64 << 20 // of those
	OutboxReserve  = 4        // timers, answers and migrations may use so many times as much
)

// OutboxFull is the code of a command that would exceed MaxOutbox or MaxOutboxBytes.
const OutboxFull = "outbox_full"

// OutsideCall is a request to an outside service that has not ended.
type OutsideCall struct {
	ID      string // SERVICE:INDEX-NUMBER; a retry by an operator changes it
	Service string
	Body    string // JSON, unless Request is set
	Command string // the internal command that gets the answer; empty: none

	Group  core.GroupID  // the group that made it; zero: core.DefaultGroup
	Made   core.Position // the entry that made it
	Number uint32        // among the ids of that entry
	Time   int64         // the time of that entry, in Unix milliseconds
	Queued int64         // Time, or the time of the last retry by an operator

	Deadline  int64 // no attempt begins from this time of the log on, in Unix milliseconds; zero: none
	IsTimeout bool  // the answer of a held call is the timeout

	Held   string  // why it is held; empty: it is pending
	Status int     // the status of a held call's answer; zero: none
	Answer *string // the body of that answer; nil: none

	Arguments string // passed to Command after the answer: an array of package value
	User      string // the user to whose share it is charged; empty: none

	Request       OutsideRequest // zero: service:call has made the call
	AnswerHeaders HeaderLines    // those of Answer, for a request
}

// IsForbidden reports whether the call is held because a node was not allowed to send it.
func (c *OutsideCall) IsForbidden() bool {
	return c.Status == 0 && reserved.IsHeldAsForbidden(c.Held)
}

// Key returns the idempotency key of the call. It depends only on the stored call, so it stays the
// same when a restore or a recovery moves the state to another group. Indexes and terms repeat
// after a restore of core.DefaultGroup, so it hashes the time and the whole request too.
func (c *OutsideCall) Key() string {
	var b []byte
	group := cmp.Or(c.Group, core.DefaultGroup)
	for _, n := range []uint64{uint64(group), uint64(c.Made.Index), uint64(c.Made.Term),
		uint64(c.Time), uint64(c.Number)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	if r := c.Request; !r.IsZero() {
		for _, part := range []string{r.Method, r.Path, r.Query, string(r.Headers)} {
			b = value.AppendString(b, part)
		}
	}
	sum := sha256.Sum256(append(b, c.Body...))
	return hex.EncodeToString(sum[:16])
}

// encode returns the row of the call: an array of 11 fields, then Group and User up to the last
// that is set. A request has both, and then an array of its four parts, AnswerHeaders and Queued.
// Its first Queued is zero, so release 0.3, which reads 13 fields, would hold it for its age.
// A call with a deadline has all these fields, and then an array of Deadline and IsTimeout.
// Releases up to 0.5 read a row of up to 15 fields.
func (c *OutsideCall) encode() []byte {
	fields := 11 + int(min(c.Group, 1))
	if c.User != "" {
		fields = 13
	}
	queued := c.Queued
	if !c.Request.IsZero() {
		fields, queued = 14, 0
	}
	if c.Deadline != 0 {
		fields = 15
	}
	b := value.AppendArray(nil, fields)
	for _, n := range []float64{float64(c.Made.Index), float64(c.Made.Term), float64(c.Number),
		float64(c.Time), float64(queued), float64(c.Status)} {
		b = value.AppendNumber(b, n)
	}
	for _, s := range []string{c.Body, c.Command, c.Arguments, c.Held} {
		b = value.AppendString(b, s)
	}
	if c.Answer == nil {
		b = value.AppendNil(b)
	} else {
		b = value.AppendString(b, *c.Answer)
	}
	if fields > 11 {
		b = value.AppendNumber(b, float64(c.Group)) // exact up to directory.MaxGroupID
	}
	if fields > 12 {
		b = value.AppendString(b, c.User)
	}
	if r := c.Request; fields > 13 {
		b = value.AppendArray(b, 6)
		for _, s := range []string{r.Method, r.Path, r.Query, string(r.Headers),
			string(c.AnswerHeaders)} {
			b = value.AppendString(b, s)
		}
		b = value.AppendNumber(b, float64(c.Queued))
	}
	if fields > 14 {
		b = value.AppendNumber(value.AppendArray(b, 2), float64(c.Deadline))
		b = value.AppendBool(b, c.IsTimeout)
	}
	return b
}

// DecodeOutsideCall decodes a row of the outbox. The result shares no memory with it.
func DecodeOutsideCall(p state.Pair) (c OutsideCall) {
	r := value.NewReader([]byte(p.Val))
	fields, _ := r.Array()
	next := func() value.Token {
		t, _ := r.Next() // what is stored has been checked
		return t
	}
	c.Made.Index, c.Made.Term = core.Index(next().Number), core.Term(next().Number)
	c.Number, c.Time = uint32(next().Number), int64(next().Number)
	c.Queued, c.Status = int64(next().Number), int(next().Number)
	c.Body, c.Command = Text(next().Bytes), Text(next().Bytes)
	c.Arguments, c.Held = Text(next().Bytes), Text(next().Bytes)
	if t := next(); t.Kind == value.String {
		c.Answer = new(Text(t.Bytes))
	}
	if fields > 11 {
		c.Group = core.GroupID(next().Number)
	}
	if fields > 12 {
		c.User = Text(next().Bytes)
	}
	if r := &c.Request; fields > 13 {
		next() // the head of the array
		r.Method, r.Path, r.Query = Text(next().Bytes), Text(next().Bytes), Text(next().Bytes)
		r.Headers, c.AnswerHeaders = HeaderLines(next().Bytes), HeaderLines(next().Bytes)
		c.Queued = int64(next().Number)
	}
	if fields > 14 {
		next() // the head of the array
		c.Deadline, c.IsTimeout = int64(next().Number), next().Bool
	}
	service, number, _ := strings.Cut(p.Key[min(2, len(p.Key)):], "\x00")
	c.Service = strings.Clone(service)
	if len(number) == state.RowIDSize {
		c.ID = CallID(service, Raw(number))
	}
	return c
}

// CallID returns the id of the call with a number.
func CallID(service string, number []byte) string {
	return fmt.Sprintf("%s:%d-%d", service, binary.BigEndian.Uint64(number),
		binary.BigEndian.Uint32(number[8:]))
}

// The kinds of rows of the outbox.
const (
	PendingCalls    = "p"
	HeldCalls       = "h"
	callCounts      = "n"
	userCounts      = "u"
	forbiddenCounts = "f"
	waitingCounts   = "w"
	deadlines       = "d"
)

// CallsKey returns the prefix of the keys of pending or held calls, of all services if service is
// empty.
func CallsKey(kind, service string) string {
	if service != "" {
		service += "\x00"
	}
	return string(state.StringKey(nil, kind+service))
}

// CallKey returns the key of a call, or false if id is not valid.
func CallKey(kind, id string) (key []byte, ok bool) {
	service, rest, _ := strings.Cut(id, ":")
	var index uint64
	var count uint32
	_, _ = fmt.Sscanf(rest, "%d-%d", &index, &count) // the comparison finds errors
	number := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, index), count)
	return append([]byte(CallsKey(kind, service)), number...), IsName(service) &&
		CallID(service, number) == id
}

// ServiceLoad counts the calls to a service.
type ServiceLoad struct {
	Service              string
	Pending, Held, Bytes int
	Forbidden            int // among Held; set only by Outbox.Loads
	WaitingBytes         int // of the answers that wait for room; likewise
}

// Outbox is the collection OutboxName of a state.
type Outbox struct {
	View  *state.View
	Space *state.Space // nil: read-only
	At    int
}

// numbers decodes an array of numbers and, last, an optional string.
func numbers(val string) (n [3]int, text string) {
	r := value.NewReader(Raw(val))
	count, _ := r.Array()
	for i := range min(count, len(n)) {
		t, _ := r.Next() // what is stored has been checked
		n[i], text = int(t.Number), string(t.Bytes)
	}
	return n, text
}

// Origin returns the index of the entry that made the outbox, and the history that may send its
// calls, which is zero at first.
func (o Outbox) Origin() (made core.Index, history core.HistoryID, ok bool) {
	val, ok := o.View.Get(o.At, state.StringKey(nil, ""))
	n, text := numbers(val)
	_ = history.UnmarshalText([]byte(text)) // SetOrigin has written it
	return core.Index(n[0]), history, ok
}

// SetOrigin sets the results of Origin.
func (o Outbox) SetOrigin(made core.Index, history core.HistoryID) {
	val := value.AppendNumber(value.AppendArray(nil, 2), float64(made))
	o.Space.Set(o.At, state.StringKey(nil, ""), value.AppendString(val, history.String()))
}

// Load returns the load of a service.
func (o Outbox) Load(service string) ServiceLoad { return o.loadIn(callCounts+service, service) }

// LoadOf returns the part of the load of a service that is charged to a user.
func (o Outbox) LoadOf(service, user string) ServiceLoad {
	return o.loadIn(userCounts+service+"\x00"+user, service)
}

func (o Outbox) loadIn(row, service string) ServiceLoad {
	val, _ := o.View.Get(o.At, state.StringKey(nil, row))
	n, _ := numbers(val)
	return ServiceLoad{Service: service, Pending: n[0], Held: n[1], Bytes: n[2]}
}

// Loads returns the loads of the services that have calls, by name.
func (o Outbox) Loads() (all []ServiceLoad) {
	lo := CallsKey(callCounts, "")
	for _, p := range o.View.Page(nil, o.At, lo, lo+state.BehindRank, state.MaxCollections) {
		load := o.Load(strings.Clone(p.Key[len(lo):]))
		if load.Held > 0 {
			load.Forbidden = o.loadIn(forbiddenCounts+load.Service, "").Held
			load.WaitingBytes = o.loadIn(waitingCounts+load.Service, "").Bytes
		}
		all = append(all, load)
	}
	return all
}

// Find returns a pending or a held call.
func (o Outbox) Find(kind, id string) (c OutsideCall, ok bool) {
	key, ok := CallKey(kind, id)
	if !ok {
		return c, false
	}
	val, ok := o.View.Get(o.At, key)
	if !ok {
		return c, false
	}
	return DecodeOutsideCall(state.Pair{Key: Text(key), Val: val}), true
}

// FirstDeadline returns the earliest deadline of the calls without an answer, and the id of that
// call.
func (o Outbox) FirstDeadline() (ms int64, id string, ok bool) {
	lo := CallsKey(deadlines, "")
	for _, p := range o.View.Page(nil, o.At, lo, lo+state.BehindRank, 1) {
		r := value.NewReader(Raw(p.Val))
		t, _ := r.Next() // writeDeadline has written it
		return int64(binary.BigEndian.Uint64(Raw(p.Key[len(lo):]))), string(t.Bytes), true
	}
	return 0, "", false
}

// Add stores a call whose id is not in use.
func (o Outbox) Add(c *OutsideCall) { o.write(c, 1) }

// Remove deletes a call that Find has returned.
func (o Outbox) Remove(c *OutsideCall) { o.write(c, -1) }

func (o Outbox) write(c *OutsideCall, sign int) {
	kind, val := PendingCalls, c.encode()
	change := ServiceLoad{Bytes: sign * len(val)}
	if c.Held == "" {
		change.Pending = sign
	} else {
		change.Held, kind = sign, HeldCalls
	}
	if sign < 0 {
		val = nil
	}
	key, _ := CallKey(kind, c.ID)
	o.Space.Set(o.At, key, val)
	o.count(callCounts+c.Service, change)
	if c.Deadline != 0 && c.Status == 0 {
		o.writeDeadline(c, sign)
	}
	if c.User != "" {
		o.countFor(c.Service, c.User, change)
	}
	if c.IsForbidden() {
		o.count(forbiddenCounts+c.Service, change)
	}
	if reserved.IsHeldForRoom(c.Held) {
		bytes := len(c.Held) + len(c.AnswerHeaders)
		if c.Answer != nil {
			bytes += len(*c.Answer)
		}
		o.count(waitingCounts+c.Service, ServiceLoad{Held: sign, Bytes: sign * bytes})
	}
}

// writeDeadline adds or removes the row of the deadline of a call.
func (o Outbox) writeDeadline(c *OutsideCall, sign int) {
	key := binary.BigEndian.AppendUint64([]byte(CallsKey(deadlines, "")), uint64(c.Deadline))
	var val []byte
	if sign > 0 {
		val = value.AppendString(nil, c.ID)
	}
	o.Space.Set(o.At, append(key, c.ID...), val)
}

// count adds to a row of counts.
func (o Outbox) count(row string, change ServiceLoad) {
	load := o.loadIn(row, "")
	load.Pending, load.Held = load.Pending+change.Pending, load.Held+change.Held
	load.Bytes += change.Bytes
	var counts []byte
	if load.Pending+load.Held > 0 {
		counts = value.AppendArray(nil, 3)
		for _, n := range []int{load.Pending, load.Held, load.Bytes} {
			counts = value.AppendNumber(counts, float64(n))
		}
	}
	o.Space.Set(o.At, state.StringKey(nil, row), counts)
}
