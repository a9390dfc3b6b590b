package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

func hurried(version int, ended string) Source {
	return Source{Name: "hurried.lua", Text: fmt.Appendf(nil, `local ends = state.map("ends")
local bank = service("bank")
return { name = "hurried", version = %d,
  commands = {
    call = function(id, ms) return bank:call(id, { command = "ended", within = ms }, id) end,
    request = function(id, ms) return bank:request({ json = id, within = ms }, "ended", id) end,
    tell = function(ms) return bank:call(1, { within = ms }) end,
    many = function(n) for _ = 1, n do bank:call(1, { command = "ended", within = 5 }, "x") end end,
    misspell = function() bank:call(1, { witin = 1 }) end,
  },
  queries = { get = function(id) return json.encode(ends:get(id) or "none") end,
    count = function() return "ends: " .. (ends:get("n") or 0) .. "." end },
  internal = { ended = function(answer, id) %s end } }`, version, ended)}
}

const recordsEnd = `ends:add("n", 1) ends:set(id, answer)`

// pay makes a call with a deadline, and returns its id.
func (l *living) pay(command, id string, within int) string {
	return strings.Trim(l.call(command, id, within), `"`)
}

func (l *living) wantNoTimer() {
	l.t.Helper()
	if due, ok := l.NextTimer(); ok {
		l.t.Errorf("something is due in %d ms", due-l.now())
	}
}

func TestCallTimesOutOnceAtItsDeadline(t *testing.T) {
	for _, command := range []string{"call", "request"} {
		l := installedIn(t, hurried(1, recordsEnd), NewestLanguage)
		id := l.pay(command, "a", 100)
		l.index += 98
		l.want(Fire(), "0")
		l.restart()
		if passed := l.fireNext(); passed != 1 {
			t.Errorf("%s: the timeout is due after %d ms, want 100", command, 99+passed)
		}
		l.wantAnswer(`\"status\":408,\"timeout\":true`, "get", "a")
		l.want(EncodeAnswer(id, 200, nil), "false")
		l.want(Fire(), "0")
		l.wantAnswer("ends: 1.", "count")
		l.wantLoad(0, 0)
		l.wantNoTimer()
	}
}

func TestAnswerBeforeTheTimeoutEndsTheDeadline(t *testing.T) {
	l := installedIn(t, hurried(1, recordsEnd), NewestLanguage)
	answered, dropped := l.pay("call", "a", 100), l.pay("call", "b", 100)
	l.index += 200 // the deadlines have passed, but nothing has fired
	l.want(EncodeAnswer(answered, 200, nil), "true")
	l.do(EncodeDropCall(dropped))
	l.wantNoTimer()
	l.want(Fire(), "0")
	l.wantAnswer(`\"status\":200}`, "get", "a")
	l.wantAnswer("ends: 1.", "count")
}

func TestHeldCallKeepsItsDeadline(t *testing.T) {
	l := installedIn(t, hurried(1, recordsEnd), NewestLanguage)
	forbidden, aged := l.pay("request", "a", 100), l.pay("call", "b", 100)
	l.do(EncodeForbidCall(forbidden, "no"))
	l.do(EncodeHoldCall(aged))
	deadline := l.calls(true)[1].Deadline
	l.want(EncodeRetryCall(aged), `"bank:`)
	if got := l.calls(false)[0].Deadline; got != deadline {
		t.Errorf("after a retry the deadline is %d, want %d", got, deadline)
	}
	l.index += 100
	l.wantNoTrace(EncodeRetryCall(forbidden), "refused: the deadline")
	l.want(Fire(), "2")
	l.wantAnswer("ends: 2.", "count")
	l.wantLoad(0, 0)
}

