package whole

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// jwtLife is how long the tokens of a rules.Issuer are valid.
const jwtLife = 3 * time.Hour

// withEndUser runs a test with three voters and the learner 4. The user ann is an end user.
func withEndUser(t *testing.T, test func(*testing.T, tenancy)) {
	issuer, isGuarded := rules.NewIssuer("app", "127.0.9.9:80"), false
	configure := func(c *server.Config) {
		if isGuarded {
			c.Issuers = map[string]server.Issuer{
				"app": {URL: issuer.URL(), Audience: rules.IssuerAudience, Dial: c.DialAPI},
			}
		}
	}
	withFleet(t, 3, configure, func(t *testing.T, f *fleet) {
		defer f.Serve(issuer.Addr, issuer)()
		learner := f.Host(4)
		f.change(core.ChangeStep{
			Op: core.ChangeAdd, Node: 4, Addr: core.Addr(learner.PeerAddr()), Learner: true,
		})
		learner.Join, learner.Peers = true, []core.NodeID{1}
		y := guarded(f)
		y.says("root", "1", "user add app --no-password", "OK")
		y.says("root", "1", "role grant app read --on query:* --on topic:put", "OK")
		isGuarded = true
		for id := range core.NodeID(3) {
			f.Host(id + 1).Stop()
			f.Host(id + 1).Start()
		}
		learner.Start()
		f.Pass(10 * time.Second)
		y.tokens["ann"] = issuer.Sign("ann")
		test(t, y)
	})
}

// wantRead checks the status of a read that needs no leader.
func (y tenancy) wantRead(user string, id core.NodeID, want string) {
	y.t.Helper()
	got := y.as(user).text(y.api(id) + "/v1/queries/get?k=k&@read=stale&@timeout=2s")
	if !strings.HasPrefix(got, want) {
		y.t.Errorf("%s at node %d: got %s, want %s", user, id, got, want)
	}
}

// newToken gives a name to a new token of root.
func (y tenancy) newToken(name, lifetime string) {
	said := operator{y.Cluster}.run("1", "token create root --token-file DIR/root --expires "+lifetime)
	y.tokens[name] = "tl." + strings.Fields(said[strings.Index(said, "tl.")+3:])[0]
}

func TestOneWrongClockDecidesNoExpiry(t *testing.T) {
	withEndUser(t, func(t *testing.T, y tenancy) {
		y.newToken("fresh", "1h")
		y.newToken("expired", "1s")
		for wrong := core.NodeID(1); wrong <= 4; wrong++ {
			for _, step := range []time.Duration{month, -month, 0} {
				y.Host(wrong).SetClock(step)
				for range 2 { // at once, and after all have heard of it
					y.Pass(2 * time.Second)
					for _, id := range y.running() {
						y.wantRead("ann", id, "200")
						y.wantRead("fresh", id, "200")
						y.wantRead("expired", id, "401")
					}
				}
			}
		}
		y.Host(3).Stop()
		y.Host(3).SetClock(month)
		y.Host(3).Start()
		y.Pass(2 * time.Second)
		y.wantRead("ann", 3, "200")
		y.Host(3).SetClock(0)
	})
}

func TestTokensExpireOnTimeAtANodeThatIsCutOff(t *testing.T) {
	withEndUser(t, func(t *testing.T, y tenancy) {
		y.newToken("short", "20s")
		y.Pass(time.Second)
		y.isolate(3)
		y.Pass(5 * time.Second)
		y.Host(3).SetClock(month)
		y.Pass(5 * time.Second)
		y.wantRead("short", 3, "200")
		y.Host(3).SetClock(-month)
		y.Pass(10 * time.Second)
		y.wantRead("short", 3, "503") // it cannot confirm the refusal
		y.Host(3).SetClock(0)
		y.Heal()
	})
}

// TestHostsOutsideTheClusterUseItsTime lets the gateway and the command line have a clock that is
// behind those of all nodes.
func TestHostsOutsideTheClusterUseItsTime(t *testing.T) {
	withEndUser(t, func(t *testing.T, y tenancy) {
		y.StartGateway(1, 2, 3)
		for _, h := range y.hosts {
			h.SetClock(jwtLife - 8*time.Second)
		}
		y.Pass(3 * time.Second)
		var streams []*tap
		for _, address := range []string{y.api(2), GatewayAddr} {
			r := must(http.NewRequest("POST", "http://"+address+"/v1/stream-cookie", nil))
			r.Header.Set("Authorization", "Bearer "+y.tokens["ann"])
			response := must(y.web.Do(r))
			if c := response.Cookies(); response.Body.Close() != nil || len(c) != 1 || c[0].MaxAge > 5 {
				t.Errorf("%s: got the cookies %v, want one for at most 5 s", address, c)
			}
			streams = append(streams, y.as("ann").tap(address+eventsPath, ""))
		}
		y.Pass(6 * time.Second)
		for _, s := range streams {
			var got []string
			for len(s.news) > 0 {
				got = append(got, (<-s.news).text)
			}
			if want := "alive refused end"; strings.Join(got, " ") != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		y.newToken("new", "1m")
		y.wantRead("new", 1, "200")
	})
}
