package server

import (
	"bufio"
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// batch sends lines to the route for batches.
func (n *issuingNode) batch(address, token string, lines ...string) *http.Response {
	return n.send(address, "POST /v1/batch", strings.Join(lines, "\n"), bearer(token)...)
}

// sessionLine opens a session, and returns the first line of its batches.
func (n *issuingNode) sessionLine(address, token string) string {
	var opened struct{ Session string }
	body := n.request(address, "POST /v1/sessions", bearer(token)...).Body
	if err := json.NewDecoder(body).Decode(&opened); err != nil {
		n.t.Fatal(err)
	}
	return `{"session":"` + opened.Session + `","done":0}`
}

func TestKeyIsReusedByAnotherTenant(t *testing.T) {
	n := startIssuing(t, endUserScript)
	create := directory.Request{Verb: directory.Create, Name: "who", Script: []byte(endUserScript)}
	must(n.Do(t.Context(), core.Request{Kind: core.RequestDirectory, Data: directory.Encode(create)}))
	must(n.Machine(t.Context(), "who")) // waits until it is ready
	n.change(access.Change{
		Op: access.GrantRole, User: "app", Grants: []access.Grant{{Role: access.Write, Machine: "who"}},
	})
	for key, to := range map[string]struct{ address, prefix string }{
		"node":    {n.Addr(), "POST /v1"},
		"gateway": {n.gateway(""), "POST /v1"},
		"named":   {n.Addr(), "POST /v1/machines/who"},
	} {
		visit := func(token string) *http.Response {
			return n.request(to.address, to.prefix+"/commands/visit", bearer(token, api.KeyName, key)...)
		}
		wantBody(t, visit(n.token("jti", "first")), "200 ", "of acme")
		for _, other := range []string{n.token("tenant", "globex"), n.token("tenant", nil)} {
			wantBody(t, visit(other), "422 ", "key_reused")
			line := `{"command":"visit","key":"` + key + `"}`
			wantBody(t, n.send(to.address, to.prefix+"/batch", line, bearer(other)...),
				"key_reused", `"outcome":"declined"`)
		}
		wantBody(t, visit(n.token("jti", "renewed")), "200 ", "of acme")
	}
	wantBody(t, n.request(n.Addr(), "POST /v1/commands/visit", bearer(n.token("jti", "last"))...),
		"of acme 3")
}

func TestTenantsShareASessionButNotItsResults(t *testing.T) {
	n := startIssuing(t, endUserScript)
	acme, globex := n.token("tenant", "acme"), n.token("tenant", "globex")
	for _, address := range []string{n.Addr(), n.gateway("")} {
		session := n.sessionLine(address, acme)
		wantBody(t, n.batch(address, acme, session, `{"command":"visit","seq":1}`), "of acme")
		wantBody(t, n.batch(address, globex, session, `{"command":"visit","seq":2}`), "of globex")
		for _, line := range []string{`{"command":"visit","seq":1}`, `{"command":"@withdraw","seq":1}`} {
			wantBody(t, n.batch(address, globex, session, line),
				"session_expired", `"outcome":"unknown"`)
			wantBody(t, n.batch(address, n.token("jti", "renewed"), session, line), "of acme")
		}
	}
}

func TestRetryAfterAChangeOfTheIssuersClaimsIsNeitherAppliedNorRefused(t *testing.T) {
	const keyed, numbered = `{"command":"visit","key":"k"}`, `{"command":"visit","seq":1}`
	n := startIssuing(t, endUserScript)
	token := n.token("role", "clerk")
	session := n.sessionLine(n.Addr(), token)
	wantBody(t, n.batch(n.Addr(), token, session, keyed, numbered), "of acme 1", "of acme 2")

	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	changed := n.config.Issuers["app"]
	changed.Claims = []string{"tenant", "role"}
	n.config.Issuers = map[string]Issuer{"app": changed}
	n.Node = must(Start(t.Context(), n.config))

	wantBody(t, n.batch(n.Addr(), token, keyed), "key_reused", `"outcome":"declined"`)
	wantBody(t, n.batch(n.Addr(), token, session, numbered), `"outcome":"unknown"`)
	wantBody(t, n.batch(n.Addr(), token, `{"command":"visit"}`), "of acme 3")
}

func TestBackupHasTheClaimsOfKeys(t *testing.T) {
	// How a snapshot has the claims {"tenant":"acme"}.
	const claims = "\x02\xa0\xc5\xe0\xca\xfa\x8a\xc0\xa8\xb9\x01"
	n := startIssuing(t, endUserScript)
	wantBody(t, n.batch(n.Addr(), n.token("sub", "ann"), `{"command":"visit","key":"k"}`), "of acme")
	asked := access.Encode(core.BackupRequest{Stream: 1})
	file := must(n.Do(t.Context(), core.Request{Kind: core.RequestBackup, Data: asked}))
	if !bytes.Contains(file.Result.Value, []byte(claims)) {
		t.Error("the backup lacks the claims")
	}
}

func TestTenantsFollowAQueryWithTheirOwnClaims(t *testing.T) {
	const script = `
local count = state.value("count", 0)
return {
  name = "who", version = 1,
  commands = { visit = function() count:set(count:get() + 1) end },
  queries = { me = function() return ctx.claims().tenant .. " " .. count:get() end },
}`
	n := startIssuing(t, script)
	streams := map[string]*bufio.Scanner{}
	for _, tenant := range []string{"acme", "globex"} {
		r := n.request(n.Addr(), "GET /v1/queries/me?follow", bearer(n.token("tenant", tenant))...)
		streams[tenant] = bufio.NewScanner(r.Body)
	}
	for _, count := range []string{" 0", " 1"} {
		for tenant, lines := range streams {
			for lines.Scan() && !strings.Contains(lines.Text(), `"value"`) {
			}
			if got := lines.Text(); !strings.Contains(got, tenant+count) {
				t.Errorf("got %q, want %s", got, tenant+count)
			}
		}
		wantBody(t, n.batch(n.Addr(), n.token("sub", "ann"), `{"command":"visit"}`), `"index"`)
	}
}
