package server

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// guardedNode is a node with TLS and access control. It has a user for each role, the user none
// without a role, and the user front, who is an admin and a gateway.
type guardedNode struct {
	*Node
	config    Config
	t         *testing.T
	authority *securetest.Authority
	tls       secure.API
	tokens    map[string]string
}

func startGuarded(t *testing.T) *guardedNode { return startGuardedWith(t, Config{}) }

func startGuardedWith(t *testing.T, c Config) *guardedNode {
	n := &guardedNode{t: t, authority: must(securetest.New(t.TempDir())), tokens: map[string]string{}}
	n.tls.Files = must(n.authority.Server(1))
	c.ID, c.Dir, c.Listen, c.APIListen, c.APITLS = 1, t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", n.tls
	n.Node, n.config = must(Start(t.Context(), c)), c
	t.Cleanup(func() { _ = n.Close() })
	n.add("none")
	n.add("front", access.Grant{Role: access.Admin}, access.Grant{Role: access.Gateway})
	for _, role := range access.Roles {
		g := access.Grant{Role: role}
		if role == access.Provision {
			g.Machine, g.Like = "tenant-*", "tenant-template"
		}
		n.add(string(role), g)
	}
	n.change(access.Change{Op: access.Enable})
	return n
}

func (n *guardedNode) change(c access.Change) {
	data := access.Encode(access.Request{Change: &c})
	must(n.Do(n.t.Context(), core.Request{Kind: core.RequestAccess, Data: data}))
}

func (n *guardedNode) add(user string, grants ...access.Grant) {
	password := must(access.NewPassword("of "+user, 1))
	secret, token := access.NewToken(user, 0)
	n.change(access.Change{Op: access.AddUser, User: user, Grants: grants, Password: password})
	n.change(access.Change{Op: access.CreateToken, User: user, Token: &token})
	n.tokens[user] = secret
}

// clientTLS returns a configuration with the certificate of a user, if that is not empty.
func (n *guardedNode) clientTLS(user string) *tls.Config {
	files := secure.Files{CA: n.tls.CA}
	if user != "" {
		files = must(n.authority.Client(user))
	}
	return must(secure.NewDialer(files, "", nil)).Config()
}

// gateway starts a gateway with the certificate of a user, and returns its address.
func (n *guardedNode) gateway(user string) string {
	c := newVisitor(n.t, n.Addr(), n.clientTLS(user), nil).native
	s := must(clients.Serve(clients.Config{
		Listen: "127.0.0.1:0", TLS: must(n.tls.Load(nil)),
		APIs: []clients.API{{Name: "http"}, {Name: "grpc"}, {Name: "redis"}},
	}, c.Service()))
	n.t.Cleanup(func() { _ = s.Close() })
	return s.Addr()
}

func (n *guardedNode) visitor(t *testing.T, address, user, by string) *visitor {
	from, certificate := new(core.Credentials), ""
	switch {
	case user == "anonymous":
	case by == "password":
		from.User, from.Password = user, "of "+user
	case by == "token":
		from.Token = n.tokens[user]
	default:
		certificate = user
	}
	return newVisitor(t, address, n.clientTLS(certificate), from)
}

func (v *visitor) want(route string, request any, want string) {
	v.t.Helper()
	if got := v.refusal(route, request); !strings.Contains(got, want) {
		v.t.Errorf("%s: got %s, want %s", route, got, want)
	}
}

func TestRefusedCommandIsNotInTheLog(t *testing.T) {
	n := startGuarded(t)
	before := n.Status().Groups[0].LastIndex
	v := n.visitor(t, n.Addr(), "read", "token")
	v.want("native session", nativeCall(core.RequestCommand, "put"), "may not call the command put")
	v.want("POST /set", `/set ["x",1]`, "may not call the command put")
	if after := n.Status().Groups[0].LastIndex; after != before {
		t.Errorf("the log has grown from %d to %d", before, after)
	}
}

