package server

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/client"
	_ "github.com/tidelock-raft/tidelock/transport/memory"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

const hookSecret = "open-sesame"

// hooked returns a script with a webhook, and further routes.
func hooked(version int, webhook, more string) scripting.Source {
	return scripting.Source{Name: "hooked.lua", Text: fmt.Appendf(nil, `
local counts = state.map("counts")
local function count() return counts:get("n") or 0 end
local function add(request)
  counts:set("n", count() + 1)
  return { body = request.headers["x-mac"] or "added" }
end
return {
  name = "hooked", version = %d,
  queries = { count = count },
  routes = {
    ["GET /count"] = function() return { body = tostring(count()) } end,
    ["POST /add/{secret}"] = add,
    ["POST /hook"] = { webhook = %q, headers = { "x-mac" }, run = add },
    %s
  },
}`, version, webhook, more)}
}

func withRoutes(t *testing.T) Config {
	script, secret := filepath.Join(t.TempDir(), "hooked.lua"), filepath.Join(t.TempDir(), "secret")
	must(0, os.WriteFile(script, hooked(1, "pay", "").Text, 0o600))
	must(0, os.WriteFile(secret, []byte(hookSecret), 0o600))
	return Config{
		Machine: Plugin{Options: map[string]string{"script": script}},
		Routes:  Routes{Listen: "127.0.0.1:0", Rate: RouteRate{Host: -1}},
		Webhooks: map[string]Webhook{
			"pay": {Scheme: "body", Header: "x-mac", IDHeader: "none", SecretFile: secret},
		},
	}
}

func macOf(body string) string {
	mac := hmac.New(sha256.New, []byte(hookSecret))
	mac.Write([]byte(body))
	return hex.EncodeToString(mac.Sum(nil))
}

// wantRoute sends a request with pairs of headers, and checks the start of "status body".
func wantRoute(t *testing.T, n *Node, want, route, body string, headers ...string) {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r := must(http.NewRequest(method, "http://"+n.RoutesAddr()+path, strings.NewReader(body)))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host, r.Close = r.Header.Get("Host"), true
	response := must(http.DefaultClient.Do(r))
	defer response.Body.Close()
	got := fmt.Sprintf("%d %s", response.StatusCode, must(io.ReadAll(response.Body)))
	if !strings.HasPrefix(got, want) {
		t.Errorf("%s: got %q, want %q", route, got, want)
	}
}

// wantEarlyRefusal sends a request with a header and no body. The port closes the connection
// without reading the rest, so an http.Client may report its failed write in place of the status.
func wantEarlyRefusal(t *testing.T, n *Node, want int, route, header string) {
	t.Helper()
	link := must(net.Dial("tcp", n.RoutesAddr()))
	defer link.Close()
	_, _ = io.WriteString(link, route+" HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"+
		header+"\r\n\r\n")
	if r := must(http.ReadResponse(bufio.NewReader(link), nil)); r.StatusCode != want {
		t.Errorf("%s: got %s, want %d", route, r.Status, want)
	}
}

// pushTo replaces the first version of the script, whose webhook is old.
func pushTo(t *testing.T, n *Node, old string, src scripting.Source) error {
	from := sha256.Sum256(hooked(1, old, "").Text)
	data := must(scripting.EncodePushIn(src, from, scripting.NewestLanguage))
	_, err := n.Do(t.Context(), core.Request{Kind: core.RequestCommand, Data: data})
	return err
}

// syncedText is a log that may be read while a node writes it.
type syncedText struct {
	sync.Mutex
	text bytes.Buffer
}

func (s *syncedText) Write(p []byte) (int, error) {
	s.Lock()
	defer s.Unlock()
	return s.text.Write(p)
}

