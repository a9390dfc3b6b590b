package server

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer/issuertest"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const endUserScript = `
local count = state.value("count", 0)
local function me()
  local claims = ctx.claims()
  return ctx.user() .. " of " .. (claims and claims.tenant or "none")
end
return {
  name = "who", version = 1,
  commands = {
    visit = function() count:set(count:get() + 1) return me() .. " " .. count:get() end,
  },
  queries = { me = me },
}`

var appGrants = []access.Grant{{Role: access.Admin}, {Role: access.Read, On: "topic:*"}}

// issuingNode is a guardedNode with the issuer app, whose end users have appGrants.
type issuingNode struct {
	*guardedNode
	issuer *issuertest.Issuer
	key    jose.JSONWebKey
}

// startIssuing starts a node with a script; empty is the machine kv.
func startIssuing(t *testing.T, script string) *issuingNode {
	n := &issuingNode{issuer: new(issuertest.Issuer), key: issuertest.NewKey("1")}
	n.issuer.Publish(n.key)
	server := httptest.NewServer(n.issuer)
	t.Cleanup(server.Close)
	n.issuer.URL = server.URL
	c := Config{Issuers: map[string]Issuer{
		"app": {URL: server.URL, Audience: issuertest.Audience, Claims: []string{"tenant"}},
	}}
	if script != "" {
		file := filepath.Join(t.TempDir(), "who.lua")
		if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
		c.Machine.Options = map[string]string{"script": file}
	}
	n.guardedNode = startGuardedWith(t, c)
	n.add("app", appGrants...)
	return n
}

// token returns a token of the tenant acme that is too long for a field of the native protocol.
func (n *issuingNode) token(claim string, value any) string {
	return n.issuer.Token(n.key, map[string]any{
		"tenant": "acme", "padding": strings.Repeat("p", 1500), claim: value,
	})
}

// request sends "METHOD /path" with pairs of a header and its value.
func (n *issuingNode) request(address, route string, header ...string) *http.Response {
	return n.send(address, route, "", header...)
}

// send is request with a body.
func (n *issuingNode) send(address, route, body string, header ...string) *http.Response {
	method, path, _ := strings.Cut(route, " ")
	r := must(http.NewRequestWithContext(n.t.Context(), method, "https://"+address+path,
		strings.NewReader(body)))
	r.Header.Set("Raft-Timeout", "1m")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	c := http.Client{Timeout: time.Minute, Transport: &http.Transport{
		TLSClientConfig: n.clientTLS(""), DisableKeepAlives: true,
	}}
	response := must(c.Do(r))
	n.t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

// wantBody checks that the status and the body of a response have all these texts.
func wantBody(t *testing.T, r *http.Response, texts ...string) {
	t.Helper()
	got := fmt.Sprint(r.StatusCode, " ", string(must(io.ReadAll(r.Body))))
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", r.Request.URL.Path, got, want)
		}
	}
}

func bearer(token string, more ...string) []string {
	return append([]string{"Authorization", "Bearer " + token}, more...)
}

func TestEndUsersHaveTheirOwnNamesClaimsAndKeys(t *testing.T) {
	n, count := startIssuing(t, endUserScript), 0
	secrets := []string{"padding"} // and the start of each part of a token
	for _, address := range []string{n.Addr(), n.gateway("")} {
		for _, subject := range []string{"ann", "admin", strings.Repeat("s", access.MaxSubject)} {
			token, me := n.token("sub", subject), "app:"+subject+" of acme"
			wantBody(t, n.request(address, "GET /v1/queries/me", bearer(token)...), me)
			for _, key := range [][]string{nil, {api.KeyName, address}} {
				count++
				wantBody(t, n.request(address, "POST /v1/commands/visit", bearer(token, key...)...),
					fmt.Sprint(me, " ", count))
			}
			renewed := n.issuer.Token(n.key, map[string]any{"sub": subject, "tenant": "acme"})
			for part := range strings.SplitSeq(token+"."+renewed, ".") {
				secrets = append(secrets, part[:16]) // less would match a salt by chance
			}
			again := bearer(renewed, api.KeyName, address)
			wantBody(t, n.request(address, "POST /v1/commands/visit", again...), fmt.Sprint(me, " ", count))
		}
		count++
		wantBody(t, n.request(address, "POST /v1/commands/visit", bearer(n.tokens["write"])...),
			"write of none")
	}
	page := must(n.Log(t.Context(), 1, n.Status().Groups[0].LastIndex+1))
	var log strings.Builder
	for _, e := range page.Entries {
		log.Write(e.Data)
	}
	if !strings.Contains(log.String(), `{"tenant":"acme"}`) {
		t.Errorf("the log lacks the claims to keep: %q", &log)
	}
	for _, secret := range secrets {
		if strings.Contains(log.String(), secret) {
			t.Errorf("the log has %s of a token: %q", secret, &log)
		}
	}
}

func TestEndUsersGetOnlyCommandsQueriesAndTopics(t *testing.T) {
	n := startIssuing(t, "")
	for _, address := range []string{n.Addr(), n.gateway("front")} {
		v := newVisitor(t, address, n.clientTLS(""), &core.Credentials{Token: n.token("sub", "root")})
		for _, row := range routeRoles {
			r, isNative := row.request.(client.Request)
			if isNative && address != n.Addr() {
				continue
			}
			want, a := "forbidden: user app:root may not ", api.Rules[row.route].Action
			if (a.Kind == "" || access.IsForEndUsers(a)) && !strings.Contains(string(r.Data), "@") {
				want = "allowed"
			}
			if got := v.refusal(row.route, row.request); !strings.HasPrefix(got, want) {
				t.Errorf("%s %v: got %s, want %s", row.route, row.request, got, want)
			}
		}
	}
}

func TestBadTokensAreRefusedBeforeTheLog(t *testing.T) {
	n := startIssuing(t, endUserScript)
	good := n.token("sub", "ann")
	none := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." +
		strings.Split(good, ".")[1] + "."
	before := n.Status().Groups[0].LastIndex
	const visit = "POST /v1/commands/visit"
	for _, address := range []string{n.Addr(), n.gateway("")} {
		for want, token := range map[string]string{
			"asymmetric": none, "another audience": n.token("aud", "other"),
			"no exp claim": n.token("exp", nil), "has expired": n.token("exp", 1),
			"signature of the token is wrong": n.issuer.Token(issuertest.NewKey("1"), nil),
		} {
			wantBody(t, n.request(address, visit, bearer(token)...), "401 ", want)
		}
		for _, route := range []string{visit + "?", "GET /v1/watch?", "GET /v1/queries/me?follow&"} {
			wantBody(t, n.request(address, route+"access_token="+good), "401 ", "a token in a URL")
		}
		for _, route := range []string{visit, visit + "?follow", "GET /v1/queries/me",
			"POST /v1/queries/me?follow", "POST /v1/stream-cookie"} {
			wantBody(t, n.request(address, route, "Cookie", "tidelock_stream="+good), "401 ",
				"only streams accept the cookie")
		}
		wantBody(t, n.request(address, "GET /v1/watch", "Cookie", "tidelock_stream="+n.tokens["read"]),
			"401 ")
	}
	if after := n.Status().Groups[0].LastIndex; after != before {
		t.Errorf("the log has grown from %d to %d", before, after)
	}
}

func TestLongestTokenPassesAndALongerOneIsRefusedForItsSize(t *testing.T) {
	n := startIssuing(t, "")
	var longest string
	for size := 10_000; len(longest) < core.MaxJWTLength-1; size++ { // base64 skips some lengths
		longest = n.token("groups", strings.Repeat("g", size))
	}
	longer := longest + "AA"
	refusal := fmt.Sprintf("token has %d bytes, at most 16384", len(longer))
	query := nativeCall(core.RequestQuery, "len")
	native := newVisitor(t, n.Addr(), n.clientTLS(""), &core.Credentials{Token: longest})
	native.want("native session", query, "allowed")
	query.Credentials = &core.Credentials{Token: longer}
	if _, err := native.native.Do(t.Context(), query); !strings.Contains(fmt.Sprint(err), refusal) {
		t.Errorf("native: got %v", err)
	}
	for _, address := range []string{n.Addr(), n.gateway("")} {
		v := newVisitor(t, address, n.clientTLS(""), &core.Credentials{Token: longest})
		for token, want := range map[string]string{longest: "allowed", longer: refusal} {
			v.from, v.header = &core.Credentials{Token: token}, "Bearer "+token
			v.want("GET /get", "/get?key=x", want)
			v.want(sharedRoute, `/v1/batches {"query":"len"}`, want)
			v.want("/tidelock.v1.Machine/Query", &apipb.Request{Name: "len"}, want)
			if got := v.redis("len"); token == longer && !strings.Contains(got, refusal) ||
				token == longest && got != "+OK\r\n:0\r\n+OK\r\n" {
				t.Errorf("Redis, %d bytes: got %q", len(token), got)
			}
		}
		wantBody(t, n.request(address, "GET /get?key=x", bearer(strings.Repeat("t", 300))...), "401 ",
			"the token has 300 bytes, at most 255 unless it is a JWT")
	}
}

func TestNewKeyIsFetchedAndWithdrawnKeyRefused(t *testing.T) {
	n := startIssuing(t, endUserScript)
	old := n.token("sub", "ann")
	wantBody(t, n.request(n.Addr(), "GET /v1/queries/me", bearer(old)...), "app:ann")
	n.key = issuertest.NewKey("2")
	n.issuer.Publish(n.key)
	wantBody(t, n.request(n.Addr(), "GET /v1/queries/me", bearer(n.token("sub", "bob"))...), "app:bob")
	wantBody(t, n.request(n.Addr(), "GET /v1/queries/me", bearer(old)...), "401 ", "not signed by")
}

func TestIssuerThatIsDownHurtsOnlyNewKeys(t *testing.T) {
	n := startIssuing(t, endUserScript)
	wantBody(t, n.request(n.Addr(), "GET /v1/queries/me", bearer(n.token("sub", "ann"))...), "app:ann")
	n.issuer.SetDown(true)
	unknown := n.issuer.Token(issuertest.NewKey("2"), nil)
	wantBody(t, n.request(n.Addr(), "POST /v1/stream-cookie", bearer(unknown)...), "503 ",
		"the keys of the issuer app cannot be fetched")
	wantBody(t, n.request(n.Addr(), "GET /v1/queries/me", bearer(n.token("sub", "bob"))...), "app:bob")
}

func TestEndUsersFollowTheRolesAndTheQuotaOfTheStoredUser(t *testing.T) {
	n := startIssuing(t, "")
	as := func(subject string) *visitor {
		return newVisitor(t, n.Addr(), n.clientTLS(""), &core.Credentials{Token: n.token("sub", subject)})
	}
	n.change(access.Change{Op: access.SetQuota, User: "app", Quota: access.Quota{Connections: 1}})
	ann := as("ann")
	ann.want("native session", nativeCall(core.RequestCommand, "put"), "allowed")
	own := as("ann").send("GET /v1/queries/keys?follow", "")
	ann.want("GET /get", "/get?key=x", "user app:ann exceeds the quota of 1 connections")
	_ = own.Body.Close()
	stream := as("bob").send("GET /v1/queries/keys?follow", "")
	defer stream.Body.Close()
	n.change(access.Change{
		Op: access.RevokeRole, User: "app", Grants: appGrants,
	})
	wantBody(t, stream, "200 ", "event: refused", "user app:bob may not")
	ann.want("native session", nativeCall(core.RequestCommand, "put"), "forbidden")
	n.change(access.Change{Op: access.RemoveUser, User: "app"})
	as("eve").want("GET /get", "/get?key=x", "there is no user app")
}

func TestStreamsAcceptTheCookieUntilTheTokenExpires(t *testing.T) {
	n := startIssuing(t, endUserScript)
	addresses := []string{n.Addr(), n.gateway("")}
	for _, address := range addresses {
		token := n.token("sub", "ann")
		c := n.request(address, "POST /v1/stream-cookie", bearer(token)...).Cookies()
		if len(c) != 1 || c[0].Name != "tidelock_stream" || c[0].Value != token || !c[0].HttpOnly ||
			!c[0].Secure || c[0].SameSite != http.SameSiteStrictMode || c[0].MaxAge/3600 != 47 {
			t.Fatalf("got %v", c)
		}
		if c = n.request(address, "DELETE /v1/stream-cookie").Cookies(); len(c) != 1 || c[0].MaxAge >= 0 {
			t.Errorf("got %v", c)
		}
		wantBody(t, n.request(address, "POST /v1/stream-cookie", bearer(n.tokens["read"])...), "400 ")
		long := n.token("more", strings.Repeat("m", 2000))
		wantBody(t, n.request(address, "POST /v1/stream-cookie", bearer(long)...), "at most 4080")
	}
	for life, isOpen := int64(2), false; !isOpen; life *= 2 { // until all begin in time
		expires := time.Now().Unix() + life
		cookie := "tidelock_stream=" + n.token("exp", expires)
		var streams []*http.Response
		for _, address := range addresses {
			for _, route := range []string{"GET /v1/watch/paid", "GET /v1/queries/me?follow"} {
				streams = append(streams, n.request(address, route, "Cookie", cookie))
			}
		}
		if isOpen = time.Now().Unix() < expires; isOpen {
			for _, s := range streams {
				wantBody(t, s, "200 ", "event: refused", "the token has expired")
			}
		}
	}
}

func TestEndUsersHaveTheGrantsOfTheirIssuerForAMachine(t *testing.T) {
	n := startIssuing(t, "")
	create := directory.Request{Verb: directory.Create, Name: "who", Script: []byte(endUserScript)}
	must(n.Do(t.Context(), core.Request{Kind: core.RequestDirectory, Data: directory.Encode(create)}))
	must(n.Machine(t.Context(), "who")) // waits until it is ready
	n.change(access.Change{Op: access.GrantRole, User: "app",
		Grants: []access.Grant{{Role: access.Write}, {Role: access.Read, Machine: "who"}}})
	const visit, me = "POST /v1/machines/who/commands/visit", "GET /v1/machines/who/queries/me"
	ann, bob := n.token("sub", "ann"), n.token("sub", "bob")
	wantBody(t, n.request(n.Addr(), visit, bearer(ann)...), "403 ") // admin opens only default
	n.change(access.Change{Op: access.GrantRole, User: "app",
		Grants: []access.Grant{{Role: access.Admin, EveryEndUser: true}}})
	for range 2 {
		wantBody(t, n.request(n.Addr(), visit, bearer(ann, api.KeyName, "k")...), "app:ann of acme 1")
		wantBody(t, n.request(n.Addr(), visit, bearer(bob, api.KeyName, "k")...), "app:bob of acme 2")
	}
	wantBody(t, n.request(n.Addr(), "GET /v1/machines/who/state", bearer(ann)...), "403")
	revoke := core.Request{Kind: core.RequestAccess, Data: access.Encode(access.Request{
		Change: &access.Change{
			Op: access.RevokeRole, User: "app", Grants: appGrants,
		},
	})}
	// On a slow disk the machine confirms it late. The only node has the change nevertheless.
	if _, err := n.Do(t.Context(), revoke); err != nil &&
		!errors.Is(err, &core.Failure{Code: access.CodePending}) {
		t.Fatal(err)
	}
	wantBody(t, n.request(n.Addr(), me, bearer(ann)...), "app:ann of acme")
	wantBody(t, n.request(n.Addr(), visit, bearer(ann)...),
		"user app:ann may not call the command visit on machine who")
}

func TestRoleWithoutTopicsLetsEndUsersFollowButNotWatch(t *testing.T) {
	n := startIssuing(t, "")
	n.change(access.Change{Op: access.RevokeRole, User: "app", Grants: appGrants[1:]})
	for _, address := range []string{n.Addr(), n.gateway("front")} {
		v := newVisitor(t, address, n.clientTLS(""), &core.Credentials{Token: n.token("sub", "ann")})
		watches := 0
		for _, row := range routeRoles {
			if api.Rules[row.route].Action.Kind == access.Topic {
				watches++
				v.want(row.route, row.request, "end users get only the topics that a grant names")
			}
		}
		if watches == 0 {
			t.Error("no route watches a topic")
		}
		stream := v.send("GET /v1/queries/keys?follow", "")
		wantText(t, must(bufio.NewReader(stream.Body).ReadString('}')), `"value"`)
		_ = stream.Body.Close()
	}
}

func TestEndUsersMayNotNameAReservedTopic(t *testing.T) {
	n := startIssuing(t, endUserScript)
	for _, address := range []string{n.Addr(), n.gateway("")} {
		wantBody(t, n.request(address, "GET /v1/watch/@timer", bearer(n.token("sub", "ann"))...),
			"403 ", "user app:ann may not watch the topic @timer")
	}
}

func TestNodesAndGatewaysNameTheClaimsOfAnIdentity(t *testing.T) {
	n := startIssuing(t, endUserScript)
	for address, id := range map[string]string{n.Addr(): "1", n.gateway(""): ""} {
		for token, want := range map[string]string{
			n.token("sub", "ann"): `200 {"claims":["iss","sub","tenant"]}`,
			n.token("exp", 1):     "401 ",
			n.tokens["write"]:     `200 {"claims":[]}`,
		} {
			r := n.request(address, "GET /v1/identity", bearer(token)...)
			wantBody(t, r, want)
			if got := r.Header.Get("Raft-Node"); got != id {
				t.Errorf("got node %q, want %q", got, id)
			}
		}
		wantBody(t, n.request(address, "POST /v1/sessions", bearer(n.token("sub", "ann"))...),
			`"idle_ms":10000,`, `"keep_ms":3500000`)
	}
}
