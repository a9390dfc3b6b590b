package whole

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// counter is the script of the machine shop. Its command take waits until there is something.
const counter = `local kv = state.map("kv") return { name = "counter", version = 1,
	commands = { add = function(k) local n = kv:add(k, 1) emit("put", n) return n end,
		take = function(k) return kv:get(k) or wait({ "put" }) end },
	queries = { get = function(k) return kv:get(k) end } }`

const shopPath = "/v1/machines/shop"

// withShop runs a test on four nodes and a gateway. Its addresses are of a node with a replica of
// the machine shop, of the node without one, and of the gateway. Redis clients use that machine.
func withShop(t *testing.T, test func(t *testing.T, f *fleet, addresses []string)) {
	withFleet(t, 4, func(c *server.Config) {
		c.APIs = []server.Plugin{
			{Name: "native"}, {Name: "http"}, {Name: "grpc"},
			{Name: "redis", Options: map[string]string{"machine": "shop"}},
		}
	}, func(t *testing.T, f *fleet) {
		f.StartGateway(1, 2, 3, 4)
		f.wantAnswer("GET", GatewayAddr+shopPath+"/status", `404 {"error":"no_machine"`)
		replicas := f.CreateMachine("shop", counter, 3).Replicas
		f.Pass(5 * time.Second) // for the leader that is wanted
		others := slices.DeleteFunc(f.running(), func(id core.NodeID) bool {
			return slices.Contains(replicas, id)
		})
		test(t, f, []string{f.api(replicas[0]), f.api(others[0]), GatewayAddr})
	})
}

// wantAnswer checks that "STATUS BODY" contains a text. headers are names and values.
func (f *fleet) wantAnswer(method, url, want string, headers ...string) {
	f.t.Helper()
	r := must(http.NewRequest(method, "http://"+url, nil))
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response := must(f.web.Do(r))
	defer response.Body.Close()
	got := fmt.Sprint(response.StatusCode, " ", string(must(io.ReadAll(response.Body))))
	if !strings.Contains(got, want) {
		f.t.Errorf("%s %s: got %.500s, want %s", method, url, got, want)
	}
}

func (f *fleet) dropShop() {
	f.t.Helper()
	f.Check(f.Ask(f.running()[0], directory.Request{Verb: directory.Drop, Name: "shop"}, nil))
	f.Settle()
}

func TestEveryAPIReachesAMachineThroughAnyServer(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		for i, address := range addresses {
			k, shop := fmt.Sprint("k", i), address+shopPath
			events, keys := f.tap(shop+"/watch/put", ""), f.tap(shop+"/watch-keys/"+k, "")
			answers, taken := f.tap(shop+"/queries/get?follow&k="+k, ""), make(chan struct{})
			go func() {
				defer close(taken)
				f.wantAnswer("POST", shop+"/commands/take?@wait=1m&k="+k, `200 {"value":1,`)
			}()
			f.Pass(time.Second)
			for _, again := range addresses {
				f.wantAnswer("POST", again+shopPath+"/commands/add?k="+k, `200 {"value":1,`,
					"Idempotency-Key", k)
			}
			<-taken
			events.want(moment, "alive 1")
			keys.want(0, "alive 1")
			answers.want(0, "<nil> 1")
			f.wantAnswer("GET", shop+"/queries/get?@read=stale&k="+k, `200 {"value":1,`)
			f.wantAnswer("GET", address+"/v1/queries/get?k="+k, `200 {"value":null,`)
			f.wantAnswer("GET", shop+"/openapi.json", `"/v1/machines/shop/commands/add"`)
			f.wantAnswer("GET", shop+"/status", `"name":"shop"`)
			g := f.Directory().Find("shop", directory.Ready)
			f.wantAnswer("GET", address+"/v1/machines", fmt.Sprintf(
				`{"name":"shop","state":"ready","replicas":%s,"leader":%d,"feature_level":10,"size":`,
				directory.Encode(g.Replicas), g.Leader))

			answer, err := f.machineClient(address).Call(t.Context(), &apipb.Request{
				Machine: "shop", Name: "add", Args: []*structpb.Value{structpb.NewStringValue(k)},
			})
			if answer.GetValue().GetNumberValue() != 2 {
				t.Errorf("gRPC at %s: got %v, %v, want 2", address, answer, err)
			}
			if address != GatewayAddr {
				f.redis(address).want("3", "add", k)
			}
		}
	})
}

func (f *fleet) machineClient(address string) apipb.MachineClient {
	conn := must(grpc.NewClient("passthrough:///"+address, grpc.WithContextDialer(f.Dial),
		grpc.WithTransportCredentials(insecure.NewCredentials())))
	f.t.Cleanup(func() { _ = conn.Close() })
	return apipb.NewMachineClient(conn)
}