func TestRoutesPortServesOnlyRoutesAndLeaksNothing(t *testing.T) {
	c, log := alone(t, withRoutes(t)), new(syncedText)
	c.Store.Options = map[string]string{"segment": "64KiB"}
	c.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n := must(Start(t.Context(), c))
	defer n.Close()
	must(n.Query(t.Context(), "count"))
	wantRoute(t, n, "200 added", "POST /hook", "one", "X-Mac", macOf("one"))
	wantRoute(t, n, "200 ", "POST /hook", "one", "X-Mac", macOf("one"))
	wantRoute(t, n, "401", "POST /hook", "two", "X-Mac", macOf("one"))
	wantEarlyRefusal(t, n, 413, "POST /add/hidden-path", fmt.Sprint("Content-Length: ", 64<<10+1))
	wantEarlyRefusal(t, n, 431, "GET /count", "X-Long: "+strings.Repeat("x", 32<<10))
	wantRoute(t, n, "200 1", "GET /count", "", "X-Long", strings.Repeat("x", 31<<10))
	for _, path := range []string{"/v1/queries/count", "/v1/status", "/metrics", "/ui", "/readyz"} {
		wantRoute(t, n, "404", "GET "+path, "")
	}
	if w := n.Status().Webhooks; len(w) != 1 || w[0].Failures != 1 {
		t.Errorf("got the webhooks %+v, want one failure", w)
	}
	all := fmt.Sprintf("%+v", n.Status())
	must(0, n.Close()) // a running node renames files of its log
	log.Lock()
	defer log.Unlock()
	all += log.text.String()
	for _, path := range must(filepath.Glob(filepath.Join(c.Dir, "wal", "*"))) {
		all += string(must(os.ReadFile(path)))
	}
	for text, want := range map[string]bool{
		hookSecret: false, macOf("one"): false, "hidden-path": false, reserved.Route: true,
		`route="POST /add/{secret}"`: true,
	} {
		if strings.Contains(all, text) != want {
			t.Errorf("%q in the logs or the status: got %t", text, !want)
		}
	}
}

func TestRoutesPortIsClosedUnlessConfigured(t *testing.T) {
	if address := startForTest(t).RoutesAddr(); address != "" {
		t.Errorf("routes are served at %s", address)
	}
}

func TestRequestIsMatchedAgainAfterAPush(t *testing.T) {
	n := must(Start(t.Context(), alone(t, withRoutes(t))))
	defer n.Close()
	must(n.Query(t.Context(), "count"))
	wantRoute(t, n, "200 added", "POST /add/x", "")
	must(0, pushTo(t, n, "pay", hooked(2, "pay", `["POST /add/x"] = { webhook = "pay", run = add }`)))
	wantRoute(t, n, "401", "POST /add/x", "")
	wantRoute(t, n, "200 1", "GET /count", "")
}

func TestRequestOfAnOutdatedTableStaysOutOfTheLog(t *testing.T) {
	const show = `["POST /show"] = { headers = { "cookie" }, digest = { cookie = %t },
	  run = function(r) return { body = r.headers.cookie } end }`
	c := alone(t, withRoutes(t))
	c.Store.Options = map[string]string{"segment": "64KiB"}
	n := must(Start(t.Context(), c))
	defer n.Close()
	must(n.Query(t.Context(), "count"))
	plain := hooked(2, "pay", fmt.Sprintf(show, false))
	must(0, pushTo(t, n, "pay", plain))
	wantRoute(t, n, "200 a=public", "POST /show", "", "Cookie", "a=public")
	push := must(scripting.EncodePushIn(hooked(3, "pay", fmt.Sprintf(show, true)),
		sha256.Sum256(plain.Text), scripting.NewestLanguage))
	must(n.Do(t.Context(), core.Request{Kind: core.RequestCommand, Data: push}))
	wantRoute(t, n, fmt.Sprintf("200 a=%x", sha256.Sum256([]byte("hidden"))), "POST /show", "",
		"Cookie", "a=hidden")
	must(0, n.Close())
	var log string
	for _, path := range must(filepath.Glob(filepath.Join(c.Dir, "wal", "*"))) {
		log += string(must(os.ReadFile(path)))
	}
	for text, want := range map[string]bool{"a=public": true, "a=hidden": false} {
		if strings.Contains(log, text) != want {
			t.Errorf("%q in the log: got %t", text, !want)
		}
	}
}

func TestScriptNeedsItsWebhooks(t *testing.T) {
	c := withRoutes(t)
	hook := c.Webhooks["pay"]
	hook.Machines = access.Machines{"shop*"}
	c.Webhooks["shops"] = hook
	n := must(Start(t.Context(), alone(t, c)))
	defer n.Close()
	must(n.Query(t.Context(), "count"))
	shop := createOn(t, n, "shop1", hooked(1, "shops", ""))
	_, created := n.Do(t.Context(), core.Request{Kind: core.RequestDirectory, Data: directory.Encode(
		directory.Request{Verb: directory.Create, Name: "bank", Script: hooked(1, "shops", "").Text})})
	for i, err := range []error{
		created, pushTo(t, n, "pay", hooked(2, "shops", "")),
		pushTo(t, shop, "shops", hooked(2, "other", "")),
	} {
		if err == nil || !strings.Contains(err.Error(), "has no [webhook.") {
			t.Errorf("case %d: got %v", i, err)
		}
	}
	if got := shop.Status().ScriptWebhooks; fmt.Sprint(got) != "[shops]" {
		t.Errorf("the status has the webhooks %v", got)
	}
}

