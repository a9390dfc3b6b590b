package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// renewedClaims differ between a JSON Web Token and its renewal.
var renewedClaims = []string{"iat", "exp", "nbf", "jti"}

// bearer holds the newest token of one identity. The first token sets that identity.
type bearer struct{ token atomic.Pointer[string] }

// KeepIdentity returns a context whose requests all keep the identity of the first token that
// Config.Token returns for any of them, as the attempts of one request do. Without Config.Token it
// returns ctx.
func (c *Client) KeepIdentity(ctx context.Context) context.Context {
	if c.config.Token == nil {
		return ctx
	}
	return context.WithValue(ctx, c.owners, c.bearerOf(ctx)) // views share the key
}

// bearerOf returns the bearer that KeepIdentity has added to ctx, or a new one.
func (c *Client) bearerOf(ctx context.Context) *bearer {
	if b, ok := ctx.Value(c.owners).(*bearer); ok {
		return b
	}
	return new(bearer)
}

// askToken gives a task with a bearer the token for its next attempt. The task keeps the last token
// while Config.Token fails, or while no node says whether a new token has the same identity.
func (c *Client) askToken(ctx context.Context, t *task) error {
	t.begun = time.Time{}
	limited, cancel := context.WithDeadline(ctx, t.deadline)
	defer cancel()
	token, err := c.config.Token(limited)
	if err == nil {
		t.bearer.token.CompareAndSwap(nil, new(token))
	}
	last := t.bearer.token.Load()
	if last == nil {
		return fmt.Errorf("%w: %w", ErrNoToken, err)
	}
	if err == nil && token != *last {
		switch isSame, err := c.haveOneIdentity(limited, *last, token); {
		case isSame:
			last = new(token)
			t.bearer.token.Store(last)
		case err == nil && t.unknown != nil:
			return t.unknown
		case err == nil:
			return &core.Failure{
				Code:    core.CodeUnauthenticated,
				Message: "the token is missing now, or has another identity than the first one",
			}
		}
	}
	t.request.Credentials = &core.Credentials{Token: *last}
	return c.identify(t)
}

// haveOneIdentity reports whether two different tokens stand for the same user with the same
// claims. Only a node knows which claims of an issuer count, so it asks one if any differ.
func (c *Client) haveOneIdentity(ctx context.Context, last, next string) (bool, error) {
	if user := access.TokenUser(last); user != "" {
		return user == access.TokenUser(next), nil
	}
	before, after := claimsOf(last), claimsOf(next)
	differs := func(name string) bool { return !bytes.Equal(before[name], after[name]) }
	if before["sub"] == nil || subjectOf(last) != subjectOf(next) {
		return false, nil
	}
	isRenewal := true
	for _, claims := range [...]map[string]json.RawMessage{before, after} {
		for name := range claims {
			if differs(name) && !slices.Contains(renewedClaims, name) {
				isRenewal = false
			}
		}
	}
	if isRenewal {
		return true, nil
	}
	check := access.Request{Check: new(access.Operation(access.Describe))}
	reply, err := c.Do(ctx, Request{
		Kind: core.RequestAccess, Data: access.Encode(check),
		Credentials: &core.Credentials{Token: next},
	})
	var who access.Identity
	if err == nil {
		err = json.Unmarshal(reply.Value, &who)
	}
	return len(who.ClaimNames) > 0 && !slices.ContainsFunc(who.ClaimNames, differs), err
}

// attemptWithRenewal repeats an attempt with a new token if a node rejects the token of a bearer:
// once, and then only after attempts in which a token had time to expire.
func (c *Client) attemptWithRenewal(ctx context.Context, t *task) (Reply, bool, error) {
	for isFirst := true; ; isFirst = false {
		t.isRejected = false
		reply, final, err := c.attempt(ctx, t)
		if t.bearer == nil || !t.isRejected {
			return reply, final, err
		}
		if !isFirst && time.Since(t.asked) < wire.SlowTime {
			return reply, final, err
		}
		rejected := t.request.Credentials.Token
		if err := c.askToken(ctx, t); err != nil {
			return Reply{}, true, err
		}
		if t.request.Credentials.Token == rejected {
			return reply, final, err
		}
	}
}
