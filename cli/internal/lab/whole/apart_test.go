package whole

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/inspect"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/credentials"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/pending"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// operator uses a cluster of three nodes, of which node 1 leads, by raft-client and HTTP. Its tests
// are about nodes and gateways that are apart from the cluster, and must not speak for it.
type operator struct{ *Cluster }

func withOperator(t *testing.T, source string, test func(o operator)) {
	prefer := func(c *server.Config) { c.Priority = int(c.ID) - 1 }
	Run(t, Options{Nodes: 3, Script: source, Adjust: prefer}, func(_ *testing.T, c *Cluster) {
		c.Pass(5 * time.Second)
		test(operator{c})
	})
}

// says checks a part of the output of run.
func (o operator) says(ids, line, want string) {
	o.t.Helper()
	if got := o.run(ids, line); !strings.Contains(got, want) {
		o.t.Errorf("%s at %s: got %s\nwant %q", line, ids, got, want)
	}
}

// run runs raft-client with the nodes in ids as endpoints, and returns its output. DIR stands for
// the directory of the test.
func (o operator) run(ids, line string) string { return o.runOn(new(strings.Builder), ids, line) }

// output keeps what a command writes.
type output interface {
	Write([]byte) (int, error)
	String() string
}

// runOn is run with a given output.
func (o operator) runOn(out output, ids, line string) string {
	return o.runWith(out, ids, line, func(c connect.Client) connect.Client { return c })
}

// runWith is runOn with clients that wrap may replace.
func (o operator) runWith(
	out output, ids, line string, wrap func(connect.Client) connect.Client,
) string {
	o.execute(out, ids, line, wrap)
	return out.String()
}

// exits is says that also checks the exit code.
func (o operator) exits(code exit.Code, ids, line, want string) {
	o.t.Helper()
	var out strings.Builder
	got := o.execute(&out, ids, line, func(c connect.Client) connect.Client { return c })
	if got != code || !strings.Contains(out.String(), want) {
		o.t.Errorf("%s at %s: got code %d and %s\nwant code %d and %q", line, ids, got, &out, code, want)
	}
}

// execute is runWith that returns the exit code.
func (o operator) execute(
	out output, ids, line string, wrap func(connect.Client) connect.Client,
) exit.Code {
	var endpoints []string
	for _, digit := range ids {
		endpoints = append(endpoints, fmt.Sprintf("%c=%s", digit, o.Host(core.NodeID(digit-'0')).API))
	}
	env := connect.Env{
		Streams: program.Streams{In: strings.NewReader(""), Out: out, Err: out},
		Connect: func(c client.Config) (connect.Client, error) {
			c.Dial = o.Dial
			dialed, err := connect.Dial(c)
			return wrap(dialed), err
		},
		DialPeer: o.clients.Dial,
	}
	root := &cli.Command{Name: "raft-client", Subcommands: append(credentials.NewUsers(env),
		cluster.New(env), kv.NewPut(env), kv.NewGet(env), call.New(env), call.NewQuery(env),
		log.New(env), script.New(env), inspect.NewNodeStatus(env), pending.NewCalls(env),
		pending.NewTimers(env), machine.New(env), call.NewExport(env))}
	line = strings.ReplaceAll(line, "DIR", o.Dir)
	if ids != "" {
		line += " --endpoints " + strings.Join(endpoints, ",")
	}
	return program.Run(o.t.Context(), env.Streams, root, strings.Fields("raft-client "+line))
}

// answers checks a part of the status and the body of an answer. A request with a body has an
// idempotency key.
func (o operator) answers(url, body, want string) {
	o.t.Helper()
	r, err := http.NewRequest("GET", "http://"+url, strings.NewReader(body))
	o.Check(err)
	if body != "" {
		r.Method, r.Header = "POST", http.Header{"Idempotency-Key": {"1"}}
	}
	response, err := (&http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return o.Dial(ctx, address)
		},
	}).RoundTrip(r)
	o.Check(err)
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if got := fmt.Sprint(response.StatusCode, " ", string(text)); !strings.Contains(got, want) {
		o.t.Errorf("%s: got %s\nwant %q", url, got, want)
	}
}

func (o operator) sever(id core.NodeID, from ...core.NodeID) {
	for _, other := range from {
		o.Cut(o.Host(id).IP, o.Host(other).IP)
		o.Cut(o.Host(other).IP, o.Host(id).IP)
	}
}

// each calls a method of some hosts, and lets them settle.
func (o operator) each(do func(*Host), ids ...core.NodeID) {
	for _, id := range ids {
		do(o.Host(id))
	}
	o.Pass(4 * time.Second)
}

func TestNodeOfAnotherBackupServesNothing(t *testing.T) {
	for _, others := range []string{"an older backup", "no data"} {
		withOperator(t, "", func(o operator) {
			all, name := []core.NodeID{1, 2, 3}, o.name
			o.says("123", "cluster snapshot save DIR/old", "OK")
			for range 8 {
				o.says("123", "put a old", "OK")
			}
			o.says("123", "cluster snapshot save DIR/new", "OK")
			o.each((*Host).Kill, all...)
			o.Restore(all, o.Dir+"/new")
			ahead := o.Host(1).Dir()
			o.name = name
			o.Restore(all, o.Dir+"/old")
			o.Host(1).LoseDisk()
			o.Check(os.Rename(ahead, o.Host(1).Dir()))
			if others == "no data" {
				o.each((*Host).LoseDisk, 2, 3)
			}
			o.each((*Host).Start, 2, 3)
			o.each((*Host).Start, 1)
			for range 2 { // before and after the leader's log is the longer one
				o.says("23", "put a new", "OK")
				o.answers(o.Host(1).API+"/readyz", "", "holds committed entries that the leader")
				o.answers(o.Host(1).API+"/get?key=a&@timeout=1s", "", "503")
				o.says("123", "get a", "new")
				o.says("1", "cluster snapshot save DIR/no --target 1", "may lack acknowledged writes")
				o.says("123", "cluster why", "not all restored from the same backup")
				ctx, cancel := context.WithTimeout(o.t.Context(), time.Second)
				if err := o.Host(1).Backup(ctx, io.Discard); err == nil {
					t.Errorf("%s: node 1 has made a backup", others)
				}
				cancel()
				for range 12 {
					o.says("23", "put b 1", "OK")
				}
			}
		})
	}
}