// threeWithRoutes starts a cluster. Node 3 has the webhook some only for the machine shop.
func threeWithRoutes(t *testing.T) (nodes []*Node) {
	for id := core.NodeID(1); id <= 3; id++ {
		c := withRoutes(t)
		some := c.Webhooks["pay"]
		some.Machines = access.Machines{"*"}
		c.Webhooks["pay"] = some
		if id == 3 {
			some.Machines = access.Machines{"shop"}
		}
		c.Webhooks["some"] = some
		c.ID, c.Dir, c.Listen, c.APIListen = id, t.TempDir(), fmt.Sprint("n:", id), "127.0.0.1:0"
		c.Transports = []Plugin{{Name: "memory", Options: map[string]string{"network": t.Name()}}}
		c.Routes.Hosts = map[string]string{"shop.example.com": "shop", "none.example.com": "none"}
		for _, peer := range []core.NodeID{id%3 + 1, (id+1)%3 + 1} {
			c.Peers = append(c.Peers, Peer{ID: peer, Addr: fmt.Sprint("n:", peer), API: "127.0.0.1:0"})
		}
		n := must(Start(t.Context(), c))
		t.Cleanup(func() { _ = n.Close() })
		nodes = append(nodes, n)
	}
	must(nodes[0].Query(t.Context(), "count"))
	return nodes
}

func TestEveryMemberNeedsTheWebhooksOfAScript(t *testing.T) {
	n, some := threeWithRoutes(t)[0], hooked(2, "some", "")
	ask := func(r directory.Request) error {
		_, err := n.Do(t.Context(), core.Request{Kind: core.RequestDirectory, Data: directory.Encode(r)})
		return err
	}
	var backup bytes.Buffer
	shop := createOn(t, n, "shop", some)
	must(shop.Query(t.Context(), "count"))
	must(0, shop.Backup(t.Context(), &backup))
	must(0, ask(directory.Request{Verb: directory.Upload, Stream: 1, Data: backup.Bytes()}))
	must(0, ask(directory.Request{
		Verb: directory.Create, Name: "one", Script: hooked(1, "pay", "").Text, Replicas: 1,
	}))
	one, from := must(n.Machine(t.Context(), "one")), sha256.Sum256(hooked(1, "pay", "").Text)
	_, prepared := one.Do(t.Context(), core.Request{Kind: core.RequestCommand,
		Data: must(scripting.EncodePrepareIn(some, from, scripting.NewestLanguage))})
	for what, err := range map[string]error{
		"create":  ask(directory.Request{Verb: directory.Create, Name: "bank", Script: some.Text}),
		"restore": ask(directory.Request{Verb: directory.Restore, Name: "copy", Stream: 1}),
		"push":    pushTo(t, one, "pay", some), "prepare": prepared,
	} {
		if err == nil || !strings.Contains(err.Error(), "node 3 has no [webhook.some]") {
			t.Errorf("%s: got %v", what, err)
		}
	}
}

func TestRollbackNeedsTheWebhooksOfItsScript(t *testing.T) {
	c, next := withRoutes(t), hooked(2, "next", "")
	c.Webhooks = map[string]Webhook{"next": c.Webhooks["pay"]}
	n := must(Start(t.Context(), alone(t, c)))
	defer n.Close()
	must(n.Query(t.Context(), "count"))
	must(0, pushTo(t, n, "pay", next))
	_, err := n.Do(t.Context(), core.Request{Kind: core.RequestCommand,
		Data: must(scripting.EncodeRollback(sha256.Sum256(next.Text)))})
	if err == nil || !strings.Contains(err.Error(), "node 1 has no [webhook.pay]") {
		t.Errorf("got %v", err)
	}
}