func TestClientsLearnThatAMachineWasDroppedAndCreatedAgain(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		var taps []*tap
		ended := make(chan error, len(addresses))
		for _, address := range addresses {
			taps = append(taps, f.tap(address+shopPath+"/watch/put", ""))
			request := &apipb.WatchRequest{Machine: "shop"}
			go drain(must(f.machineClient(address).Watch(t.Context(), request)), ended)
		}
		subscriber := f.redis(addresses[1])
		subscriber.want("subscribe put 1", "subscribe", "put")
		f.wantAnswer("POST", GatewayAddr+shopPath+"/commands/add?k=k", "200 ")
		subscriber.want("message put 1")
		for _, s := range taps {
			s.want(moment, "alive 1")
		}
		f.dropShop()
		f.Pass(5 * time.Second)
		for i, s := range taps {
			if n := len(s.news); n != 2 || (<-s.news).text != "refused" {
				t.Fatalf("%s: got %d messages, want a refusal and the end", addresses[i], n)
			}
			if err := <-ended; status.Code(err) != codes.NotFound {
				t.Errorf("gRPC: got %v, want NOT_FOUND", err)
			}
			f.wantAnswer("GET", addresses[i]+shopPath+"/state", `404 {"error":"no_machine"`)
		}
		if _, err := subscriber.in.ReadByte(); err != io.EOF {
			t.Errorf("Redis: got %v, want the end of the connection", err)
		}
		f.CreateMachine("shop", counter, 3)
		for i, address := range addresses {
			f.tap(address+shopPath+"/watch/put", taps[i].id).want(moment, "lost alive")
		}
		f.redis(addresses[1]).want("1", "add", "k")

		f.dropShop() // and at once another
		f.CreateMachine("shop", counter, 1)
		f.Pass(2 * time.Second)
		f.wantAnswer("POST", GatewayAddr+shopPath+"/commands/add?k=k", `200 {"value":1,`)
	})
}

func TestOnlyUsersLearnWhichMachinesExist(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		secret, token := access.NewToken("clerk", 0)
		for _, c := range []access.Change{
			{Op: access.AddUser, User: "clerk",
				Grants: []access.Grant{{Role: access.Write, Machine: "shop"}}},
			{Op: access.CreateToken, User: "clerk", Token: &token},
		} {
			f.do(1, core.RequestAccess, string(access.Encode(access.Request{Change: &c})))
		}
		f.enableAccess(access.Quota{})
		f.Pass(2 * time.Second)
		reader, clerk := "Bearer "+f.token, "Bearer "+secret
		f.token = ""
		for _, address := range addresses {
			for _, route := range []string{"/status", "/openapi.json", "/watch", "/queries/get?k=k"} {
				shop := address + shopPath + route
				f.wantAnswer("GET", shop, f.text(address+"/v1/machines/none"+route))
				f.wantAnswer("GET", shop, "401 ")
				f.wantAnswer("GET", shop, "403 ", "Authorization", reader)
			}
			f.wantAnswer("GET", address+"/v1/machines", "401 ")
			f.wantAnswer("GET", address+"/v1/machines", `"shop"`, "Authorization", reader)
			f.wantAnswer("GET", address+"/v1/machines/none/status", "404 ", "Authorization", clerk)
			f.wantAnswer("POST", address+shopPath+"/commands/add?k=k", "200 ", "Authorization", clerk)
		}
	})
}

// TestGatewayKeepsAMachineThroughFailures has the default machine lose its majority, too.
func TestGatewayKeepsAMachineThroughFailures(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, _ []string) {
		g, shop := f.Directory().Find("shop", directory.Ready), GatewayAddr+shopPath
		keys := f.tap(shop+"/watch-keys/k", "")
		f.Pass(2 * time.Second)
		for _, id := range f.running() {
			if id == g.Leader || !slices.Contains(g.Replicas, id) {
				f.Host(id).Kill()
			}
		}
		f.Pass(3 * time.Second)
		for range 3 {
			f.wantAnswer("POST", shop+"/commands/add?k=k", "200 ")
		}
		keys.wantCount(3)
		silent := fmt.Sprintf(`"silent":[%d]`, g.Leader)
		f.wantAnswer("GET", GatewayAddr+"/v1/machines?@read=stale", silent)
		f.StopGateway()
		f.StartGateway(1, 2, 3, 4)
		f.wantAnswer("POST", shop+"/commands/add?k=k", `200 {"value":4,`)
	})
}
