package routes

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/webhook"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// stub is a node whose routes all answer 204, and its clock.
type stub struct {
	*Server
	t        *testing.T
	now      core.Instant
	patterns []string
	webhook  string     // of POST /hook
	idHeader string     // of the webhooks
	reply    core.Reply // in place of 204, if it has an error or a failure
	noLeader bool
	headers  map[string][]string // that a route reads besides x-mine, by pattern
	response []string            // the names and values of the headers of each 204
	last     []byte              // the last call

	tables, calls, machines int // how many were asked for
}

func newStub(t *testing.T, c Config) *stub {
	s := &stub{t: t, webhook: "pay", patterns: []string{"GET /a", "POST /a", "POST /hook"}}
	s.Server = must(New(c, Node{
		Host: s, IsScripted: true, Budget: core.NewBudget(0), Clock: s,
		Log: slog.New(slog.DiscardHandler), Webhooks: map[string]*webhook.Webhook{},
	}))
	return s
}

func (s *stub) Now() core.Instant       { return s.now }
func (s *stub) Wall() int64             { return 0 }
func (s *stub) Status() core.NodeStatus { return core.NodeStatus{} }

func (s *stub) OnMachine(context.Context, string) (core.MachineService, error) {
	s.machines++
	return nil, core.ErrNoMachine
}

func (s *stub) Submit(requests []core.Request) {
	r, reply := requests[0], s.reply
	switch {
	case s.noLeader:
		reply.Err = &core.NotLeaderError{}
	case reserved.IsRoute(r.Data):
		s.calls++
		s.last = r.Data
		head := value.AppendArray(value.AppendNumber(value.AppendArray(nil, 3), 204), len(s.response))
		for _, text := range s.response {
			head = value.AppendString(head, text)
		}
		if reply.Result.Value == nil {
			reply.Result.Value = value.AppendString(head, "")
		}
	default:
		s.tables++
		var specs []*reserved.RouteSpec
		for _, p := range s.patterns {
			webhook := map[string]string{"POST /hook": s.webhook}[p]
			headers := append([]string{"x-mine"}, s.headers[p]...)
			specs = append(specs, must(reserved.NewDigestRouteSpec(p, webhook, headers, nil)))
		}
		reply = core.Reply{Result: core.Result{Value: must(reserved.NewRouteTable(specs)).Encoded()}}
	}
	r.Caller.Replied(r.Token, reply)
}

// want sends a request with pairs of headers, checks the status, and returns the headers.
func (s *stub) want(status int, route string, body io.Reader, headers ...string) http.Header {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, w := httptest.NewRequest(method, path, body), httptest.NewRecorder()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	s.ServeHTTP(w, r)
	if w.Code != status || strings.Contains(w.Body.String(), "private") {
		s.t.Errorf("%s %v: got %d %s, want %d", route, headers, w.Code, w.Body, status)
	}
	return w.Header()
}

func TestRefusalsDoNotReachTheMachine(t *testing.T) {
	s := newStub(t, Config{})
	large := strings.Repeat("x", 64<<10+1)
	s.want(404, "GET /b", nil)
	if got := s.want(405, "PUT /a", nil).Get("Allow"); got != "GET, HEAD, POST" {
		t.Errorf("got Allow: %s", got)
	}
	s.want(413, "POST /a", strings.NewReader(large))
	s.want(413, "POST /a", io.MultiReader(strings.NewReader(large))) // of unknown length
	s.want(403, "POST /a", nil, "Origin", "https://other.example.com")
	s.want(403, "POST /a", nil, "Sec-Fetch-Site", "cross-site")
	s.want(503, "POST /hook", nil)
	s.node.Budget.Add(2 * int(s.node.Budget.Limit()))
	s.want(503, "POST /a", strings.NewReader(large[1:]))
	if s.node.Budget.Add(-2*int(s.node.Budget.Limit())) != 0 || s.calls != 0 {
		t.Errorf("got %d calls, and %d bytes held", s.calls, s.node.Budget.Used())
	}
	s.want(204, "POST /a", io.MultiReader(strings.NewReader(large[1:])))
}

func TestOnlyARefusalNeedsARecentTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStub(t, Config{})
		s.want(404, "GET /b", nil)
		s.patterns = append(s.patterns, "GET /b")
		s.now += core.Instant(confirmTime)
		s.want(404, "GET /b", nil)
		s.now++
		s.want(204, "POST /a", nil)
		if s.tables != 1 {
			t.Errorf("the table was read %d times", s.tables)
		}
		s.noLeader = true
		s.want(503, "GET /b", nil)
		s.want(503, "POST /a", nil)
		s.noLeader = false
		s.want(204, "GET /b", nil)
	})
}

func TestCommandWithCredentialsNeedsARecentTable(t *testing.T) {
	s := newStub(t, Config{})
	s.headers = map[string][]string{"POST /a": {"cookie"}, "GET /a": {"cookie"}}
	s.want(204, "POST /a", nil, "Cookie", "sid=secret")
	s.now += core.Instant(confirmTime)
	s.want(204, "POST /a", nil, "Cookie", "sid=secret")
	s.now++
	s.want(204, "GET /a", nil, "Cookie", "sid=secret")
	if s.tables != 1 {
		t.Errorf("the table was read %d times", s.tables)
	}
	s.headers = nil // by a push that the leader has not applied
	s.want(204, "POST /a", nil, "Cookie", "sid=secret")
	if strings.Contains(string(s.last), "secret") {
		t.Errorf("the call is %q", s.last)
	}
}

