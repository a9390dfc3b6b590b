package server

import (
	"context"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// asToken makes the calls of a shared client with a token.
type asToken struct {
	*tidelock.Client
	token string
}

func (a asToken) Do(ctx context.Context, r core.Request) (core.Reply, error) {
	r.Credentials = &core.Credentials{Token: a.token}
	return a.Client.Do(ctx, r)
}

func TestGoClientKeepsTheTenantsOfOneSubjectApart(t *testing.T) {
	n := startIssuing(t, endUserScript)
	for _, address := range []string{n.Addr(), n.hostGateway()} {
		own := &core.Credentials{Token: n.token("tenant", "own")}
		c := must(tidelock.DialConfig(t.Context(), tidelock.Config{
			Endpoints: []string{address}, TLS: n.clientTLS(""), Credentials: own,
		}))
		defer c.Close()
		for followed, err := range tidelock.Follow[string](t.Context(), c, "me") {
			if err != nil || !strings.HasSuffix(followed, " of own") {
				t.Errorf("follow: got %q, %v, want the tenant own", followed, err)
			}
			for _, tenant := range []string{"acme", "initech", "acme"} {
				as := asToken{c, n.token("tenant", tenant)}
				wantText(t, must(tidelock.Call[string](t.Context(), as, "visit")), " of "+tenant)
				wantText(t, must(tidelock.Query[string](t.Context(), as, "me")), " of "+tenant)
			}
			break
		}
		own.Token = n.token("tenant", "later") // the client has a copy
		wantText(t, must(tidelock.Call[string](t.Context(), c, "visit")), " of own")
	}
}
