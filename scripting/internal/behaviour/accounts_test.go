package behaviour

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const mailer = `local mail, echo, text = service("mail"), service("echo"), ("x"):rep(60000)
local function send(n) for _ = 1, n do mail:request({ body = text }) end end
local function post(request)
  assert(ctx.user() == nil and ctx.claims() == nil)
  if request.body == "plan" then timer.at(2 ^ 50, "tick") else send(tonumber(request.body)) end
end
return { name = "mailer", version = 1, limits = { bytes = 512 * 1024 * 1024, steps = 50000000 },
  routes = { ["POST /"] = post },
  commands = { send = send,
    by_timer = function(n) timer.at(0, "later", nil, n) end,
    by_answer = function(n) echo:call(1, "later", n) end,
    start = function() timer.at(0, "tick") end },
  internal = {
    later = function(_, n) assert(ctx.user() == nil) send(n) end,
    tick = function() timer.at(2 ^ 50, "tick") end } }`

// mailing is a machine at a level, whose service mail is down.
type mailing struct {
	*living
	t     *testing.T
	level core.FeatureLevel
	index core.Index
}

func newMailing(t *testing.T, level core.FeatureLevel) *mailing {
	l := installedIn(t, Source{Name: "mailer.lua", Text: []byte(mailer)}, NewestLanguage)
	return &mailing{living: l, t: t, level: level, index: 100}
}

// loadOf counts the calls to a service.
func (m *mailing) loadOf(service string) ServiceLoad {
	rows := spaceOf(m).Live()
	return script.Outbox{View: rows, At: slices.Index(rows.Names(), script.OutboxName)}.Load(service)
}

// apply returns the failure of a command, or an empty string.
func (m *mailing) apply(user, claims string, data []byte) string {
	m.index++
	m.SetLevel(m.level)
	entries := []core.Entry{commandEntry(m.index, data)}
	results, err := m.ApplyWithClaims(nil, entries, []string{user}, []string{claims})
	if err != nil {
		m.t.Fatal(err)
	}
	if f := results[0].Failure; f != nil {
		return f.Error()
	}
	return ""
}

func (m *mailing) post(account string, body any) string {
	match, _, _ := scriptOf(m).Routes.Match("POST", "/")
	return m.apply(access.NodeUser, account, match.Encode(names.RouteRequest{
		Body: fmt.Append(nil, body), Header: func(string) string { return "" },
	}))
}

// fill posts for an account until it is refused a single call, and returns how many it has got.
func (m *mailing) fill(account string) (sum int) {
	for _, n := range []int{16, 1} {
		for m.post(account, n) == "" {
			sum += n
		}
	}
	return sum
}

func visitorAt(format string, args ...any) string {
	return access.VisitorAccount(netip.MustParseAddr(fmt.Sprintf(format, args...)))
}

func TestVisitorsLeaveRoomInTheOutbox(t *testing.T) {
	for _, greedy := range []string{"192.0.2.%d", "2001:db8:1:%x::", "10.%d.0.1"} {
		m := newMailing(t, core.LevelAccounts)
		m.fill(visitorAt(greedy, 0))
		if f := m.post(visitorAt(greedy, 1), 1); f != "" {
			t.Errorf("%s: a neighbour: %s", greedy, f)
		}
		for i := range 100 {
			m.fill(visitorAt(greedy, i))
		}
		f := m.post(access.WebhookAccount("pay"), 20) + m.apply("ann", "", encode(t, "send", 20))
		if !strings.HasPrefix(greedy, "10.") { // which are in as many networks
			f += m.post(visitorAt("198.51.100.1"), 20)
		}
		if f != "" {
			t.Errorf("beside %s: %s", greedy, f)
		}
	}
}

func TestRoutesHaveNoSharesBelowTheLevel(t *testing.T) {
	m := newMailing(t, core.LevelAccounts-1)
	if n := m.fill(visitorAt("192.0.2.1")); n < 1100 {
		t.Errorf("got %d calls, want the whole outbox", n)
	}
	m.apply("bob", "", encode(t, "start"))
	m.post(visitorAt("192.0.2.1"), "plan")
	for timer := range effects.Timers(effectsOf(m).Live(), nil) {
		if timer.User != "" {
			t.Errorf("a timer is charged to %s", timer.User)
		}
	}
}

