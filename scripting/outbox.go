package scripting

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/deferred"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The codes of failures that concern calls to outside services.
const (
	OutboxFull = script.OutboxFull // a service has too many calls that have not ended
	NoCall     = requests.NoCall   // there is no such call, or not in the right state
)

// MaxAnswer is the size in bytes of the longest body of an answer that a script gets.
const MaxAnswer = script.MaxAnswer

// OutsideCall is a request to an outside service that has not ended.
type OutsideCall = script.OutsideCall

// ServiceLoad counts the calls to a service.
type ServiceLoad = script.ServiceLoad

// Outbox summarizes the calls to outside services. Its fields are:
//
//	Services    []string        the services that the running script declares
//	Loads       []ServiceLoad   one per service that has calls, by name
//	Made        core.Index      the entry that first installed a script with a service
//	History     core.HistoryID  calls are sent only in this history; zero: none yet
//	HasMigrated bool            calls of the entry Made, and so of migrate, are pending; it is set
//	                            only while History is zero
type Outbox = deferred.Outbox

// Outbox returns the outbox as of the last batch, or false if no script has had a service. The
// result must not be modified. It may be called from any goroutine.
func (m *Machine) Outbox() (Outbox, bool) {
	if o := m.outside.Outbox(); o != nil {
		return *o, true
	}
	return Outbox{}, false
}

// ServicesAfter returns the services of the script that a push, a rollback or their plan would
// install, or that a rollback brings. It returns nil for other commands, and for those that will
// fail. It loads that script, and may be called from any goroutine.
func (m *Machine) ServicesAfter(command []byte) []string {
	if next := installedAfter(m.installed.Load(), command); next != nil {
		return next.Services
	}
	return nil
}

// installedAfter returns the script for ServicesAfter, or nil. It does not load a pushed script
// whose text lacks the word service.
func installedAfter(running *installed.Script, command []byte) *installed.Script {
	name, a, ok := requests.OpenReserved(command)
	if !ok || name != names.Push && name != names.Rollback {
		return nil
	}
	if linkCommand(running, command, a) != nil {
		return nil
	}
	src, language := Source{}, uint32(NewestLanguage)
	if name == names.Push {
		if src, language = requests.ReadTarget(a); !bytes.Contains(src.Text, []byte("service")) {
			return nil
		}
	}
	from := a.Hash()
	isForRunning := from == running.Hash || from == [sha256.Size]byte{}
	if !a.IsValid() || !isForRunning {
		return nil
	}
	mayBeUnused := func() bool { return true } // only the goroutine that applies can tell
	next, _, failure := takeover.LoadTarget(running, src, language, a.Links(), mayBeUnused)
	if failure != nil {
		return nil
	}
	return next
}

// OnOutbox has f called after each batch that may have changed the outbox, on the goroutine that
// applies. f must not block. OnOutbox is called before the machine is used.
func (m *Machine) OnOutbox(f func()) { m.outside.OnOutbox(f) }

// OnDroppedCall has f called for each call that EncodeDropCall deletes, under the rules of
// OnOutbox.
func (m *Machine) OnDroppedCall(f func(id string)) { m.outside.OnDrop(f) }

// EncodeAnswer makes the command that ends a pending call and runs its command. A body longer than
// MaxAnswer is left out. The result is whether the call was pending.
func EncodeAnswer(id string, status int, body []byte) []byte {
	dst := value.AppendString(value.AppendArray(nil, 4), requests.AnswerCommand)
	return appendAnswer(dst, id, status, body)
}

func appendAnswer(dst []byte, id string, status int, body []byte) []byte {
	dst = value.AppendNumber(value.AppendString(dst, id), float64(status))
	if len(body) > MaxAnswer {
		return value.AppendNil(dst)
	}
	return value.AppendString(dst, body)
}

// IsFinalStatus reports whether a status of HTTP ends a call. Others say that the request may
// succeed later, or once the configuration is corrected. Of the redirects, 303 and 304 say that the
// service has dealt with the request (RFC 9110, section 15.4).
func IsFinalStatus(status int) bool {
	return (status/100 == 2 || status == 303 || status == 304 || status/100 == 4) &&
		!slices.Contains([]int{401, 403, 407, 408, 409, 421, 425, 429}, status)
}

// IsAnswer reports whether a command has the name of those of EncodeAnswer.
func IsAnswer(command []byte) bool {
	name, _, ok := requests.OpenReserved(command)
	return ok && name == requests.AnswerCommand
}

func encodeCalls(n int, verb string) []byte {
	dst := value.AppendString(value.AppendArray(nil, 2+n), requests.CallsCommand)
	return value.AppendString(dst, verb)
}

// EncodeHoldCall makes the command that holds a pending call, with an unknown outcome.
func EncodeHoldCall(id string) []byte { return value.AppendString(encodeCalls(1, "hold"), id) }

// EncodeDropCall makes the command that deletes a call without running its command.
func EncodeDropCall(id string) []byte { return value.AppendString(encodeCalls(1, "drop"), id) }

