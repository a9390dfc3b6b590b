package whole

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const noisy = `return { name = "noisy", version = 1, commands = {
	say = function(text) print(text) end,
	crash = function(text) error(text) end } }`

func TestStatisticsAreForReadersAndLinesForAdmins(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		away := y.CreateMachine("noisy", noisy, 1).Leader%3 + 1 // has no replica
		must(y.CallOn(1, "noisy", "say", "a\x1b[2J\nb"))
		for range 5 {
			_, _ = y.CallOn(1, "noisy", "crash", "secret")
		}
		y.addUser("reader", "--role read")
		y.says("root", "1", "role grant reader read --on-machine noisy", "OK")
		y.says("root", "1", "access enable", "")
		y.StartGateway(1, 2, 3)
		y.Pass(time.Second)
		at := fmt.Sprint(away)
		y.says("reader", at, "script stats --on-machine noisy", "the command crash keeps failing with "+
			"script errors")
		y.says("reader", at, "script logs --on-machine noisy", "forbidden")
		y.says("root", at, "script logs say --on-machine noisy", `say: noisy.lua:2: a\u001b[2J\nb`)
		y.says("root", at, "script logs --errors --on-machine noisy", "error: noisy.lua:3: secret")
		y.says("reader", at, "cluster why", "script logs crash --errors --on-machine noisy")
		leader := y.Directory().Find("noisy", "ready").Leader
		for _, c := range []struct{ user, url, want string }{
			{"reader", GatewayAddr + "/v1/machines/noisy/script/stats", `"crashes":5,"crashing":true`},
			{"reader", GatewayAddr + "/v1/machines/noisy/script/logs", "forbidden"},
			{"reader", GatewayAddr + "/v1/machines/noisy/queries/@logs?a=", `"error"`},
			{"root", GatewayAddr + "/v1/machines/noisy/script/logs?cursor=x", "not the cursor"},
			{"root", GatewayAddr + "/v1/machines/noisy/script/logs", `"place":"noisy.lua:3"`},
			{"reader", GatewayAddr + "/v1/cluster/nodes?machine=noisy",
				fmt.Sprintf(`"leader":%d,"voters":1`, leader)},
			{"reader", GatewayAddr + "/v1/cluster/nodes?machine=shop", `"findings":[]`},
			{"reader", GatewayAddr + "/v1/cluster/nodes?machine=none", "no_machine"},
			{"reader", y.Host(leader).API + "/metrics",
				`tidelock_function_crashing{function="crash",kind="command",machine="noisy"} 1`},
		} {
			got := y.as(c.user).text(c.url)
			if !strings.Contains(got, c.want) || c.user == "reader" && strings.Contains(got, "secret") {
				t.Errorf("%s as %s: got %s\nwant %s", c.url, c.user, got, c.want)
			}
		}
	})
}

func TestCallsAreRetriedAndDroppedTogether(t *testing.T) {
	b := newBank(t)
	options := Options{Nodes: 1, Script: payer, Adjust: b.configure}
	withHosting(t, options, func(t *testing.T, h hosting) {
		h.Pass(3 * time.Second)
		var ids []string
		for range 5 {
			reply := must(h.Host(1).Do(t.Context(), core.Request{
				Kind: core.RequestCommand, Data: must(scripting.EncodeCall("pay", "x")),
			}))
			ids = append(ids, fmt.Sprintf("bank:%d-1", reply.Index))
		}
		hold := func(ids ...string) {
			for _, id := range ids {
				must(h.Host(1).Do(t.Context(),
					core.Request{Kind: core.RequestCommand, Data: scripting.EncodeHoldCall(id)}))
			}
		}
		hold(ids[:4]...)
		o := operator(h)
		o.says("1", "calls drop", "either the ids of requests or --service")
		o.says("1", "calls drop bank:1-1 "+ids[0], "call="+ids[0]) // after the refusal of the first
		o.says("1", "calls retry "+ids[1]+" "+ids[4], ids[4]+" is not held")
		o.says("1", "calls retry --service bank", "call="+ids[3]+" id=bank:")
		o.says("1", "calls drop --service bank --held", "has no such requests")
		h.Pass(time.Second)
		o.says("1", "calls list", "status 503")
		o.says("1", "calls drop --service bank", "has no such requests\nkept 4 pending requests;")
		o.says("1", "calls drop --service bank --pending", ids[4]+" ")
		o.says("1", "calls drop --service bank --pending", "nothing was dropped")
		hold(ids[4])
		o.says("1", "calls drop --service bank --pending --confirm", "OK index=")
		o.says("1", "calls drop --service bank --pending --confirm", "has no such requests")
		o.says("1", "calls drop --service bank --pending --held", ids[4]+" ")
		o.says("1", "calls drop --service bank", "call="+ids[4])
	})
}

func TestDescriptionFollowsAScriptThatIsInstalledAgain(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		h.CreateMachine("m", noisy, 1)
		installed := func(id core.NodeID) core.Index {
			m := must(h.Host(id).OnMachine(t.Context(), "m"))
			return must(m.(api.RemoteDescriber).DescribeFor(t.Context())).Installed
		}
		before := []core.Index{installed(1), installed(2), installed(3)}
		h.Check(os.WriteFile(h.Dir+"/next.lua", []byte(strings.Replace(noisy, "= 1", "= 2", 1)), 0o600))
		operator(h).says("1", "script push DIR/next.lua --on-machine m", "OK")
		operator(h).says("1", "script rollback --on-machine m", "OK")
		h.Pass(time.Second)
		for i, was := range before {
			if got := installed(core.NodeID(i + 1)); got <= was {
				t.Errorf("node %d: got index %d, want one after %d", i+1, got, was)
			}
		}
	})
}

func TestLogsAreFollowedAcrossARestart(t *testing.T) {
	withOperator(t, noisy, func(o operator) {
		var out, complaints strings.Builder
		env := connect.Env{
			Streams: program.Streams{In: strings.NewReader(""), Out: &out, Err: &complaints},
			Connect: func(c client.Config) (connect.Client, error) {
				c.Dial = o.Dial
				return connect.Dial(c)
			},
		}
		ctx, cancel := context.WithCancel(o.t.Context())
		done := make(chan int)
		line := []string{"script", "logs", "--follow", "--endpoints", o.Host(3).API}
		go func() { done <- int(program.Run(ctx, env.Streams, script.New(env), line)) }() // ends with ctx
		must(o.CallOn(1, core.DefaultMachine, "say", "first"))
		o.Pass(time.Second)
		o.each((*Host).Kill, 3)
		must(o.CallOn(1, core.DefaultMachine, "say", "second"))
		o.Pass(20 * time.Second) // longer than the timeout of a request
		o.each((*Host).Start, 3)
		o.Pass(10 * time.Second)
		cancel()
		code := <-done
		got := regexp.MustCompile(`(?m)\w+$`).FindAllString(out.String(), -1)
		if code != 0 || fmt.Sprint(got) != "[first second]" {
			o.t.Errorf("got exit code %d and\n%s%s\nwant each line once", code, &out, &complaints)
		}
	})
}
