package scripting

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A script stores its calls to outside services in the outbox; see script.OutboxName. The machine
// never sends them, so replays and plans cannot. A caller on the leader reads them by callsQuery,
// sends them, and proposes answerCommand.
const (
	answerCommand = "@answer" // id, status, body or nil, [headers]. Only from the leader's caller
	callsCommand  = "@calls"  // what to do, and its arguments; see the functions that encode it
	callsQuery    = "@calls"  // kind, service, id to begin after, limit, further ids
)

// The codes of failures that concern calls to outside services.
const (
	OutboxFull = script.OutboxFull // a service has too many calls that have not ended
	NoCall     = "no_call"         // there is no such call, or not in the right state
)

// MaxAnswer is the size in bytes of the longest body of an answer that a script gets.
const MaxAnswer = script.MaxAnswer

const (
	maxCallID     = state.MaxName + 32
	maxCallsBytes = 512 << 10 // of a page; the last call may exceed it
)

// OutsideCall is a request to an outside service that has not ended.
type OutsideCall = script.OutsideCall

// ServiceLoad counts the calls to a service.
type ServiceLoad = script.ServiceLoad

// Outbox summarizes the calls to outside services.
type Outbox struct {
	Services []string       // the services that the running script declares
	Loads    []ServiceLoad  // one per service that has calls, by name
	Made     core.Index     // the entry that first installed a script with a service
	History  core.HistoryID // calls are sent only in this history; zero: none yet

	// HasMigrated reports that calls of the entry Made, and so of migrate, are pending. It is set only
	// while History is zero.
	HasMigrated bool
}

// Outbox returns the outbox as of the last batch, or false if no script has had a service. The
// result must not be modified. It may be called from any goroutine.
func (m *Machine) Outbox() (Outbox, bool) {
	if o := m.outside.Outbox(); o != nil {
		return *o, true
	}
	return Outbox{}, false
}

// ServicesAfter returns the services of the script that a push, a rollback or their plan would
// install, or that EncodeHistory brings. It returns nil for other commands, and for those that will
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
	name, a, ok := reserved(command)
	if !ok || name != pushCommand && name != rollbackCommand {
		return nil
	}
	if linkCommand(running, command, a) != nil {
		return nil
	}
	src, language := Source{}, uint32(NewestLanguage)
	if name == pushCommand {
		if src, language = readTarget(a); !bytes.Contains(src.Text, []byte("service")) {
			return nil
		}
	}
	if from := a.hash(); !a.IsValid() || from != running.Hash && from != [sha256.Size]byte{} {
		return nil
	}
	mayBeUnused := func() bool { return true } // only the goroutine that applies can tell
	next, _, failure := loadTarget(running, src, language, a.Links(), mayBeUnused)
	if failure != nil {
		return nil
	}
	return next
}

// UseGroup names the group whose log the machine applies; the default is core.DefaultGroup. Each
// new call stores it, so that no two machines share an idempotency key. It is part of the digest:
// every replica and every replay must name it. UseGroup is called before the machine is used.
func (m *Machine) UseGroup(g core.GroupID) {
	m.group = g
	if g == core.DefaultGroup {
		m.group = 0
	}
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
	dst := value.AppendString(value.AppendArray(nil, 4), answerCommand)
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
	name, _, ok := reserved(command)
	return ok && name == answerCommand
}

func encodeCalls(n int, verb string) []byte {
	return value.AppendString(value.AppendString(value.AppendArray(nil, 2+n), callsCommand), verb)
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
	for _, s := range []string{callsQuery, kind, q.Service, q.After} {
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
		return nil, false, fmt.Errorf("scripting: %w: not a page of calls", value.ErrInvalid)
	}
	return calls, last.Bool, nil
}

// listCalls answers callsQuery with an array: whether there are more, and the key and the row of
// each call.
func (v *view) listCalls(a *arguments) core.Result {
	kind, service, after := a.text(1), a.text(state.MaxName), a.text(maxCallID)
	limit, at := min(int(a.whole()), maxListed), slices.Index(v.v.Names(), script.OutboxName)
	var rows []state.Pair
	for a.Left() > 0 {
		if key, ok := script.CallKey(kind, a.text(maxCallID)); ok && at >= 0 {
			if val, ok := v.v.Get(at, key); ok {
				rows = append(rows, state.Pair{Key: string(key), Val: val})
			}
		}
	}
	from, isID := script.CallKey(kind, after)
	isKind := kind == script.PendingCalls || kind == script.HeldCalls
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !isKind, after != "" && !isID:
		return script.Failed(BadArguments, callsQuery+": not a kind of calls, or not an id")
	}
	if service != "" && len(rows) == 0 && !v.knowsService(service, at) {
		return script.Failed(NoCall, fmt.Sprintf("the script has no service %q, and no call names it",
			service))
	}
	prefix := script.CallsKey(kind, service)
	lo, most := prefix, len(rows)+limit
	if after != "" {
		lo = max(lo, string(from)+"\x00")
	}
	if at >= 0 {
		rows = v.v.Page(rows, at, lo, prefix+state.BehindRank, limit+1)
	}
	var page []byte
	n := 0
	for ; n < min(most, len(rows)) && len(page) < maxCallsBytes; n++ {
		page = value.AppendString(value.AppendString(page, rows[n].Key), rows[n].Val)
	}
	head := value.AppendBool(value.AppendArray(nil, 1+2*n), n < len(rows))
	return core.Result{Value: append(head, page...)}
}

