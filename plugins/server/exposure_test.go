package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// The addresses of a port that only this host reaches, and of one that other hosts reach.
const local, exposedPort = "127.0.0.1:0", "0.0.0.0:0"

// listenLocally opens every port on loopback, so that no test can be reached from outside.
func listenLocally(network, address string) (net.Listener, error) {
	_, port, _ := net.SplitHostPort(address)
	return net.Listen(network, "127.0.0.1:"+port)
}

// until waits for a condition.
func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !holds() {
		if sleep.For(ctx, 5*time.Millisecond) != nil {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

// TestPortsThatOtherHostsReachNeedTLS moves one port at a time beyond loopback.
func TestPortsThatOtherHostsReachNeedTLS(t *testing.T) {
	files := must(must(securetest.New(t.TempDir())).Shared("127.0.0.1"))
	ofAPI := func(name string) func(*Config) {
		return func(c *Config) {
			c.APIs = []Plugin{{Name: name, Options: map[string]string{"listen": "0.0.0.0:7"}}}
		}
	}
	const peer, clientPort, none = "PeerTLS.Cert", "APITLS.Cert", ""
	for name, port := range map[string]struct {
		expose func(*Config)
		needs  Field
	}{
		"peers":  {func(c *Config) { c.Listen = ":7" }, peer},
		"IPv6":   {func(c *Config) { c.Listen = "[::]:7" }, peer},
		"client": {func(c *Config) { c.APIListen = "192.0.2.1:7" }, clientPort},
		"HTTP":   {ofAPI("http"), clientPort},
		"gRPC":   {ofAPI("grpc"), clientPort},
		"Redis":  {ofAPI("redis"), clientPort},
		"routes": {func(c *Config) { c.Routes.Listen = ":7" }, none},
		"discovery": {func(c *Config) {
			c.Discovery.Names, c.Discovery.Listen = []string{"127.0.0.1"}, ":7"
		}, peer},
		"a name with one remote address": {func(c *Config) {
			c.APIListen, c.Discovery.Resolve = "db:7", func(context.Context, string) ([]string, error) {
				return []string{"127.0.0.1", "192.0.2.1"}, nil
			}
		}, clientPort},
	} {
		for _, mode := range []secure.Mode{secure.Off, secure.Optional, secure.Required} {
			for _, insecure := range []bool{false, true} {
				c := Config{ID: 1, Insecure: insecure}
				if mode != secure.Off {
					c.PeerTLS, c.APITLS = secure.Peers{Files: files, Mode: mode}, secure.API{
						Files: files, Mode: mode,
					}
				}
				port.expose(&c)
				want := port.needs
				if insecure || mode == secure.Required || name == "discovery" && mode != secure.Off {
					want = none // discovery requires a certificate as soon as the node has one
				}
				err := c.CheckListeners()
				if e, _ := errors.AsType[*ConfigError](err); want == none && err != nil ||
					want != none && (e == nil || e.Field != want) {
					t.Errorf("%s, TLS %s, insecure %v: got %v, want %q", name, mode, insecure, err, want)
				}
			}
		}
	}
}

// setting is one row of TestWhoIsServed.
type setting struct {
	listen                        string
	mode                          secure.Mode
	hasAccess, hasIssuer, isLoose bool
}

// What a client without a user gets.
const (
	noStart = "does not start"
	nothing = "nothing, and not ready"
	public  = "public routes"
	noCalls = "all but calls"
	all     = "all"
)

// want is the rule of docs/operate/deploy.md#ports.
func (s setting) want() string {
	isExposed := s.listen == exposedPort && !s.isLoose
	switch {
	case isExposed && (s.mode == secure.Off || s.mode == secure.Optional):
		return noStart
	case s.hasAccess:
		return public
	case isExposed && s.mode == secure.Required:
		return nothing
	case s.hasIssuer:
		return noCalls
	}
	return all
}

// TestWhoIsServed sends every route of every API to a node, and to a gateway in front of a node on
// loopback. The client has a certificate only where the port requires one, and never a user.
func TestWhoIsServed(t *testing.T) {
	modes := []secure.Mode{secure.Off, secure.Optional, secure.Required, secure.Mutual}
	for _, listen := range []string{local, exposedPort} {
		for _, mode := range modes {
			for bits := range 8 {
				s := setting{listen, mode, bits&1 != 0, bits&2 != 0, bits&4 != 0}
				if listen == local && (s.isLoose || mode == secure.Optional) {
					continue // nothing depends on these there
				}
				for _, at := range []string{"node", "gateway"} {
					t.Run(fmt.Sprintf("%s %+v", at, s), func(t *testing.T) {
						t.Parallel()
						if got := s.try(t, at == "gateway"); got != s.want() {
							t.Errorf("got %s, want %s", got, s.want())
						} else {
							t.Log(got)
						}
					})
				}
			}
		}
	}
}

// try starts the servers of a setting, and returns what a stranger gets.
func (s setting) try(t *testing.T, hasGateway bool) string {
	n := &guardedNode{t: t, authority: must(securetest.New(t.TempDir())), tokens: map[string]string{}}
	if s.mode != secure.Off {
		n.tls = secure.API{Files: must(n.authority.Server(1)), Mode: s.mode}
	}
	c := Config{ID: 1, Dir: t.TempDir(), Listen: local, APIListen: local, ListenAPI: listenLocally}
	if !hasGateway {
		c.APIListen, c.APITLS, c.Insecure, c.AutoInit = s.listen, n.tls, s.isLoose, true
	}
	if s.hasIssuer {
		c.Issuers = map[string]Issuer{"app": {URL: "http://127.0.0.1:1", Audience: "shop"}}
	}
	var err error
	if n.Node, err = Start(t.Context(), c); errors.Is(err, ErrConfig) {
		return noStart
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	must(n.Call(t.Context(), "put", "x", 1)) // the program is always served
	if s.hasAccess {
		n.add("root", access.Grant{Role: access.Admin})
		n.change(access.Change{Op: access.Enable})
	}
	address := n.Addr()
	if hasGateway {
		if address, err = s.startGateway(n); err != nil {
			return noStart
		}
	}
	switch s.mode {
	case secure.Required:
		return newVisitor(t, address, n.clientTLS(""), nil).served(hasGateway)
	case secure.Mutual:
		return newVisitor(t, address, n.clientTLS("stranger"), nil).served(hasGateway)
	}
	return newVisitor(t, address, nil, nil).served(hasGateway)
}

// startGateway starts a gateway as the command does, and returns its address.
func (s setting) startGateway(n *guardedNode) (string, error) {
	c := clients.Config{Listen: s.listen, TLS: must(n.tls.Load(nil)), Open: listenLocally}
	needsLogin, err := clients.Exposure{Insecure: s.isLoose}.ClientsNeedLogin(c, n.tls)
	if err != nil {
		return "", err
	}
	g := must(gateway.New(client.Config{Endpoints: []string{n.Addr()}, AttemptTimeout: time.Minute}))
	n.t.Cleanup(func() { _ = g.Close() })
	if needsLogin {
		g.RequireLogin()
	}
	until(n.t, "the gateway to reach the node", func() bool {
		s, _ := g.Status().Group(core.DefaultGroup)
		return s.Leader != 0 && (s.Unready == "" || s.UnreadyCause == core.UnreadyClosed)
	})
	c.Env.Clients = &plugins.Clients{Guard: g, History: g.History}
	server := must(clients.Serve(c, g))
	n.t.Cleanup(func() { _ = server.Close() })
	return server.Addr(), nil
}

// notForwarded are the routes that a gateway refuses whoever asks.
var notForwarded = []string{"native resync", "native admit", "native backup", "native log"}

// served sends all routes, and classifies the answers. A mixture is returned as a list.
func (v *visitor) served(isGateway bool) string {
	var calls, others [2][]string // those that were served, and those that were not
	for _, row := range routeRoles {
		rule := api.Rules[row.route]
		if rule.Action == (core.Action{}) || row.route == sharedRoute || row.allowed == users ||
			strings.HasPrefix(row.route, "/tidelock.v1.Servers/") {
			continue // public, or answered without the machine
		}
		if isGateway && slices.Contains(notForwarded, row.route) {
			continue
		}
		list := &others
		if rule.Action.Kind != access.Cluster && !isReserved(row.request) ||
			access.IsOperation(rule.Action, "state") {
			list = &calls
		}
		at := 0
		if got := v.refusalSoon(row.route, row.request); got != "allowed" {
			at = 1
		}
		list[at] = append(list[at], row.route)
	}
	live, ready := v.send("GET /livez", ""), v.send("GET /readyz", "")
	_ = closeAll(nil, live.Body, ready.Body)
	switch isReady := ready.StatusCode == http.StatusOK; {
	case live.StatusCode != http.StatusOK:
	case calls[0] == nil && others[0] == nil && !isReady:
		return nothing
	case !isReady:
	case calls[0] == nil && others[0] == nil:
		return public
	case calls[0] == nil && others[1] == nil:
		return noCalls
	case calls[1] == nil && others[1] == nil:
		return all
	}
	return fmt.Sprintf("livez %d, readyz %d, and served %q", live.StatusCode, ready.StatusCode,
		slices.Concat(calls[0], others[0]))
}

// isReserved reports whether a request is a reserved call, which is an operation on the cluster.
func isReserved(request any) bool {
	r, _ := request.(client.Request)
	return slices.Contains(r.Data, '@')
}

// refusalSoon is refusal, but does not let the native client look for another node for long.
func (v *visitor) refusalSoon(route string, request any) string {
	r, isNative := request.(client.Request)
	if !isNative || route == "native status" {
		return v.refusal(route, request)
	}
	replies := make(chan core.Reply, 1)
	v.plain.Forward(core.Request{
		Group: max(r.Group, core.DefaultGroup), Kind: r.Kind, Data: r.Data, Level: core.Linearizable,
		Caller: replyTo(replies),
	}, client.Route{Only: v.address})
	reply := <-replies
	if f := reply.Result.Failure; f != nil && core.IsDenied(f) {
		return f.Error()
	}
	if errors.Is(reply.Err, core.ErrNotLeader) {
		return reply.Err.Error()
	}
	return "allowed"
}

type replyTo chan core.Reply

func (c replyTo) Replied(_ uint64, r core.Reply) { c <- r }

// startExposed starts a node whose clients need a login.
func startExposed(t *testing.T, c Config) *guardedNode {
	n := &guardedNode{t: t, authority: must(securetest.New(t.TempDir())), tokens: map[string]string{}}
	n.tls.Files = must(n.authority.Server(1))
	c.ID, c.Dir, c.Listen, c.AutoInit = 1, t.TempDir(), local, true
	c.APIListen, c.APITLS, c.ListenAPI = exposedPort, n.tls, listenLocally
	n.Node, n.config = must(Start(t.Context(), c)), c
	t.Cleanup(func() { _ = n.Close() })
	return n
}

func TestClosedNodeIsOpenedByTheRecoveryToken(t *testing.T) {
	n := startExposed(t, withRoutes(t))
	must(n.Query(t.Context(), "count"))
	routes := must(http.Get("http://" + n.Status().Routes + "/count"))
	defer routes.Body.Close()
	if body := string(must(io.ReadAll(routes.Body))); body != "0" {
		t.Errorf("a route of a closed node: got %d %s", routes.StatusCode, body)
	}
	const count, wayIn = "GET /v1/queries/{name}", "tidelock access recover DIR"
	newVisitor(t, n.Addr(), n.clientTLS(""), &core.Credentials{Token: "recovery.1.A"}).
		want(count, "/v1/queries/count", wayIn)

	must(nodedir.WriteRecoveryToken(vfs.OS(), n.config.Dir, time.Now().UnixNano()))
	token := must(nodedir.ReadRecoveryToken(vfs.OS(), n.config.Dir, time.Now().UnixNano()))
	owner := newVisitor(t, n.Addr(), n.clientTLS(""), &core.Credentials{Token: token})
	change := func(c access.Change) error {
		_, err := owner.plain.Do(t.Context(), nativeAccess(access.Request{Change: &c}))
		return err
	}
	must(0, change(access.Change{
		Op: access.AddUser, User: "root", Grants: []access.Grant{{Role: access.Admin}},
	}))
	must(0, change(access.Change{Op: access.Enable}))
	if _, isReady := api.Checks(n.Status(), false); !isReady {
		t.Error("the node is not ready with access control")
	}
	err := change(access.Change{Op: access.Disable})
	if err == nil || !strings.Contains(err.Error(), "--insecure") || !n.Status().Access {
		t.Errorf("access disable: got %v", err)
	}
}

// TestClosedNodeLeavesClientsAndTheLeadToOthers has one exposed node beside two on loopback, as an
// upgrade has one new node beside two old ones.
func TestClosedNodeLeavesClientsAndTheLeadToOthers(t *testing.T) {
	files := must(must(securetest.New(t.TempDir())).Shared("127.0.0.1"))
	var nodes []*Node
	var endpoints []string
	for id := core.NodeID(1); id <= 3; id++ {
		c := Config{
			ID: id, Dir: t.TempDir(), Cluster: t.Name(), Transports: []Plugin{{Name: "memory"}},
			APIListen: local, APITLS: secure.API{Files: files}, ListenAPI: listenLocally,
			Priority: 1, Peers: []Peer{{ID: id%3 + 1}, {ID: (id+1)%3 + 1}},
		}
		if id == 1 {
			c.APIListen, c.Priority, c.AutoInit = exposedPort, 0, true
		}
		nodes = append(nodes, startDiscovering(t, c))
		endpoints = append(endpoints, nodes[id-1].Addr())
	}
	state := func() core.GroupStatus { return nodes[0].Status().Groups[0] }
	isLedByOther := func() bool {
		return state().UnreadyCause == core.UnreadyClosed && state().Leader != 1
	}
	until(t, "another leader", isLedByOther)
	c := must(client.New(client.Config{
		Endpoints: endpoints, Timeout: time.Minute,
		TLS: must(secure.NewDialer(secure.Files{CA: files.CA}, "", nil)).Config(),
	}))
	defer c.Close()
	must(c.Do(t.Context(), nativeCall(core.RequestQuery, "len")))
	term := state().Term
	until(t, "a transfer to the closed node", func() bool {
		transfer := core.Request{Kind: core.RequestTransfer, Data: []byte(`{"to":1}`)}
		_, _ = nodes[1].Do(t.Context(), transfer) // the term shows its outcome
		return state().Term > term
	})
	until(t, "the lead to return", isLedByOther)

	n := &guardedNode{Node: nodes[1], t: t, tokens: map[string]string{}}
	n.add("root", access.Grant{Role: access.Admin})
	n.change(access.Change{Op: access.Enable})
	until(t, "the preferred node to lead", func() bool {
		return state().Leader == 1 && state().Unready == ""
	})
	data := access.Encode(access.Request{Change: &access.Change{Op: access.Disable}})
	_, err := nodes[1].Do(t.Context(), core.Request{Kind: core.RequestAccess, Data: data})
	if err == nil || !strings.Contains(err.Error(), "other hosts reach node 1") {
		t.Errorf("access disable at a node on loopback: got %v", err)
	}
}

func TestInitGivesAnExposedClusterItsAdmin(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	files := must(must(securetest.New(t.TempDir())).Shared("127.0.0.1"))
	configs := discoveringConfigs(t, 3)
	var nodes []*Node
	for i := range configs {
		c := &configs[i]
		c.APIListen, c.APITLS, c.ListenAPI = exposedPort, secure.API{Files: files}, listenLocally
		nodes = append(nodes, startDiscovering(t, *c))
	}
	full := errors.New("the disk is full")
	configs[0].Discovery.SaveToken = func(string) error { return full }
	if _, err := Init(ctx, configs[0]); !errors.Is(err, full) {
		t.Fatalf("a token that cannot be saved: got %v", err)
	}
	var token string
	configs[0].Discovery.SaveToken = func(secret string) error { token = secret; return nil }
	must(Init(ctx, configs[0]))
	for _, n := range nodes {
		until(t, "access control", func() bool { return n.Status().Access })
	}
	data := access.Encode(access.Request{Check: new(access.Operation("access"))})
	for secret, isAdmin := range map[string]bool{token: true, token + "A": false} {
		_, err := nodes[2].Do(ctx, core.Request{
			Kind: core.RequestAccess, Data: data, Credentials: &core.Credentials{Token: secret},
		})
		if isAdmin && err != nil || !isAdmin && !core.IsDenied(err) {
			t.Errorf("the token of init is sent %v: got %v", isAdmin, err)
		}
	}
}
