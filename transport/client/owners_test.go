package client

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

func TestTokensShareOnlyOnceANodeHasVerifiedThem(t *testing.T) {
	config := Config{Endpoints: []string{"nobody:1"}}
	c, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	sibling, _ := c.Sibling(config)
	defer sibling.Close()
	taskOf := func(token string) *task {
		k := &task{op: wire.OpQuery, request: Request{Credentials: &core.Credentials{Token: token}}}
		if err := sibling.identify(k); err != nil {
			t.Fatal(err)
		}
		return k
	}
	var tokens int
	answered := func(claims string, r wire.Reply) (sharer, owner string) {
		tokens++
		token := fmt.Sprint("h.", base64.RawURLEncoding.EncodeToString([]byte(claims)), ".", tokens)
		_, _, _ = sibling.handleReply(taskOf(token), new(endpoint), &exchange{conn: new(conn)}, &r)
		return taskOf(token).sharer(), c.Guard().(core.TokenOwners).OwnerOf(token)
	}
	const bob = `{"iss":"i","sub":"bob"}`
	ok := wire.Reply{Outcome: wire.OutcomeOK}
	want, _ := answered(bob, ok)
	for i, k := range []struct {
		claims string
		reply  wire.Reply
		isBob  bool
	}{
		{bob, ok, true},
		{bob, wire.Reply{Outcome: wire.OutcomeBusy, Code: wire.CodeQuota}, true},
		{bob, wire.Reply{Outcome: wire.OutcomeFailure, Code: core.CodeForbidden}, true},
		{bob, wire.Reply{Outcome: wire.OutcomeFailure, Code: "empty", Index: 7}, true},
		{bob, wire.Reply{Outcome: wire.OutcomeFailure, Code: core.CodeUnauthenticated, Index: 7}, false},
		{bob, wire.Reply{Outcome: wire.OutcomeBusy}, false},
		{`{"iss":"j","sub":"bob"}`, ok, false},
		{`{"iss":"i","sub":"eve","SUB":"bob"}`, ok, false},
	} {
		sharer, owner := answered(k.claims, k.reply)
		if (sharer == want) != k.isBob || (owner == want) != k.isBob {
			t.Errorf("%d: counts as bob: %v and %v, want %v", i, sharer == want, owner == want, k.isBob)
		}
	}
}

func TestOwnersKeepOnlyTheNewestTokens(t *testing.T) {
	var o owners
	for i := range 2*ownersPerGeneration + 1 {
		o.add(fmt.Sprint(i), "bob")
	}
	if o.find("0") != "" || o.find(fmt.Sprint(ownersPerGeneration)) == "" {
		t.Errorf("%d and %d tokens are kept", len(o.former), len(o.newer))
	}
}

func TestJWTIsEncodedOnce(t *testing.T) {
	c, err := New(Config{Endpoints: []string{"nobody:1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	k := &task{request: Request{Credentials: &core.Credentials{Token: "a.b.c", Address: "a:1"}}}
	again := *k
	_, _ = c.identify(k), c.identify(&again)
	if &k.credentials[0] != &again.credentials[0] {
		t.Error("two requests do not share the encoded token")
	}
	for i := range 2 * maxPreparedBytes / core.MaxCredentialLength {
		_, _ = c.owners.prepare(fmt.Sprint("a.b.", i))
	}
	if got, most := len(c.owners.prepared), maxPreparedBytes/core.MaxCredentialLength; got > most {
		t.Errorf("%d tokens are kept, want at most %d", got, most)
	}
}
