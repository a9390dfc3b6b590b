package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

func payer(version int, settled string) Source {
	return Source{Name: "payer.lua", Text: fmt.Appendf(nil, `local paid = state.map("paid")
local bank = service("bank")
local function flood(n) for _ = 1, n do bank:call(("x"):rep(60000)) end end
return { name = "payer", version = %d, limits = { bytes = 512 * 1024 * 1024, steps = 50000000 },
  commands = {
    pay = function(id) return bank:call({ id = id, o = json.object() }, "settled", id, nil, 3) end,
    tell = function(body) return bank:call(body) end,
    regret = function() pcall(function() bank:call(1) error() end) bank:call(2) fail("no") end,
    forge = function() bank:call(1, "pay") end,
    flood = flood, later = function(n) timer.at(0, "flood", n) end,
  },
  queries = { get = function(id) return paid:get(id) end, ask = function() bank:call(1) end },
  internal = { settled = function(answer, id, _, n) %s end },
  allow = function(_, name) return name ~= "settled" end }`, version, settled)}
}

const settle = `paid:add("n", 1) paid:set(id, { answer, n, ctx.user() })`

func TestAnswerIsAppliedOnce(t *testing.T) {
	l := installedIn(t, payer(1, settle), NewestLanguage)
	l.want(encode(t, "pay", 7), `"bank:2-1"`)
	l.want(encode(t, "pay", 7), `"bank:3-1"`)
	l.wantNoTrace(encode(t, "regret"), "no")
	l.wantNoTrace(encode(t, "forge"), "error: payer.lua:9: call: internal has no function 'pay'")
	l.wantAnswer("call may be used in commands only", "ask")
	calls := l.calls(false)
	l.restart()
	l.wantLoad(2, 0)
	if c := l.calls(false)[0]; c != calls[0] || c.Body != `{"id":7,"o":{}}` ||
		c.Key() == calls[1].Key() {
		t.Errorf("got %+v, want %+v with a key of its own", c, calls[0])
	}
	l.want(EncodeAnswer("bank:2-1", 402, []byte("no")), "true")
	l.wantNoTrace(EncodeAnswer("bank:2-1", 200, nil), "false")
	l.wantAnswer(`[{"body":"no","status":402},3]`, "get", 7)
	var output longAnswers
	l.UsePrinter(&output)
	l.want(EncodeAnswer("bank:3-1", 200, make([]byte, MaxAnswer+1)), "true")
	if len(output) != 1 || !strings.Contains(output[0], "bank:3-1 has more than 65536 bytes") {
		t.Errorf("got the output %q", output)
	}
	l.wantAnswer(`[{"status":200},3]`, "get", 7)
	l.wantAnswer("2", "get", "n")
	l.wantLoad(0, 0)
}

type longAnswers []string

func (*longAnswers) Accepts(bool) bool { return true }
func (l *longAnswers) Print(o Output)  { *l = append(*l, o.Text) }

func TestHeldCallsWaitForAnOperator(t *testing.T) {
	l := installedIn(t, payer(1, `paid:set(id, 1) error("bug")`), NewestLanguage)
	for _, name := range []string{"pay", "pay", "tell", "pay"} {
		l.call(name, 7)
	}
	key := l.calls(false)[2].Key()
	l.wantNoTrace(EncodeAnswerHeld("bank:2-1", 200, nil), "no_call: the call bank:2-1 is not held")
	l.want(EncodeAnswer("bank:2-1", 200, []byte("ok")), "true")
	l.want(EncodeHoldCall("bank:3-1"), "null")
	l.want(EncodeAnswer("bank:4-1", 404, nil), "true")
	l.want(EncodeDropCall("bank:5-1"), "null")
	l.wantNoTrace(EncodeDropCall("bank:5-1"), NoCall)
	l.wantNoTrace(EncodeAnswer("bank:2-1", 200, nil), "false")
	l.wantAnswer("null", "get", 7)
	l.restart()
	l.wantLoad(0, 3)
	l.wantNoTrace(EncodeAnswerHeld("bank:2-1", 201, nil), "error: payer.lua:13: bug")
	l.wantNoTrace(EncodeRetryCall("bank:2-1"), "error: payer.lua:13: bug")

	l.do(pushOver(t, l.Machine, payer(2, settle)))
	l.want(EncodeRetryCall("bank:2-1"), "null")
	l.wantAnswer(`"body":"ok"`, "get", 7)
	l.want(EncodeAnswerHeld("bank:3-1", 201, nil), "null")
	l.wantAnswer(`"status":201`, "get", 7)
	l.want(EncodeRetryCall("bank:4-1"), `"bank:`)
	l.wantLoad(1, 0)
	if l.calls(false)[0].Key() != key {
		t.Error("the retry has changed the key")
	}
}