// addWebhook adds a webhook whose secret is its name, and returns its signature of an empty body.
func (s *stub) addWebhook(name string) (*webhook.Webhook, string) {
	c := webhook.Config{Scheme: "body", Header: "x-mac", SecretFile: filepath.Join(s.t.TempDir(), "k")}
	c.IDHeader = cmp.Or(s.idHeader, "none")
	must(0, os.WriteFile(c.SecretFile, []byte(name), 0o600))
	s.node.Webhooks[name] = must(webhook.New(name, c, s, s.node.Log))
	s.accounts[name] = &core.Credentials{User: access.WebhookAccount(name)}
	return s.node.Webhooks[name], hex.EncodeToString(hmac.New(sha256.New, []byte(name)).Sum(nil))
}

func TestRefusedDeliveriesAreReported(t *testing.T) {
	s := newStub(t, Config{Rate: Rate{Webhooks: 3}})
	hook, mac := s.addWebhook("pay")
	deliver := func(status, refusals int, reason string) {
		t.Helper()
		s.want(status, "POST /hook", nil, "X-Mac", mac)
		if got := hook.Status(); got.Refusals != refusals || got.Refusal != reason {
			t.Errorf("after the status %d: got %+v", status, got)
		}
	}
	const failed = "status 500 from POST /hook of the machine default"
	s.reply.Result.Failure = &core.Failure{Code: "error"}
	deliver(500, 1, failed)
	s.reply = core.Reply{Err: core.ErrUnknownOutcome}
	deliver(504, 1, failed)
	s.reply.Err = nil
	deliver(204, 0, "")
	deliver(429, 1, "status 429: too many requests")
	large := strings.Repeat("x", 1<<20+1)
	s.want(413, "POST /hook", strings.NewReader(large))
	s.want(413, "POST /hook", strings.NewReader(large), "X-Mac", mac)
	if hook.Status().Failures != 1 {
		t.Errorf("after a large request with a signature, and one without: got %+v", hook.Status())
	}
}

func TestDeliveryIsAcceptedRightAfterAPushOfItsWebhook(t *testing.T) {
	s := newStub(t, Config{})
	_, old := s.addWebhook("pay")
	_, next := s.addWebhook("next")
	s.want(204, "POST /hook", nil, "X-Mac", old)
	s.webhook, s.now = "next", 1
	s.want(401, "POST /hook", nil, "X-Mac", "00")
	if s.tables != 1 {
		t.Errorf("a stranger has the table read: %d times", s.tables)
	}
	s.want(204, "POST /hook", nil, "X-Mac", next)
	s.now++
	s.want(401, "POST /hook", nil, "X-Mac", old)
}

func TestFailedSignatureCountsOnce(t *testing.T) {
	s := newStub(t, Config{})
	hook, _ := s.addWebhook("pay")
	for range 3 {
		s.want(401, "POST /hook", nil, "X-Mac", "00")
		s.now += core.Instant(2 * confirmTime) // the next request is matched twice
	}
	if got := hook.Status().Failures; got != 3 || s.tables != 3 {
		t.Errorf("got %d failures and %d tables, want 3 of each", got, s.tables)
	}
}

func TestMissingMachineIsUnavailable(t *testing.T) {
	s := newStub(t, Config{Hosts: map[string]string{"example.com": "shop"}})
	s.want(503, "POST /hook", nil)
	if got := s.want(503, "GET /a", nil).Get("Retry-After"); got != "1" || s.machines != 1 {
		t.Errorf("got Retry-After: %s, after %d lookups", got, s.machines)
	}
	s.now += core.Instant(2 * confirmTime)
	s.want(503, "GET /a", nil)
	if s.machines != 2 {
		t.Errorf("the machine was looked up %d times, want 2", s.machines)
	}
}

func TestStatusSaysWhetherARequestWasCarriedOut(t *testing.T) {
	s := newStub(t, Config{})
	s.reply = core.Reply{Err: fmt.Errorf("private: %w", core.ErrUnknownOutcome)}
	s.want(504, "POST /a", nil)
	s.reply.Err = core.WithRetryAfter(fmt.Errorf("private: %w", core.ErrBusy), 2500*time.Millisecond)
	if got := s.want(503, "POST /a", nil).Get("Retry-After"); got != "3" {
		t.Errorf("got Retry-After: %s", got)
	}
	s.reply = core.Reply{Result: core.Result{
		Failure: &core.Failure{Code: "disk-full", Message: "private"},
	}}
	s.want(503, "POST /a", nil)
}