func TestGatewayNeedsRightsOnlyForCertificates(t *testing.T) {
	n := startGuarded(t)
	v := n.visitor(t, n.gateway(""), "write", "token")
	v.want("POST /set", `/set ["x",1]`, "allowed")
	v.want("GET /readyz", "", "allowed")
	response := v.send("GET /status", "")
	defer response.Body.Close()
	if body := string(must(io.ReadAll(response.Body))); !strings.Contains(body, `"role":"voter"`) {
		t.Errorf("got only %s", body)
	}
	n.visitor(t, v.address, "admin", "certificate").want("GET /status", "", "unauthenticated")
	n.visitor(t, n.gateway("admin"), "read", "certificate").want("GET /status", "",
		"user admin may not forward")
}

func TestRevocationEndsStreams(t *testing.T) {
	n := startGuarded(t)
	native := n.visitor(t, n.Addr(), "read", "password")
	native.want("native status", client.Request{}, "allowed")
	var streams []*http.Response
	for _, address := range []string{n.Addr(), n.gateway("")} {
		for _, route := range []string{"GET /v1/watch-keys/", "GET /v1/queries/keys?follow"} {
			response := n.visitor(t, address, "read", "token").send(route, "")
			defer response.Body.Close()
			streams = append(streams, response)
		}
	}
	n.change(access.Change{
		Op: access.RevokeRole, User: "read", Grants: []access.Grant{{Role: access.Read}},
	})
	must(n.Call(t.Context(), "put", "hidden", 1))
	for _, s := range streams {
		text := string(must(io.ReadAll(s.Body)))
		if strings.Contains(text, "hidden") || !strings.Contains(text, "event: refused") {
			t.Errorf("%s: got %s", s.Request.URL, text)
		}
	}
	native.want("native status", client.Request{}, "forbidden")
}

// TestQueryThatWaitsForEnableIsRefused asks anonymously for the state after the next entry.
func TestQueryThatWaitsForEnableIsRefused(t *testing.T) {
	n := startGuarded(t)
	n.change(access.Change{Op: access.Disable})
	v, done := n.visitor(t, n.Addr(), "anonymous", ""), make(chan error, 1)
	query := nativeCall(core.RequestQuery, "len")
	must(v.native.Do(t.Context(), query))
	waiting := query
	waiting.Level, waiting.AtLeast = core.Stale, n.Status().Groups[0].LastIndex+1
	v.native.Go(context.Background(), waiting, func(_ client.Reply, err error) { done <- err })
	must(v.native.Do(t.Context(), query)) // on the same connection, so the other has arrived
	n.change(access.Change{Op: access.Enable})
	if err := <-done; !core.IsDenied(err) {
		t.Errorf("got %v", err)
	}
}

func TestQuotaOfConnectionsCountsAllProtocols(t *testing.T) {
	n := startGuarded(t)
	n.change(access.Change{Op: access.SetQuota, User: "read", Quota: access.Quota{Connections: 1}})
	v := n.visitor(t, n.Addr(), "read", "token")
	stream := v.send("GET /v1/watch", "")
	const busy = "user read exceeds the quota of 1 connections"
	n.visitor(t, n.Addr(), "read", "token").want("GET /get", "/get?key=x", busy)
	n.visitor(t, n.gateway(""), "read", "token").want("GET /get", "/get?key=x", busy)
	for _, path := range []string{"/v1/watch", "/v1/queries/get?k=x&follow"} {
		refused := n.visitor(t, n.Addr(), "read", "token").send("GET /v1/watch", path)
		if body := must(io.ReadAll(refused.Body)); !strings.Contains(string(body), `"busy"`) {
			t.Errorf("%s: got %s, want the code busy", path, body)
		}
		_ = refused.Body.Close()
	}
	n.visitor(t, n.Addr(), "write", "token").want("GET /get", "/get?key=x", "allowed")
	if _, err := v.plain.Status(t.Context(), n.Addr()); !errors.Is(err, core.ErrBusy) {
		t.Errorf("got %v", err)
	}
	_ = stream.Body.Close()
	v.want("native command", nativeCall(core.RequestQuery, "len"), "allowed") // after retries
}
