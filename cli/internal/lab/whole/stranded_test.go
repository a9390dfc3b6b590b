package whole

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// strandedTime is how long a client may wait at a node that no longer follows its machine.
const strandedTime = 21 * time.Second

// strandings are the ways in which a node that runs loses its cluster for good.
var strandings = map[string]func(*fleet, core.NodeID){
	"cut off": (*fleet).isolate,
	"removed": func(f *fleet, id core.NodeID) {
		f.change(core.ChangeStep{Op: core.ChangeRemove, Node: id})
	},
}

// waiters has the outcomes of clients that wait for the key k of the script counter, by API.
type waiters map[string]chan string

// start runs a client. It reports a value, "unavailable", "no_machine", or any other error.
func (w waiters) start(name string, wait func() string) {
	outcome := make(chan string, 1)
	w[name] = outcome
	go func() { outcome <- wait() }() // ends with the cluster at the latest
}

func (w waiters) startGo(ctx context.Context, name string, c tidelock.Conn) {
	w.start(name, func() string {
		switch n, err := tidelock.Wait[int](ctx, c, time.Hour, "take", "k"); {
		case err == nil:
			return fmt.Sprint(n)
		case errors.Is(err, tidelock.ErrNoMachine):
			return "no_machine"
		case errors.Is(err, tidelock.ErrUnavailable) && !errors.Is(err, context.DeadlineExceeded):
			return "unavailable"
		default:
			return err.Error()
		}
	})
}

