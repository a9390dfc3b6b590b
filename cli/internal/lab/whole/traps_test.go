package whole

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestWhyWarnsOfWhatEndUsersMayDo(t *testing.T) {
	issuer := httptest.NewServer(http.NotFoundHandler())
	defer issuer.Close()
	configure := func(c *server.Config) {
		c.Issuers = map[string]server.Issuer{"app": {URL: issuer.URL, Audience: "shop"}}
	}
	Run(t, Options{Nodes: 3, Script: teller, Adjust: configure}, func(t *testing.T, c *Cluster) {
		f := fleetOf(c)
		f.Pass(5 * time.Second)
		f.CreateMachine("chat", `local m = state.map("m")
			return { name = "chat", version = 1, commands = {
				say = function() m:set(1, 1) emit("said", 1) end } }`, 3)
		must(f.CallOn(1, "chat", "say"))
		y := guarded(f)
		y.says("root", "1", "user add app --role read --on-machine * --no-password", "app is an issuer")
		y.says("root", "1", "user add app --no-password", "OK")
		y.says("root", "1", "role grant app write --on-machine ch*", "add --every-end-user")
		for _, step := range []struct{ line, want string }{
			{"role grant app read --on query:*", ""},
			{"role grant app write --on-machine ch* --every-end-user", "unlimited_users"},
			{"machine set chat --max-size 1GiB", "unlimited_users"},
			{"user quota app --connections 8", ""},
			{"machine set chat --max-size none", "unlimited_users"},
		} {
			y.says("root", "1", step.line, "OK")
			y.Pass(2 * time.Second)
			report := operator{y.Cluster}.run("123", "cluster why --token-file DIR/root")
			if strings.Contains(report, "unlimited_users") != (step.want != "") {
				t.Errorf("after %s: got %s\nwant %q", step.line, report, step.want)
			}
		}
		y.says("root", "1", "role grant app read --on-machine chat", "OK")
		y.says("root", "1", "machine drop chat --confirm chat", "read@chat of app; end them")
		y.says("root", "1", "call say --on-machine chat", "OK")
		y.says("root", "1", "machine drop chat --confirm chat --force", "OK")
	})
}

func TestWhyWarnsOfATokenInTheLastQuarterOfItsLifetime(t *testing.T) {
	withFleet(t, 1, nil, func(_ *testing.T, f *fleet) {
		y := guarded(f)
		y.says("root", "1", "user add job --role read --no-password", "OK")
		y.says("root", "1", "cluster why", "nothing is wrong")
		y.says("root", "1", "token create job --expires 80s", "")
		y.Pass(50 * time.Second)
		y.Host(1).Kill()
		y.Host(1).Start()
		y.Pass(3 * time.Second)
		y.says("root", "1", "cluster why", "nothing is wrong")
		y.Pass(10 * time.Second)
		y.says("root", "1", "cluster why", "warning token_ends: a token expires soon")
		y.Pass(20 * time.Second)
		y.says("root", "1", "cluster why", "warning token_ends: a token has expired")
		y.says("root", "1", "token create job --expires 168h", "")
		y.says("root", "1", "cluster why", "nothing is wrong")
		y.says("root", "1", "token create job", "")
		y.says("root", "1", "cluster why", "nothing is wrong")
	})
}

func TestForcedRemovalIsRefusedIfItCannotCheckTheMachines(t *testing.T) {
	withFleet(t, 3, nil, func(_ *testing.T, f *fleet) {
		y := guarded(f)
		y.addUser("ops", "--role operate --on cluster:change")
		y.says("ops", "123", "cluster remove 3 --force", "also has the permission cluster:status")
		y.says("root", "123", "role grant ops operate --on cluster:status", "OK")
		y.Pass(time.Second)
		y.says("ops", "123", "cluster remove 3 --force", "OK")
	})
}

func TestCommandsWarnOfWhatUsersGain(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		y := guarded(f)
		y.says("root", "1", "user add job --no-password", "OK")
		y.says("root", "1", "role grant job write --on command:eval", "allows every command")
		y.says("root", "1", "role grant job write --on command:ev*", "allows every command")
		y.says("root", "1", "user add two --no-password --role read --on query:eval_ro", "every query")
		y.says("root", "1", "role grant job write --on command:eval --force", "OK")
		y.says("root", "1", "role revoke job write --on command:eval", "OK")
		var out strings.Builder
		s := program.Streams{Out: &out, Err: &out}
		program.Run(t.Context(), s, restore.New(s), []string{
			"restore", y.save("default"), "--id", "1", "--cluster", "new", "--data", t.TempDir(),
		})
		if !strings.Contains(out.String(), "repeat the revocations") {
			t.Errorf("restore: got %s", &out)
		}
	})
}

func TestNodeThatWasStartedAloneReportsItsFormerCluster(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(_ *testing.T, h hosting) {
		o, lost := operator(h), h.Host(3)
		o.Pass(2 * time.Second)
		lost.Kill()
		o.sever(3, 1, 2)
		lost.LoseDisk()
		lost.Peers = nil
		lost.Start()
		o.Pass(3 * time.Second)
		o.says("3", "cluster why", "nothing is wrong")
		o.Heal()
		o.Pass(10 * time.Second)
		o.says("3", "cluster why", "warning claimed: node 3 is a cluster of its own")
	})
}

func TestRepeatedCommandGetsItsResultAfterAPushHasChangedItsTypes(t *testing.T) {
	const script = `-- tidelock: check types
		local commands = {}
		---@param n integer
		function commands.pay(n) return "paid " .. n end
		return { name = "till", version = 1, commands = commands }`
	withHosting(t, Options{Nodes: 3, Script: script}, func(_ *testing.T, h hosting) {
		o, url := operator(h), h.Host(1).API+"/v1/commands/pay"
		o.answers(url, "[5]", "paid 5")
		next := strings.NewReplacer("integer", "string", "version = 1", "version = 2").Replace(script)
		o.Check(os.WriteFile(o.Dir+"/till.lua", []byte(next), 0o600))
		o.says("1", "script push DIR/till.lua", "OK version=2")
		o.answers(url, "[5]", "paid 5")
		o.answers(url, "[6]", "key_reused")
	})
}