func TestEveryNodeServesTheRoutesOfEveryMachine(t *testing.T) {
	nodes := threeWithRoutes(t)
	must(nodes[0].Do(t.Context(), core.Request{Kind: core.RequestDirectory, Data: directory.Encode(
		directory.Request{
			Verb: directory.Create, Name: "shop", Script: hooked(1, "pay", "").Text, Replicas: 1,
		})}))
	for _, host := range []string{"Shop.example.com:443", "other.example.com"} {
		for i, n := range nodes {
			must(must(n.Machine(t.Context(), "shop")).Query(t.Context(), "count"))
			for _, body := range []string{"same", fmt.Sprint(i)} {
				wantRoute(t, n, "200", "POST /hook", body, "X-Mac", macOf(body), "Host", host)
			}
			wantRoute(t, n, fmt.Sprint("200 ", i+2), "GET /count", "", "Host", host)
			wantRoute(t, n, "503", "GET /count", "", "Host", "none.example.com")
		}
	}
}

func TestRoutesPortHasItsOwnTLS(t *testing.T) {
	c := withRoutes(t)
	guarded := guardedNode{authority: must(securetest.New(t.TempDir()))}
	guarded.tls.Files = must(guarded.authority.Server(1))
	c.Routes.TLS = guarded.tls
	n := must(Start(t.Context(), alone(t, c)))
	defer n.Close()
	must(n.Query(t.Context(), "count"))
	wantRoute(t, n, `400 {"code":"tls_required"`, "GET /count", "")
	response := newVisitor(t, n.RoutesAddr(), guarded.clientTLS(""), nil).send("GET /count", "")
	_ = response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("got %s", response.Status)
	}
	if list := n.Status().Certificates; len(list) == 0 || list[0].Ends == "" {
		t.Errorf("the status has the certificates %+v", list)
	}
}

// forgedRoute returns a call that the machine would accept.
func forgedRoute(t *testing.T, n *Node, method, path, delivery string) []byte {
	query := core.Request{Kind: core.RequestQuery, Data: reserved.EncodeRoutes()}
	reply, err := n.Do(t.Context(), query)
	m, _, _ := must(reserved.DecodeRoutes(reply.Result.Value, err)).Match(method, path)
	return m.Encode(reserved.RouteRequest{Delivery: delivery})
}

func TestNoOtherAPIAcceptsARoute(t *testing.T) {
	n := startGuardedWith(t, withRoutes(t))
	must(n.Query(t.Context(), "count"))
	command := forgedRoute(t, n.Node, "POST", "/hook", "forged")
	query := forgedRoute(t, n.Node, "GET", "/count", "")
	args := must(scripting.DecodeValue(command)).([]any)[1:]
	args[2] = "" // the hash of the table is not text
	const refused = "only a node may send @route"
	for i, user := range []string{"admin", "anonymous"} {
		if user == "anonymous" {
			n.change(access.Change{Op: access.Disable})
		}
		for _, address := range []string{n.Addr(), n.gateway("front")} {
			v := n.visitor(t, address, user, "token")
			response := v.send("POST ", "/v1/commands/@route "+string(access.Encode(args)))
			_ = response.Body.Close()
			if response.StatusCode/100 != 4 {
				t.Errorf("%s by HTTP: got %s", user, response.Status)
			}
			err := v.byGRPC("/tidelock.v1.Machine/Call",
				&apipb.Request{Name: reserved.Route, Args: must(structpb.NewList(args)).Values})
			if f, ok := err.(*core.Failure); !ok || f.Message == "" {
				t.Errorf("%s by gRPC: got %v", user, err)
			}
			if got := v.redis("@route a\ntidelock.call @route a"); strings.Count(got, "\n-") < 1 {
				t.Errorf("%s by Redis: got %q", user, got)
			}
		}
		v := n.visitor(t, n.Addr(), user, "token")
		v.tryNatively(command)
		_, _ = v.native.Do(t.Context(), client.Request{Data: waitingFor(command)})
		_, asQuery := v.native.Do(t.Context(), client.Request{Kind: core.RequestQuery, Data: query})
		_, asCommand := v.plain.Do(t.Context(), client.Request{Data: command})
		_, asProgram := n.Do(t.Context(), core.Request{Kind: core.RequestCommand, Data: command})
		for _, err := range []error{asQuery, asCommand, asProgram} {
			if err == nil || !strings.Contains(err.Error(), refused) {
				t.Errorf("%s: got %v, want %s", user, err, refused)
			}
		}
		wantRoute(t, n.Node, fmt.Sprint("200 ", i), "GET /count", "")
		wantRoute(t, n.Node, "200 added", "POST /hook", user, "X-Mac", macOf(user))
	}
}

// waitingFor returns a command within @wait.
func waitingFor(command []byte) []byte {
	return value.AppendString(value.AppendString(value.AppendArray(nil, 2), reserved.Wait), command)
}