func TestCallsOutliveARollbackToVersion6(t *testing.T) {
	plain := Source{Name: "payer.lua", Text: []byte(
		`return { name = "payer", version = 1, commands = { settled = function() end } }`)}
	l := installedIn(t, plain, Language)
	l.wantNoTrace(EncodeAnswer("bank:3-1", 200, nil), UnknownCommand)
	l.wantNoTrace(EncodeResumeCalls(1), UnknownCommand)
	l.wantNoTrace(planOf(t, payer(2, settle)), `{"after":{"paid":0}`)
	data, err := EncodePushIn(payer(2, settle), scriptOf(l).Hash, NewestLanguage)
	l.do(must(t, data, err))
	l.call("pay", 7)
	l.call("tell", 8)
	l.do(rollbackOf(t, l.Machine))
	l.restart()
	for _, c := range l.calls(false) {
		l.want(EncodeAnswer(c.ID, 200, nil), "true")
	}
	l.wantLoad(0, 1)
	if o, _ := l.Outbox(); o.Made != 5 || !strings.Contains(l.calls(true)[0].Held, "settled") {
		t.Errorf("got %+v and %+v", o, l.calls(true))
	}
	l.wantNoTrace(EncodeRetryCall(l.calls(true)[0].ID), "refused: internal has no function")
}

func TestOutboxHasALimitAndAReserve(t *testing.T) {
	l := installedIn(t, payer(1, settle), NewestLanguage)
	const most = script.MaxOutboxBytes / 60_100
	for range 4 {
		l.want(encode(t, "flood", most/4), "null")
	}
	l.want(encode(t, "flood", 8), OutboxFull)
	l.call("later", 8)
	l.finish()
	if o, _ := l.Outbox(); o.Loads[0].Pending != most/4*4+8 {
		t.Errorf("got %+v, want the calls of the timer too", o.Loads)
	}
	l.want(encode(t, "tell", strings.Repeat("x", 64<<10)), "error: payer.lua:7: call: body and")
}

func TestUnknownServiceIsNotAnEmptyList(t *testing.T) {
	l := installedIn(t, payer(1, settle), NewestLanguage)
	want := func(service string, isKnown bool) {
		t.Helper()
		f := l.Query(EncodeCallsQuery(CallsQuery{Service: service, IsHeld: true})).Failure
		if isKnown != (f == nil) || f != nil && f.Code != NoCall {
			t.Errorf("%s: got %v", service, f)
		}
	}
	want("bank", true)
	want("bnak", false)
	l.call("tell", 1)
	other := payer(2, settle)
	other.Text = []byte(strings.Replace(string(other.Text), `"bank"`, `"mail"`, 1))
	l.do(pushOver(t, l.Machine, other))
	want("mail", true)
	want("bank", true) // it has a call
	l.do(EncodeAnswer("bank:2-1", 200, nil))
	want("bank", false)
}

func TestOutboxIsPublishedOnlyWhenItChanges(t *testing.T) {
	l, told := installedIn(t, payer(1, settle), NewestLanguage), 0
	l.call("pay", 7)
	l.OnOutbox(func() { told++ })
	l.call("regret")
	if told != 0 {
		t.Errorf("got %d notifications without a change", told)
	}
	l.call("pay", 8)
	if told != 1 {
		t.Errorf("got %d notifications of a new call", told)
	}
	l.wantLoad(2, 0)
}
