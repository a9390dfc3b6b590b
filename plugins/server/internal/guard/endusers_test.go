package guard

import (
	"log/slog"
	"net/http/httptest"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/issuer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/issuer/issuertest"
)

func TestEndUsersWaitForFeatureLevel3(t *testing.T) {
	from, key := new(issuertest.Issuer), issuertest.NewKey("1")
	from.Publish(key)
	server := httptest.NewServer(from)
	defer server.Close()
	from.URL = server.URL
	ann := &core.Credentials{Token: from.Token(key, nil)}

	w := newWorld(t)
	w.level = core.FeatureLevel2
	w.addUser("app", access.Write)
	w.enable()
	w.want(ann, write, "unauthenticated: the token is a JSON Web Token, and this node has no issuer")
	configs := map[string]issuer.Config{"app": {URL: from.URL, Audience: issuertest.Audience}}
	issuers, err := issuer.New(configs, w, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	_ = w.guard.Close()
	w.issuers = issuers
	w.restart()
	w.guard.Start()
	w.want(ann, write, "unauthenticated: end users are not possible while the cluster may")
	w.mu.Lock()
	w.level = core.FeatureLevel3
	w.mu.Unlock()
	w.want(ann, write, "ok")
	if got, forged := w.guard.OwnerOf(ann.Token), w.guard.OwnerOf(ann.Token+"A"); got == "" ||
		forged != "" {
		t.Errorf("the owners of a token and of a forged one: got %q and %q", got, forged)
	}

	entry := w.log[len(w.log)-1].Data
	if f := w.guard.AdmitAt(core.FeatureLevel2, core.RequestStamped, entry); f == nil ||
		f.Code != access.CodeNotUpgraded {
		t.Errorf("a leader at level 2: got %v", f)
	}
	if f := w.guard.AdmitAt(core.FeatureLevel3, core.RequestStamped, entry); f != nil {
		t.Errorf("a leader at level 3: got %v", f)
	}
}