func TestDeferredCommandsUseTheSharesOfTheirCause(t *testing.T) {
	for _, way := range []string{"by_timer", "by_answer"} {
		m := newMailing(t, core.LevelAccounts)
		later := func(user string, n int) (sent int) {
			before := m.loadOf("mail").Pending
			f := m.apply(user, "", encode(t, way, n))
			id := fmt.Sprintf("echo:%d-1", m.index)
			f += m.apply("", "", Fire()) + m.apply("", "", encode(t, answerCommand, id, 200, ""))
			if f != "" {
				t.Fatal(f)
			}
			return m.loadOf("mail").Pending - before
		}
		sum := 0
		for n := 1; n > 0; sum += n {
			n = later("bob", 128)
		}
		if sum < 3700 || sum > 3920 { // 7/8 of four times the limit
			t.Errorf("%s: bob has got %d calls", way, sum)
		}
		if held := effectsOf(m).HeldCount() + m.loadOf("echo").Held; held != 1 {
			t.Errorf("%s: %d refused commands are held", way, held)
		}
		f := cmp.Or(m.apply("ann", "", encode(t, "send", 20)), m.post(visitorAt("192.0.2.1"), 20))
		if n := later("ann", 200); f != "" || n != 200 {
			t.Errorf("%s: others got %q, and %d deferred calls", way, f, n)
		}
	}
}

func TestTimersKeepTheirAccountAcrossRunsAndRestarts(t *testing.T) {
	m, visitor := newMailing(t, core.LevelAccounts), visitorAt("192.0.2.1")
	f := m.apply("bob", "", encode(t, "start")) + m.post(visitor, "plan")
	m.restart()
	f += m.apply("", "", Fire())
	var got []string
	for timer := range effects.Timers(effectsOf(m).Live(), nil) {
		got = append(got, timer.User)
	}
	if want := fmt.Sprint([]string{visitor, "bob"}); f != "" || fmt.Sprint(got) != want {
		t.Errorf("got %v and the failure %q, want %s", got, f, want)
	}
}

func TestVisitorsLeaveSomeOfTheSizeLimitToWebhooks(t *testing.T) {
	const limit, hook = 64 << 10, `["POST /hook"] = { webhook = "pay", run = put }`
	for _, c := range []struct {
		level      core.FeatureLevel
		more       string
		hasReserve bool
	}{
		{core.LevelAccounts, hook, true}, {core.LevelAccounts - 1, hook, false},
		{core.LevelAccounts, "", false},
	} {
		m := &mailing{t: t, level: c.level, index: 100}
		m.living = installedIn(t, Source{Name: "rows.lua", Text: []byte(`local rows = state.map("rows")
local function put(request) rows:set(request.body, 1) end
return { name = "rows", version = 1, routes = { ["POST /"] = put, ` + c.more + ` } }`)}, 8)
		m.SetMaxSize("rows", limit)
		visitor, f := visitorAt("192.0.2.1"), ""
		for i := 0; f == ""; i++ {
			f = m.post(visitor, i)
		}
		size, _ := m.Size()
		if !strings.Contains(f, Full) || (size <= limit/16*15) != c.hasReserve || size < limit/10*9 {
			t.Errorf("%+v: visitors are refused at %d bytes: %s", c, size, f)
		}
		if !c.hasReserve {
			continue
		}
		match, _, _ := scriptOf(m).Routes.Match("POST", "/hook")
		f = m.apply(access.NodeUser, access.WebhookAccount("pay"), match.Encode(names.RouteRequest{
			Body: []byte("paid"), Delivery: "1", Header: func(string) string { return "" },
		}))
		if f += m.post(visitor, 0); f != "" {
			t.Errorf("a delivery, and then a write that needs no room: %s", f)
		}
	}
}
