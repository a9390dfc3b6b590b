package whole_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// loosely is a cluster at level 9 whose user web has loose grants. Only node 3 has that issuer.
type loosely struct {
	*whole.World
	t      *testing.T
	issuer *rules.Issuer
}

func withLooseGrants(t *testing.T, test func(loosely)) {
	l, hasIssuer := loosely{t: t}, false
	three := whole.Part{Name: "three-nodes", Prepare: func(w *whole.World) {
		w.Options.Nodes = 3
	}, Configure: func(_ *whole.World, c *server.Config) {
		if hasIssuer && c.ID == 3 {
			c.Issuers = map[string]server.Issuer{
				"web": {URL: l.issuer.URL(), Audience: rules.IssuerAudience, Dial: c.DialAPI},
			}
		}
	}}
	plan := whole.Plan{Seed: 1, Parts: []whole.Part{three}}
	result := whole.RunScenario(t, plan, nil, func(w *whole.World) {
		l.World, l.issuer = w, rules.NewIssuer("web", w.NewAddr())
		w.Cleanup(w.Serve(l.issuer.Addr, l.issuer))
		w.Allow("issuers_differ", "unlimited_users")
		setups.Lower(w)
		w.CreateMachine("t-1", rules.Script(1), 3)
		w.Must("user add web --role write --no-password")
		w.Must("role grant web read --on-machine t-*")
		users, err := rules.NewOperator(w.Clients(), w.Truth).EnableAccess(context.Background())
		w.Check(err)
		w.SetUsers(users)
		hasIssuer = true
		l.restart()
		test(l)
	})
	for _, v := range brokenRules(result) {
		t.Errorf("rule %s: %v\n%s", v.Rule, v.Err(), result.Story)
	}
}

func (l loosely) restart() {
	l.Host(3).Kill()
	l.Host(3).Start()
	l.Pass(rules.SettleTime)
}

// says runs a command as root at node 1.
func (l loosely) says(line, want string) string {
	l.t.Helper()
	line += " --endpoints " + l.Host(1).API
	out, err := l.Operate(whole.Patience, strings.Fields(line)...)
	if got := fmt.Sprint(out, err); !strings.Contains(got, want) {
		l.t.Errorf("%s: got %s, want %s", line, got, want)
	}
	return out
}

// reaches checks what an end user may do.
func (l loosely) reaches(want string) {
	l.t.Helper()
	var got []string
	for _, machine := range []string{core.DefaultMachine, "t-1"} {
		for _, kind := range []string{access.Query, access.Topic} {
			reply, err := l.Host(3).Do(context.Background(), core.Request{
				Kind: core.RequestAccess, Credentials: &core.Credentials{Token: l.issuer.Sign("ann")},
				Data: access.Encode(access.Request{
					Check: &core.Action{Kind: kind, Name: "x", Machine: machine},
				}),
			})
			if err == nil && reply.Result.Failure == nil {
				got = append(got, kind+"@"+machine)
			}
		}
	}
	if strings.Join(got, " ") != want {
		l.t.Errorf("an end user has %v, want %s", got, want)
	}
}

// follow takes one of the remedies of each loose grant. The upgrade is refused until the last.
func (l loosely) follow(remedy int) {
	var report struct{ Findings []diagnose.Finding }
	l.Check(json.Unmarshal([]byte(l.says("cluster why --output json", "loose_grant")), &report))
	for _, f := range report.Findings {
		if f.Cause != "loose_grant" {
			continue
		}
		for _, step := range f.Remedies[remedy].Steps {
			l.says("cluster upgrade", "the end users of web would lose")
			words := step.Command[slices.Index(step.Command, "role"):]
			l.says(strings.Replace(strings.Join(words, " "), "MACHINE", "t-1", 1), "OK")
		}
	}
	l.Pass(time.Second)
	l.says("cluster why", "not_upgraded")
}

func TestUpgradeWaitsUntilLooseGrantsAreConfirmedOrReplaced(t *testing.T) {
	const all = "query@default topic@default query@t-1 topic@t-1"
	for remedy, want := range []string{"query@default query@t-1", all} {
		withLooseGrants(t, func(l loosely) {
			l.reaches(all)
			l.says("cluster upgrade --plan", "the end users of web would lose")
			l.Host(3).Kill()
			l.Pass(rules.SettleTime)
			l.says("cluster upgrade", "node 3 does not answer")
			l.Host(3).Start()
			l.Pass(rules.SettleTime)
			l.follow(remedy)
			l.reaches(want)
			l.says("cluster upgrade", "the feature level is 10")
			l.reaches(want)

			// Node 1 does not know that web is an issuer, and takes a grant that opens nothing.
			l.says("role grant web write --on topic:x --on-machine *", "OK")
			l.restart()
			l.reaches(want)
		})
	}
}