// knowsService reports whether the script declares a service, or the outbox has calls to it. at is
// the number of the outbox, or -1.
func (v *view) knowsService(name string, at int) bool {
	if at < 0 {
		return false
	}
	return script.Outbox{View: v.v, At: at}.Load(name).Bytes > 0 ||
		slices.Contains(v.installed.Services, name)
}

// outside ends the calls to outside services, and publishes their summary.
type outside struct {
	*active
	execute executor // runs an answer's command

	outboxAt  int // the number of script.OutboxName, or -1
	outbox    atomic.Pointer[Outbox]
	outboxSum uint64          // the digest of that collection when outbox was made
	onOutbox  func()          // may be nil
	onDrop    func(id string) // may be nil

	deadline  atomic.Int64                      // that of firstDeadline when outbox was made
	onTimeout func(*OutsideCall, *core.Failure) // may be nil
}

// newOutside returns the Outside of a state. execute runs the command that gets an answer.
func newOutside(a *active, execute executor) (o outside) {
	o.active, o.execute = a, execute
	o.deadline.Store(effects.Never)
	return
}

// OnOutbox has f called after each batch that may have changed the outbox.
func (o *outside) OnOutbox(f func()) { o.onOutbox = f }

// OnDrop has f called for each call that an operator drops.
func (o *outside) OnDrop(f func(id string)) { o.onDrop = f }

// Outbox returns the summary as of the last batch, or nil. It may be called from any goroutine.
func (o *outside) Outbox() *Outbox { return o.outbox.Load() }

// HasOutbox reports whether a script of the machine has had a service.
func (o *outside) HasOutbox() bool { return o.outboxAt >= 0 }

// box returns the outbox, which must exist.
func (o *outside) box() script.Outbox {
	return script.Outbox{View: o.live, Space: o.space, At: o.outboxAt}
}

// findOutbox finds the outbox after the collections were arranged.
func (o *outside) findOutbox() { o.outboxAt = slices.Index(o.space.Names(), script.OutboxName) }

// beginOutbox records the entry that first installs a script with a service.
func beginOutbox(s *script.Script, space *state.Space, index core.Index) {
	if len(s.Services) == 0 {
		return
	}
	box := script.Outbox{View: space.Live(), Space: space, At: len(s.Collections) + len(s.Companions)}
	if _, _, ok := box.Origin(); !ok {
		box.SetOrigin(index, 0)
	}
}

// publishOutbox updates the result of Outbox, if the calls or the services have changed.
func (o *outside) publishOutbox() {
	if o.outboxAt < 0 {
		if o.outbox.Load() != nil {
			o.outbox.Store(nil)
			o.deadline.Store(effects.Never)
		}
		return
	}
	was, sum := o.outbox.Load(), o.live.DigestOf(state.Reads(1)<<(o.outboxAt%64))
	if was != nil && sum == o.outboxSum && slices.Equal(was.Services, o.writer.Services) {
		return
	}
	now := Outbox{Services: o.writer.Services, Loads: o.box().Loads()}
	now.Made, now.History, _ = o.box().Origin()
	now.HasMigrated = now.History == 0 && slices.ContainsFunc(now.Loads, func(l ServiceLoad) bool {
		prefix := script.CallsKey(script.PendingCalls, l.Service)
		first := o.live.Page(nil, o.outboxAt, prefix, prefix+state.BehindRank, 1)
		return len(first) > 0 && script.DecodeOutsideCall(first[0]).Made.Index == now.Made
	})
	deadline, _ := o.firstDeadline()
	o.deadline.Store(deadline)
	o.outboxSum = sum
	o.outbox.Store(&now)
	if o.onOutbox != nil && (was == nil || len(now.Loads)+len(was.Loads) > 0) {
		o.onOutbox()
	}
}