// want checks the outcomes so far; "none" stands for a client that still waits. A Redis client that
// is to get an error loses its connection.
func (w waiters) want(t *testing.T, want string) {
	t.Helper()
	for name, outcome := range w {
		got := "none"
		if len(outcome) > 0 {
			got = <-outcome
		}
		isError := want == "unavailable" || want == "no_machine"
		if got != want && (got != "EOF" || !isError) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

// waitAt starts clients of a machine at an address, in HTTP, gRPC and Redis.
func (f *fleet) waitAt(ctx context.Context, address, machine string) waiters {
	w := waiters{}
	w.start("HTTP", func() string {
		url := "http://" + address + "/v1/machines/" + machine + "/commands/take?@wait=1h&k=k"
		response, err := f.web.Do(must(http.NewRequestWithContext(ctx, "POST", url, nil)))
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		_, rest, _ := strings.Cut(string(body), ":") // the value, or the name of the error
		first, _, _ := strings.Cut(rest, ",")
		return strings.Trim(first, `"`)
	})
	m := f.machineClient(address)
	w.start("gRPC", func() string {
		answer, err := m.Call(metadata.AppendToOutgoingContext(ctx, "raft-wait", "1h"), &apipb.Request{
			Machine: machine, Name: "take", Args: []*structpb.Value{structpb.NewStringValue("k")},
		})
		return map[codes.Code]string{
			codes.OK:          fmt.Sprint(answer.GetValue().GetNumberValue()),
			codes.Unavailable: "unavailable", codes.NotFound: "no_machine",
		}[status.Code(err)]
	})
	r := f.redis(address)
	r.send("take", "k")
	_ = r.SetDeadline(time.Time{})
	w.start("Redis", func() string {
		line, err := r.in.ReadString('\n')
		if err != nil {
			return err.Error()
		}
		return strings.Trim(line, ":\r\n")
	})
	return w
}

// withWaiters runs a test on four nodes and a gateway, with the script counter in a machine. The
// node id does not lead it, and has a replica. Clients wait at that node, and others anywhere.
func withWaiters(
	t *testing.T, machine string, test func(f *fleet, id core.NodeID, here, anywhere waiters),
) {
	Run(t, Options{Nodes: 4, Script: counter, Adjust: func(c *server.Config) {
		c.Priority, c.APIs = int(c.ID)-1, []server.Plugin{
			{Name: "native"}, {Name: "http"}, {Name: "grpc"},
			{Name: "redis", Options: map[string]string{"machine": machine}},
		}
	}}, func(t *testing.T, c *Cluster) {
		f, id := &fleet{Cluster: c}, core.NodeID(3)
		f.web.Transport = &http.Transport{
			DisableKeepAlives: true,
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				return f.Dial(ctx, address)
			},
		}
		f.Pass(3 * time.Second)
		if machine != core.DefaultMachine {
			id = slices.Max(f.CreateMachine(machine, counter, 3).Replicas)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		here := f.waitAt(ctx, f.api(id), machine)
		here.startGo(ctx, "embedded", must(f.Host(id).Machine(ctx, machine)))
		f.StartGateway(id)
		anywhere := f.waitAt(ctx, GatewayAddr, machine)
		if machine != core.DefaultMachine {
			delete(anywhere, "Redis") // the gateway serves the default machine
		}
		remote := must(tidelock.DialConfig(ctx, tidelock.Config{
			Endpoints: []string{f.api(id)}, Machine: machine, Dial: f.Dial,
		}))
		defer remote.Close()
		anywhere.startGo(ctx, "Go", remote)
		f.Pass(3 * time.Second)
		test(f, id, here, anywhere)
	})
}

func (f *fleet) addJob(machine string) {
	f.t.Helper()
	f.Await("add", func() error { _, err := f.CallOn(1, machine, "add", "k"); return err })
}

func TestWaitEndsAtANodeThatHasLostItsCluster(t *testing.T) {
	for name, strand := range strandings {
		for _, machine := range []string{core.DefaultMachine, "shop"} {
			t.Run(name+" "+machine, func(t *testing.T) {
				withWaiters(t, machine, func(f *fleet, id core.NodeID, here, anywhere waiters) {
					strand(f, id)
					f.Pass(2 * time.Second)
					f.addJob(machine)
					f.Pass(strandedTime)
					here.want(f.t, "unavailable")
					anywhere.want(f.t, "1")
				})
			})
		}
	}
}

func TestWaitOutlastsAMoveAndElections(t *testing.T) {
	withWaiters(t, "shop", func(f *fleet, id core.NodeID, here, anywhere waiters) {
		hosting{f.Cluster}.steer(directory.Drain, id)
		for range 6 { // some meet the linearizable query of a waiter
			leader := f.Directory().Find("shop", directory.Ready).Leader
			f.isolate(leader)
			f.Pass(2 * time.Second)
			f.Heal()
			f.Pass(2 * time.Second)
		}
		here.want(f.t, "none")
		f.addJob("shop")
		f.Pass(2 * time.Second)
		here.want(f.t, "1")
		anywhere.want(f.t, "1")
	})
}

func TestWaitEndsWithItsMachine(t *testing.T) {
	withWaiters(t, "shop", func(f *fleet, _ core.NodeID, here, anywhere waiters) {
		f.dropShop()
		f.Pass(strandedTime)
		here.want(f.t, "no_machine")
		anywhere.want(f.t, "no_machine")
	})
}

func TestRedisDisconnectsWorkersOfARemovedNode(t *testing.T) {
	withRedis(t, func(t *testing.T, c *Cluster) {
		address := c.Host(3).API
		worker, subscriber, idle := c.redis(address), c.redis(address), c.redis(address)
		idle.want("-1", "blpop", "other", "1")
		worker.send("blpop", "jobs", "0")
		subscriber.want("subscribe news 1", "subscribe", "news")
		c.Pass(time.Second)
		strandings["removed"](&fleet{Cluster: c}, 3)
		c.Pass(time.Second)
		c.redis(GatewayAddr).want("1", "rpush", "jobs", "a")
		end := time.Now().Add(strandedTime)
		for name, r := range map[string]redisClient{"worker": worker, "subscriber": subscriber} {
			_ = r.SetDeadline(end)
			if _, err := r.in.ReadByte(); err != io.EOF {
				t.Errorf("%s: got %v, want the end of the connection", name, err)
			}
		}
		idle.want("PONG", "ping")
		c.redis(GatewayAddr).want("jobs a", "blpop", "jobs", "0")
	})
}
