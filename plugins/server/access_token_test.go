package server

import (
	"context"
	"crypto/sha256"
	"errors"
	"iter"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const signedScript = `
local count = state.value("count", 0)
local function me() return ctx.user() .. " " .. count:get() end
return {
  name = "signed", version = 1,
  commands = {
    visit = function() count:set(count:get() + 1) emit("visited", me()) return me() end,
    await = function(n) if count:get() < n then return wait({ "visited" }) end return me() end,
  },
  queries = { me = me },
}`

// browser has the token of one user of a backend.
type browser struct{ token atomic.Pointer[string] }

type browserKey struct{}

// login returns the context of a user's requests.
func (b *browser) login(t *testing.T, token string) context.Context {
	b.token.Store(&token)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return context.WithValue(ctx, browserKey{}, b)
}

// backend returns a client with the certificate of an admin, and the tokens of browsers.
func (n *issuingNode) backend() *tidelock.Client {
	c := must(tidelock.DialConfig(n.t.Context(), tidelock.Config{
		Endpoints: []string{n.Addr()}, TLS: n.clientTLS("admin"), Timeout: time.Minute,
		Token: func(ctx context.Context) (string, error) {
			return *ctx.Value(browserKey{}).(*browser).token.Load(), nil
		},
	}))
	n.t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestMissingTokenDoesNotGetTheRightsOfTheClient(t *testing.T) {
	c, ctx := startIssuing(t, signedScript).backend(), new(browser).login(t, "")
	_, errOfCall := tidelock.Call[string](ctx, c, "visit")
	_, errOfView := tidelock.Query[string](ctx, c.On(core.DefaultMachine), "me")
	next, stop := iter.Pull2(tidelock.Watch[string](ctx, c, "visited"))
	defer stop()
	_, errOfWatch, _ := next()
	for i, err := range []error{errOfCall, errOfView, errOfWatch} {
		if !errors.Is(err, &core.Failure{Code: core.CodeUnauthenticated}) {
			t.Errorf("%d: got %v, want a refusal", i, err)
		}
	}
}

func TestStreamsAndWaitsOutliveTheirFirstToken(t *testing.T) {
	n, user := startIssuing(t, signedScript), new(browser)
	c, ctx := n.backend(), user.login(t, n.tokens["admin"])
	other := new(browser).login(t, n.token("sub", "bo"))
	events, stop := iter.Pull2(tidelock.Watch[string](ctx, c, "visited"))
	defer stop()
	results, stop := iter.Pull2(tidelock.Follow[string](ctx, c, "me"))
	defer stop()
	if got, err, _ := results(); got != "admin 0" {
		t.Fatalf("got %q, %v", got, err)
	}
	waited := make(chan string, 1)
	go func() { // ends with the visit
		got, _ := tidelock.Wait[string](ctx, c, time.Minute, "await", 1)
		waited <- got
	}()
	secret, token := access.NewToken("admin", 0)
	n.change(access.Change{Op: access.CreateToken, User: "admin", Token: &token})
	first := sha256.Sum256([]byte(*user.token.Swap(&secret)))
	n.change(access.Change{Op: access.RevokeToken, TokenID: access.Token{Hash: first[:]}.ID()})
	must(tidelock.Call[string](other, c, "visit"))
	if got, err, _ := events(); got.Value != "app:bo 1" {
		t.Errorf("watch: got %q, %v", got.Value, err)
	}
	if got, err, _ := results(); got != "admin 1" {
		t.Errorf("follow: got %q, %v", got, err)
	}
	if got := <-waited; got != "admin 1" {
		t.Errorf("wait: got %q", got)
	}
}

func TestStreamsEndWithTheirIdentity(t *testing.T) {
	n := startIssuing(t, signedScript)
	c, other := n.backend(), new(browser).login(t, n.tokens["admin"])
	for _, k := range []struct {
		second string
		isSame bool
	}{
		{n.token("sid", 2), true},
		{n.token("tenant", "other"), false},
		{n.token("sub", "bo"), false},
		{n.tokens["admin"], false},
		{"", false},
	} {
		user := new(browser)
		ctx := user.login(t, n.token("sid", 1))
		events, stopEvents := iter.Pull2(tidelock.Watch[string](ctx, c, "visited"))
		results, stopResults := iter.Pull2(tidelock.Follow[string](ctx, c, "me"))
		_, _, _ = results()
		user.token.Store(&k.second)
		must(tidelock.Call[string](other, c, "visit"))
		_, errOfWatch, _ := events()
		_, errOfFollow, _ := results()
		for _, err := range []error{errOfWatch, errOfFollow} {
			if (err == nil) != k.isSame || core.IsDenied(err) == k.isSame {
				t.Errorf("same identity: %v: got %v", k.isSame, err)
			}
		}
		stopEvents()
		stopResults()
	}
}