func TestFailedCommandIsHeldWithWhatEndedItsCall(t *testing.T) {
	l := installedIn(t, hurried(1, `error("bug")`), NewestLanguage)
	var failures []string
	l.OnTimeout(func(c *OutsideCall, f *core.Failure) { failures = append(failures, c.ID+f.Code) })
	answered, late, given := l.pay("call", "a", 50), l.pay("call", "b", 50), l.pay("call", "c", 50)
	l.do(EncodeAnswer(answered, 200, nil))
	l.index += 100
	l.want(Fire(), "2")
	if want := fmt.Sprint([]string{late + Error, given + Error}); fmt.Sprint(failures) != want {
		t.Errorf("got the timeouts %v, want %s", failures, want)
	}
	l.wantNoTimer()
	l.want(EncodeAnswer(late, 200, nil), "false")
	l.restart()
	l.do(l.pushNewest(hurried(2, recordsEnd)))
	l.do(EncodeRetryCall(answered))
	l.do(EncodeRetryCall(late))
	l.do(EncodeAnswerHeld(given, 201, nil))
	l.wantAnswer(`\"status\":200}`, "get", "a")
	l.wantAnswer(`\"timeout\":true`, "get", "b")
	l.wantAnswer(`\"status\":201}`, "get", "c")
	l.wantLoad(0, 0)
}

func TestTimeoutWithoutACommandHoldsTheCall(t *testing.T) {
	l := installedIn(t, hurried(1, recordsEnd), NewestLanguage)
	id := strings.Trim(l.call("tell", 10), `"`)
	l.fireNext()
	l.wantLoad(0, 1)
	l.wantNoTrace(EncodeRetryCall(id), "refused: the deadline")
	l.wantNoTimer()
}

func TestDeadlineOutlivesARollbackToALanguageWithoutThem(t *testing.T) {
	l := installedIn(t, hurried(1, recordsEnd), 9)
	l.wantNoTrace(encode(t, "request", "a", 1), "error: hurried.lua:6: request has no option 'within'")
	l.wantNoTrace(encode(t, "call", "a", 1), "error: hurried.lua:5: call: internal has no function")
	l.do(l.pushNewest(hurried(2, `error("bug")`)))
	l.pay("call", "a", 100)
	l.do(rollbackOf(t, l.Machine))
	l.restart()
	l.fireNext()
	l.wantAnswer(`\"timeout\":true`, "get", "a")
}

func TestManyTimeoutsTakeSeveralEntries(t *testing.T) {
	l := installedIn(t, hurried(1, recordsEnd), NewestLanguage)
	l.call("many", MaxFired+5)
	l.index += 5
	l.want(Fire(), fmt.Sprint(MaxFired))
	l.want(Fire(), "5")
	l.wantAnswer(fmt.Sprintf("ends: %d.", MaxFired+5), "count")
}

func TestWithinIsChecked(t *testing.T) {
	l := installedIn(t, hurried(1, recordsEnd), NewestLanguage)
	for _, within := range []any{0, -1, "5", true, 1e15} {
		l.wantNoTrace(encode(t, "call", "a", within), "error: hurried.lua:5: call: within must be")
		l.wantNoTrace(encode(t, "request", "a", within), "error: hurried.lua:6: request: within must be")
	}
	l.wantNoTrace(encode(t, "misspell"), "error: hurried.lua:9: call has no option 'witin'")
	l.wantNoTrace(encode(t, "call", "a", "5"), "error: hurried.lua:5: call: within must be a "+
		`positive number of milliseconds, at most 366 days, not the string "5"`)
}

func TestRequestSaysWhereWithinBelongs(t *testing.T) {
	src := Source{Name: "x.lua", Text: []byte(`local bank = service("bank")
return { name = "x", version = 1, internal = { done = function(answer) end },
  commands = { pay = function() bank:request({}, { command = "done", within = 5 }) end } }`)}
	for language, want := range map[uint32]string{
		9:  "internal has no function 'table'",
		10: "the command must be a name, not a table; write request({ within",
	} {
		installedIn(t, src, language).wantNoTrace(encode(t, "pay"), "error: x.lua:3: request: "+want)
	}
}