func TestFollowersCutFromEachOther(t *testing.T) {
	withOperator(t, "", func(o operator) {
		o.Pass(6 * time.Minute) // idle connections expire earlier
		o.says("123", "cluster why", "tolerates 1 failure")
		o.sever(2, 3)
		o.Pass(3 * time.Second)
		o.says("123", "cluster why", "tolerates 0 failures\n\nerror partition: nodes 2 and 3")
		o.Heal()
		o.Pass(3 * time.Second)
		o.says("123", "cluster status --output json", `"healthy":true`)
	})
}

func TestNodeThatIsCutOffDoesNotSpeakForTheCluster(t *testing.T) {
	withOperator(t, "", func(o operator) {
		o.sever(3, 1, 2)
		o.Pass(3 * time.Second)
		o.says("12", "put precious yes", "OK")
		o.says("12", "user add carl --role admin --no-password", "OK")
		o.says("123", "cluster snapshot save DIR/a --target 3", "may lack acknowledged writes")
		o.says("123", "cluster snapshot save DIR/b --target 2", "node=2")
		o.says("123", "cluster snapshot save DIR/c --from 3", "node=3")
		for _, line := range []string{"user list", "token list", "log audit", "access status"} {
			o.says("123", line+" --target 3", "cannot confirm")
		}
		o.says("3", "user list", "carl")
		o.says("3", "log blame precious", "precious yes")
		o.each((*Host).Kill, 1, 2)
		o.says("3", "log blame precious", "may lack acknowledged entries")
	})
}

func TestClientsLeaveARemovedNode(t *testing.T) {
	withOperator(t, "", func(o operator) {
		o.says("123", "put a old", "OK")
		o.says("123", "cluster remove 3 --force", "")
		o.Pass(2 * time.Second)
		o.says("12", "put a new", "OK")
		o.says("3", "get a --read stale", "new")
		o.says("3", "get a --read stale --target 3", "old")
		o.says("3", "cluster health", "OK")
		o.says("3", "cluster members", "node 1 leads")
	})
}

func TestNodeWithoutAStateAcceptsNoPassword(t *testing.T) {
	withOperator(t, "", func(o operator) {
		o.each((*Host).Kill, 3)
		o.sever(3, 1, 2)
		o.Host(3).LoseDisk()
		o.each((*Host).Start, 3)
		conn, err := o.Dial(t.Context(), o.Host(3).API)
		o.Check(err)
		defer conn.Close()
		_, err = io.WriteString(conn, "*3\r\n$4\r\nauth\r\n$4\r\nroot\r\n$5\r\nwrong\r\n")
		o.Check(err)
		if got, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(got, "-TRYAGAIN") {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestRepeatAfterAPushThatRenamesAParameter(t *testing.T) {
	const source = `local kv = state.map("kv") return { name = "bank", version = %d,
		commands = { pay = function(%[2]s) kv:set("sum", %[2]s) return %[2]s end } }`
	withOperator(t, fmt.Sprintf(source, 1, "n"), func(o operator) {
		o.answers(o.Host(2).API+"/v1/commands/pay", `{"n":5}`, `200 {"value":5`)
		o.Check(os.WriteFile(o.Dir+"/next.lua", fmt.Appendf(nil, source, 2, "amount"), 0o600))
		o.says("123", "script push DIR/next.lua", "OK")
		o.answers(o.Host(2).API+"/v1/commands/pay", `{"n":5}`, `200 {"value":5`)
		o.answers(o.Host(2).API+"/v1/commands/pay", `{"n":6}`, "422")
	})
}

func TestGatewayBetweenHistories(t *testing.T) {
	withOperator(t, "", func(o operator) {
		all := []core.NodeID{1, 2, 3}
		o.StartGateway(all...)
		o.says("123", "put a 1", "OK")
		o.says("123", "cluster snapshot save DIR/b", "OK")
		for range 2 {
			o.each((*Host).Kill, all...)
			o.answers(GatewayAddr+"/readyz", "", `"the gateway reaches no node"`)
			o.Restore(all, o.Dir+"/b")
			o.each((*Host).Start, all...)
			o.answers(GatewayAddr+"/get?key=a", "", "200")
		}
		o.each((*Host).Kill, all...)
		o.each((*Host).LoseDisk, all...)
		o.each((*Host).Start, all...)
		o.answers(GatewayAddr+"/readyz", "", "restart the gateway")
		o.answers(GatewayAddr+"/v1/cluster/why", "", `"healthy":false`)
		o.answers(GatewayAddr+"/v1/cluster/why", "", "restart the gateway")
	})
}

func TestGatewayIsNotReadyByNodesThatHang(t *testing.T) {
	withOperator(t, "", func(o operator) {
		o.StartGateway(1, 2, 3)
		o.Pass(time.Second)
		o.answers(GatewayAddr+"/readyz", "", "200")
		o.Unplug(o.Host(2).IP)
		o.Unplug(o.Host(3).IP)
		for o.Host(1).Group().Leader != 0 {
			o.Pass(10 * time.Millisecond)
		}
		o.Pass(750 * time.Millisecond)
		o.answers(GatewayAddr+"/readyz", "", "503")
	})
}
