package client_test

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func jwtOf(claims string) string {
	return "h." + base64.RawURLEncoding.EncodeToString([]byte(`{"iss":"i",`+claims+"}")) + ".s"
}

// inTurn returns a token function that repeats its last token, and fails for the token "fail".
func inTurn(tokens ...string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) {
		token := tokens[0]
		if len(tokens) > 1 {
			tokens = tokens[1:]
		}
		if token == "fail" {
			return "", errors.New("the issuer is down")
		}
		return token, nil
	}
}

func TestRetryKeepsTheIdentityOfTheFirstToken(t *testing.T) {
	ann := jwtOf(`"sub":"ann","tenant":"a","exp":1`)
	rejected := &core.Reply{Result: core.Result{Failure: &core.Failure{Code: "unauthenticated"}}}
	busy := &core.Reply{Err: core.ErrBusy}
	for name, k := range map[string]struct {
		first, second string
		answer        *core.Reply // to the first attempt; nil: none
		sent          int         // which token the second attempt has; zero: there is none
		want          error
	}{
		"renewed":           {ann, jwtOf(`"sub":"ann","tenant":"a","exp":2`), nil, 2, nil},
		"rejected":          {ann, jwtOf(`"sub":"ann","tenant":"a","exp":2`), rejected, 2, nil},
		"unrelated claim":   {ann, jwtOf(`"sub":"ann","tenant":"a","sid":2`), busy, 2, nil},
		"token of the user": {"tl.ann.1", "tl.ann.2", busy, 2, nil},
		"function fails":    {ann, "fail", busy, 1, nil},
		"not renewed":       {ann, ann, rejected, 0, rejected.Result.Failure},
		"other tenant":      {ann, jwtOf(`"sub":"ann","tenant":"b"`), busy, 0, rejected.Result.Failure},
		"no tenant":         {ann, jwtOf(`"sub":"ann"`), rejected, 0, rejected.Result.Failure},
		"other subject":     {ann, jwtOf(`"sub":"bo","tenant":"a"`), nil, 0, core.ErrUnknownOutcome},
		"other user":        {"tl.ann.1", "tl.bo.1", busy, 0, rejected.Result.Failure},
		"other secret":      {"one", "two", busy, 0, rejected.Result.Failure},
		"logout":            {ann, "", busy, 0, rejected.Result.Failure},
		"login":             {"", ann, busy, 0, rejected.Result.Failure},
	} {
		inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
			var mu sync.Mutex // an attempt without an answer does not order the accesses
			var sent []string
			nodes[0].set(func(r core.Request) *core.Reply {
				mu.Lock()
				defer mu.Unlock()
				if r.Kind == core.RequestAccess {
					who := access.Identity{ClaimNames: []string{"iss", "sub", "tenant"}}
					return &core.Reply{Result: core.Result{Value: access.Encode(who)}}
				}
				if sent = append(sent, r.Credentials.Key().Token); len(sent) == 1 {
					return k.answer
				}
				return nodes[0].echo(r)
			})
			c := open(t, client.Config{
				Endpoints: nodes.addrs(), Dial: n.dial, Token: inTurn(k.first, k.second),
				Credentials: &core.Credentials{Token: "tl.admin.1"}, AttemptTimeout: time.Second,
			})
			_, err := c.Do(t.Context(), client.Request{Kind: core.RequestKeyed})
			mu.Lock()
			defer mu.Unlock()
			want := [][]string{{k.first}, {k.first, k.first}, {k.first, k.second}}[k.sent]
			if !errors.Is(err, k.want) || !slices.Equal(sent, want) {
				t.Errorf("%s: got %v after %q, want %v after %q", name, err, sent, k.want, want)
			}
		})
	}
}

func TestRequestWithoutATokenIsNotSent(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Token: inTurn("fail")})
		done := make(chan error, 1)
		c.Go(context.Background(), put("x"), func(_ client.Reply, err error) { done <- err })
		err := <-done
		if !errors.Is(err, client.ErrNoToken) || !strings.Contains(err.Error(), "issuer is down") ||
			nodes[0].asked.Load() > 0 {
			t.Errorf("got %v after %d requests", err, nodes[0].asked.Load())
		}
	})
}