func TestListedPagesMayWriteAndRead(t *testing.T) {
	const page, ask = "https://shop.example.com", "Access-Control-Request-Method"
	s := newStub(t, Config{Origins: []string{page}})
	h := s.want(204, "OPTIONS /a", nil, "Origin", page, ask, "POST")
	if got := h.Get("Access-Control-Allow-Headers"); got != "content-type, x-mine" || s.calls != 0 {
		t.Errorf("a preflight allows %q, after %d calls", got, s.calls)
	}
	s.want(405, "OPTIONS /a", nil, "Origin", page+".org", ask, "POST")
	s.want(403, "POST /a", nil, "Origin", page+".org")
	for want, h := range map[string]http.Header{
		page: s.want(204, "POST /a", nil, "Origin", page, "Sec-Fetch-Site", "cross-site"),
		"":   s.want(204, "GET /a", nil, "Origin", page+".org"),
	} {
		if got := h.Get("Access-Control-Allow-Origin"); got != want || h.Get("Vary") != "Origin" {
			t.Errorf("got the headers %v, want the origin %q", h, want)
		}
	}
}

func TestRatesOfHostsAndOfTheNode(t *testing.T) {
	const via = "X-Forwarded-For"
	s := newStub(t, Config{Proxies: []string{"192.0.2.0/24"}, Rate: Rate{Host: 2, Commands: 3}})
	s.want(204, "POST /a", nil, via, "10.0.0.1")
	s.want(404, "POST /b", nil, via, "10.0.0.1")
	s.want(429, "POST /b", nil, via, "10.0.0.1")
	if got := s.want(429, "GET /a", nil, via, "10.9.9.9, 10.0.0.1").Get("Retry-After"); got != "1" {
		t.Errorf("got Retry-After: %s", got)
	}
	s.want(204, "POST /a", nil, via, "10.0.0.2")
	s.want(204, "POST /a", nil, via, "10.0.0.3")
	s.want(429, "POST /a", nil, via, "10.0.0.4")
	s.want(204, "GET /a", nil, via, "10.0.0.4")
	s.now += core.Instant(time.Second)
	s.want(204, "POST /a", nil, via, "10.0.0.1")
}

func TestTableOfHostsIsBoundedAndForgetsNoDebt(t *testing.T) {
	s := newStub(t, Config{Rate: Rate{Host: 1}})
	l, host := s.limiter, netip.MustParseAddr("10.0.0.0")
	s.now = core.Instant(time.Second - 1)
	for other := host; other.As4()[1] < 2; other = other.Next() {
		l.admit(other, noWork)
	}
	if len(l.hosts) > maxHosts+1 {
		t.Errorf("the table has %d hosts", len(l.hosts))
	}
	s.now++
	wait := l.admit(host, noWork)
	s.now += core.Instant(wait)
	if wait != time.Second-1 || l.admit(host, noWork) != 0 {
		t.Errorf("got the wait %v, or a refusal after it", wait)
	}
}

func TestHostIsTheLastThatIsNoProxy(t *testing.T) {
	p := must(parseProxies([]string{"10.0.0.0/8", "::1"}))
	for way, want := range map[string]string{ // the peer, and the lines of X-Forwarded-For
		"1.1.1.1:1|2.2.2.2":                    "1.1.1.1",
		"10.0.0.1:1":                           "10.0.0.1",
		"10.0.0.1:1|3.3.3.3, 2.2.2.2,10.0.0.2": "2.2.2.2",
		"[::1]:1|3.3.3.3|2.2.2.2:99|10.0.0.2":  "2.2.2.2",
		"10.0.0.1:1|2.2.2.2, unknown":          "10.0.0.1",
		"[::ffff:10.0.0.1]:1|2001:db8::1:2":    "2001:db8::",
	} {
		parts := strings.Split(way, "|")
		r := &http.Request{RemoteAddr: parts[0], Header: http.Header{"X-Forwarded-For": parts[1:]}}
		if got, _ := p.hostOf(r); got.String() != want {
			t.Errorf("%s: got %s, want %s", way, got, want)
		}
	}
}

// FuzzForwardedFor checks that nothing which a client writes changes the host that a proxy appends.
func FuzzForwardedFor(f *testing.F) {
	f.Add("3.3.3.3, ,10.0.0.1")
	p := must(parseProxies([]string{"10.0.0.0/8"}))
	f.Fuzz(func(t *testing.T, claim string) {
		hostOf := func(lines ...string) netip.Addr {
			h := http.Header{"X-Forwarded-For": lines}
			host, _ := p.hostOf(&http.Request{RemoteAddr: "10.0.0.1:1", Header: h})
			return host
		}
		got := hostOf(claim, claim+", 2.2.2.2")
		if got.String() != "2.2.2.2" || !hostOf(claim).IsValid() {
			t.Errorf("got %v and %v", got, hostOf(claim))
		}
	})
}

func TestInvalidConfigNamesItsOption(t *testing.T) {
	for want, c := range map[string]Config{
		"listen":             {Listen: "8200"},
		`hosts: "a.example:`: {Hosts: map[string]string{"a.example:80": "a"}},
		"hosts: a.example":   {Hosts: map[string]string{"a.example": "A B"}},
		"origins":            {Origins: []string{"https://a.example/"}},
		"proxies":            {Proxies: []string{"proxy"}},
	} {
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
