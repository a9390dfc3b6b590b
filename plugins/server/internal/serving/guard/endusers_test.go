package guard

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer/issuertest"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// newEndUser starts an issuer. It returns one of its end users, and a function that restarts a
// world so that they have the roles of its user app.
func newEndUser(t *testing.T) (_ *core.Credentials, trust func(*world)) {
	from, key := new(issuertest.Issuer), issuertest.NewKey("1")
	from.Publish(key)
	server := httptest.NewServer(from)
	t.Cleanup(server.Close)
	from.URL = server.URL
	return &core.Credentials{Token: from.Token(key, nil)}, func(w *world) {
		configs := map[string]issuer.Config{"app": {URL: from.URL, Audience: issuertest.Audience}}
		issuers, err := issuer.New(configs, w, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		_ = w.guard.Close()
		w.issuers = issuers
		w.restart()
		w.guard.Start()
	}
}

func TestEndUsersCannotEvaluate(t *testing.T) {
	ann, trust := newEndUser(t)
	w := newWorld(t)
	app := w.addUser("app", access.Write)
	w.enable()
	trust(w)
	eval := callOf(core.RequestQuery, core.Stale, reserved.Eval, "kv:len()")
	w.want(ann, write, "ok")
	w.want(ann, eval, "forbidden")
	w.want(nil, eval, "unauthenticated")
	before := len(w.machine.Access().Trail)
	w.want(app, eval, "ok")
	added := w.machine.Access().Trail[before:]
	if len(added) != 1 || added[0].User != "app" ||
		!strings.HasPrefix(added[0].Action, access.EvalNote) {
		t.Errorf("got the audit records %v", added)
	}
}

func TestEndUsersNeedAnIssuer(t *testing.T) {
	ann, trust := newEndUser(t)
	w := newWorld(t)
	w.addUser("app", access.Write)
	w.enable()
	w.want(ann, write, "unauthenticated: the token is a JWT, and this node has no issuer")
	trust(w)
	w.want(ann, write, "ok")
	if got, forged := w.guard.OwnerOf(ann.Token), w.guard.OwnerOf(ann.Token+"A"); got == "" ||
		forged != "" {
		t.Errorf("the owners of a token and of a forged one: got %q and %q", got, forged)
	}

	entry := w.log[len(w.log)-1].Data
	if f := admit(w.machine, core.DefaultGroup, core.RequestStamped, entry); f != nil {
		t.Errorf("the leader: got %v", f)
	}
}