// EncodeRetryCall makes the command that takes up a held call again. If it has an answer for its
// command, that runs again. Otherwise the call is pending again, under the id that is the result.
func EncodeRetryCall(id string) []byte { return value.AppendString(encodeCalls(1, "retry"), id) }

// EncodeAnswerHeld is EncodeAnswer for a held call. It fails if the command of the call does.
func EncodeAnswerHeld(id string, status int, body []byte) []byte {
	return appendAnswer(encodeCalls(3, "answer"), id, status, body)
}

// EncodeResumeCalls makes the command that lets the cluster send calls in a history.
func EncodeResumeCalls(history core.HistoryID) []byte {
	return value.AppendString(encodeCalls(1, "resume"), history.String())
}

// IsResumeCalls reports whether EncodeResumeCalls has made a command.
func IsResumeCalls(command []byte) bool {
	return bytes.HasPrefix(command, encodeCalls(1, "resume"))
}

// CallsQuery selects calls for EncodeCallsQuery.
type CallsQuery struct {
	IsHeld  bool     // list held calls instead of pending ones
	Service string   // empty: all
	After   string   // list the calls after this id; empty: from the first
	Limit   int      // up to 1000; a page of large calls has fewer, but at least one
	IDs     []string // up to 32 calls that precede the page, if they exist
}

// EncodeCallsQuery makes the query that lists calls, in the order of services and then of their
// arrival. DecodeCalls reads its result.
func EncodeCallsQuery(q CallsQuery) []byte {
	kind := script.PendingCalls
	if q.IsHeld {
		kind = script.HeldCalls
	}
	dst := value.AppendArray(nil, 5+len(q.IDs))
	for _, s := range []string{requests.CallsQuery, kind, q.Service, q.After} {
		dst = value.AppendString(dst, s)
	}
	dst = value.AppendNumber(dst, float64(q.Limit))
	for _, id := range q.IDs {
		dst = value.AppendString(dst, id)
	}
	return dst
}

// DecodeCalls decodes the result of the query of EncodeCallsQuery. more reports whether the page
// has left out calls: those after its last one, or some of CallsQuery.IDs.
func DecodeCalls(result []byte) (calls []OutsideCall, more bool, err error) {
	r := value.NewReader(result)
	head, err := r.Next()
	last, _ := r.Next()
	for n := head.Len - 1; n > 1 && err == nil; n -= 2 {
		var key, val value.Token
		if key, err = r.Next(); err == nil {
			val, err = r.Next()
		}
		calls = append(calls, script.DecodeOutsideCall(state.Pair{
			Key: string(key.Bytes), Val: script.Text(val.Bytes),
		}))
	}
	if err != nil || head.Kind != value.Array || last.Kind != value.Bool {
		return nil, false, fmt.Errorf("scripting: %w: the reply is not a list of outside calls",
			value.ErrInvalid)
	}
	return calls, last.Bool, nil
}

// OnTimeout has f called for each call that reaches its deadline without an answer, under the
// rules of OnOutbox. Unless the failure is nil, the call is now held with it.
func (m *Machine) OnTimeout(f func(*OutsideCall, *core.Failure)) { m.outside.OnTimeout(f) }

// OutsideRequest is the method, path, query and headers of a call that service:request has made.
type OutsideRequest = script.OutsideRequest

// HeaderLines has a line "name: value\n" for each header. The names are in lower case and sorted.
type HeaderLines = script.HeaderLines

// The limits of a request to an outside service.
const (
	MaxSegments      = script.MaxSegments      // of a path
	MaxAnswerHeaders = script.MaxAnswerHeaders // bytes of the HeaderLines of an answer
)

// JoinHeaders returns the lines of headers that CheckHeader accepts.
func JoinHeaders(headers map[string]string) HeaderLines { return script.JoinHeaders(headers) }

// CheckHeader returns an error unless a header has a name in lower case, and a value of one line.
func CheckHeader(name, text string) error { return script.CheckHeader(name, text) }

// CheckSegment returns an error unless the path of a request may have a segment.
func CheckSegment(segment string) error { return script.CheckSegment(segment) }

// IsRequestMethod reports whether a request may have a method.
func IsRequestMethod(method string) bool { return script.IsMethod(method) }

// EncodeAnswerWith is EncodeAnswer with headers. Only the answer to an OutsideRequest may have any:
// nodes without version 8 of the language refuse them.
func EncodeAnswerWith(id string, status int, body []byte, headers HeaderLines) []byte {
	if headers == "" {
		return EncodeAnswer(id, status, body)
	}
	dst := value.AppendString(value.AppendArray(nil, 5), requests.AnswerCommand)
	return value.AppendString(appendAnswer(dst, id, status, body), string(headers))
}

// EncodeForbidCall makes the command that holds a pending OutsideRequest which the node may not
// send. The reason has at most 1 KiB.
func EncodeForbidCall(id, reason string) []byte {
	return value.AppendString(value.AppendString(encodeCalls(2, "forbid"), id), reason)
}
