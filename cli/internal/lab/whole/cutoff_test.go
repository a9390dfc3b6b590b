package whole

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// cutOffTime is when a server refuses at the latest: it first has to miss its leader.
	cutOffTime = api.CutOffTime + 3*time.Second
	// atOnce is the most that a request takes which waits for nothing.
	atOnce = 200 * time.Millisecond

	unavailable = `503 {"error":"unavailable"`
	putPath     = "/v1/commands/put?k=k&v=1"
	addPath     = shopPath + "/commands/add?k=k"
)

// nodeAt returns the node that has a client address.
func (f *fleet) nodeAt(address string) core.NodeID {
	ids := f.running()
	return ids[slices.IndexFunc(ids, func(id core.NodeID) bool { return f.api(id) == address })]
}

// wantWithin checks that a step takes between least and most.
func (f *fleet) wantWithin(least, most time.Duration, what string, step func()) {
	f.t.Helper()
	began := time.Now()
	step()
	if took := time.Since(began); took < least || took > most {
		f.t.Errorf("%s: took %v, want %v to %v", what, took, least, most)
	}
}

// wantAtOnce is wantAnswer for a request that does not wait.
func (f *fleet) wantAtOnce(method, url, want string, headers ...string) {
	f.t.Helper()
	f.wantWithin(0, atOnce, url, func() { f.wantAnswer(method, url, want, headers...) })
}

// wantWaiting checks that a command waits for a leader until its time is up.
func (f *fleet) wantWaiting(url string) {
	f.t.Helper()
	f.wantWithin(700*time.Millisecond, time.Second+atOnce, url, func() {
		f.wantAnswer("POST", url, unavailable, "Raft-Timeout", "1s")
	})
}

// wantRefused checks that each API of a server refuses the calls of a machine at once.
func (f *fleet) wantRefused(address, machine, command, why string) {
	f.t.Helper()
	prefix := address + "/v1"
	if machine != "" {
		prefix += "/machines/" + machine
	}
	f.wantAtOnce("POST", prefix+"/commands/"+command+"?k=k", unavailable)
	f.wantAtOnce("POST", prefix+"/commands/"+command+"?k=k", why, "Idempotency-Key", "k")
	f.wantAtOnce("POST", prefix+"/commands/"+command+"?k=k&@wait=1m", unavailable)
	f.wantAtOnce("GET", prefix+"/queries/get?k=k", unavailable)
	f.wantAtOnce("GET", prefix+"/watch/put", unavailable)
	f.wantWithin(0, atOnce, "batch at "+prefix, func() {
		lines := fmt.Sprintf(`{"command":%q,"args":["k"]}`+"\n"+`{"query":"get","args":["k"]}`, command)
		response := must(f.web.Post("http://"+prefix+"/batch", "application/x-ndjson",
			strings.NewReader(lines)))
		defer response.Body.Close()
		got := string(must(io.ReadAll(response.Body)))
		if strings.Count(got, `"unavailable"`) != 2 || !strings.Contains(got, `"declined"`) {
			f.t.Errorf("batch at %s: got %s, want two calls declined as unavailable", prefix, got)
		}
	})
	f.wantWithin(0, atOnce, "gRPC at "+prefix, func() {
		request := &apipb.Request{Machine: machine, Name: command}
		if _, err := f.machineClient(address).Call(f.t.Context(), request); status.Code(err) !=
			codes.Unavailable {
			f.t.Errorf("gRPC at %s: got %v, want Unavailable", prefix, err)
		}
	})
}

func TestNodeThatIsCutOffRefusesAtOnce(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		for _, address := range addresses[:2] { // with and without a replica of shop
			id := f.nodeAt(address)
			f.isolate(id)
			f.Pass(5 * time.Second)
			f.wantWaiting(address + putPath)
			f.Pass(cutOffTime - 6*time.Second)

			why := fmt.Sprintf("node %d has not reached a majority of the voters", id)
			f.wantRefused(address, "", "put", why+" for 10s; use another node")
			f.wantRefused(address, "shop", "add", why+" of the machine shop for 10s; use another node")
			f.wantAtOnce("POST", address+"/v1/machines/new/commands/add?k=k", unavailable)
			f.wantAtOnce("GET", address+"/v1/queries/get?k=k&@read=stale", "200 ")
			f.wantAtOnce("GET", address+"/status", "200 ")
			f.wantAtOnce("GET", address+"/livez", "200 ")
			if address == addresses[0] {
				f.wantAtOnce("GET", address+shopPath+"/queries/get?k=k&@read=stale", "200 ")
			}
			f.wantAnswer("POST", GatewayAddr+putPath, "200 ")
			f.wantAnswer("POST", GatewayAddr+addPath, "200 ")

			f.Heal()
			f.Pass(3 * time.Second)
			f.wantAnswer("POST", address+putPath, "200 ")
			f.wantAnswer("POST", address+addPath, "200 ")
		}
	})
}

func TestNodeWithAQuorumBlamesTheMachine(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		host := f.CreateMachine("shop", counter, 1).Replicas[0]
		f.Host(host).Kill()
		f.Pass(cutOffTime)
		for _, id := range f.running() {
			f.wantAtOnce("POST", f.api(id)+addPath, fmt.Sprintf("no replica of the machine shop answers "+
				`(on the nodes [%d]): no majority of the voters of the machine shop has answered for 10s"`,
				host))
		}
	})
}

func TestRemovedNodeRefusesAtOnce(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		id := f.nodeAt(addresses[1])
		operator{f.Cluster}.says("1234", fmt.Sprint("cluster remove --force ", id), "")
		f.Pass(time.Second)
		f.wantRefused(addresses[1], "", "put", "a removed node serves no client; use another node")
		f.wantRefused(addresses[1], "shop", "add", "a removed node serves no client; use another node")
	})
}

func TestRedisConnectionEndsAfterTheRefusal(t *testing.T) {
	withRedis(t, func(t *testing.T, c *Cluster) {
		f, address := fleetOf(c), c.Host(3).API
		c.redis(address).want("1", "incr", "n")
		f.isolate(3)
		c.Pass(cutOffTime)
		for _, command := range []string{"incr n", "get n", "exec", "blpop l 0", "subscribe news"} {
			r := c.redis(address)
			if command == "exec" {
				r.want("OK", "multi")
				r.want("QUEUED", "incr", "n")
			}
			f.wantWithin(0, atOnce, command, func() {
				r.send(strings.Fields(command)...)
				got, err := io.ReadAll(r.in)
				if !strings.HasPrefix(string(got), "-TRYAGAIN ") || err != nil {
					t.Errorf("%s: got %q, %v, want TRYAGAIN and the end", command, got, err)
				}
			})
		}
		c.Heal()
		c.Pass(3 * time.Second)
		c.redis(address).want("2", "incr", "n")
	})
}

func TestGatewayThatIsCutOffRefusesAtOnce(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		f.wantAnswer("POST", GatewayAddr+addPath, "200 ")
		last := f.nodeAt(addresses[0]) // stays with the gateway for a while
		for _, id := range f.running() {
			if id != last {
				f.Cut(GatewayIP(), f.Host(id).IP)
			}
		}
		f.Pass(cutOffTime)
		f.wantAnswer("POST", GatewayAddr+putPath, "200 ", "Raft-Timeout", "30s")
		f.isolate(last)
		f.Pass(cutOffTime)
		f.wantAnswer("GET", GatewayAddr+shopPath+"/queries/get?k=k&@read=stale", "200 ")
		f.wantRefused(GatewayAddr, "", "put", "the gateway has not reached a majority")
		f.wantRefused(GatewayAddr, "shop", "add", "the gateway has not reached a majority")
		f.wantAtOnce("GET", GatewayAddr+"/v1/queries/get?k=k&@read=stale", "200 ")

		f.Cut(GatewayIP(), f.Host(last).IP)
		f.Pass(cutOffTime)
		f.wantRefused(GatewayAddr, "", "put", "the gateway has reached no node")
		f.wantRefused(GatewayAddr, "shop", "add", "the gateway has reached no node")

		f.Heal()
		f.Pass(3 * time.Second)
		f.wantAnswer("POST", GatewayAddr+putPath, "200 ")
		f.wantAnswer("POST", GatewayAddr+addPath, "200 ")
	})
}

func TestCallsOutlastTheLossOfTheQuorum(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		f.StartGateway(1, 2, 3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ended := make(chan error, 3)
		call := func(address string) {
			c := must(client.New(client.Config{
				Endpoints: []string{address}, Dial: f.Dial, Timeout: time.Minute,
			}))
			defer c.Close()
			_, err := c.Do(ctx, client.Request{
				Kind: core.RequestCommand, Data: must(scripting.EncodeCall("put", "k", 1)),
			})
			ended <- err
		}
		operator{f.Cluster}.each((*Host).Kill, 1, 2)
		go func() { // it begins to wait before the node is cut off
			f.wantAnswer("POST", f.api(3)+putPath, "200 ", "Raft-Timeout", "1m")
			ended <- nil
		}()
		f.Pass(cutOffTime)
		go call(f.api(3))
		go call(GatewayAddr)
		go func() { // the program of a node has no other node to go to
			_, err := f.Host(3).Call(ctx, "put", "k", 1)
			ended <- err
		}()
		f.Pass(30 * time.Second)
		f.Host(1).Start()
		f.Check(errors.Join(<-ended, <-ended, <-ended, <-ended))
	})
}

func TestOperatorWorksAtANodeThatIsCutOff(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.put("k", 1)
		f.isolate(1)
		f.Pass(cutOffTime)
		o.says("1", "status", "candidate")
		o.says("1", "call put k 2", "OK leader=")
		o.says("123", "machine create pay --script kv --replicas 1", "OK")
		o.each((*Host).Kill, 2, 3)
		o.says("1", "call --timeout 1s put k 3", "node 1 has not reached a majority of the voters")
		o.says("1", "get --read stale k", "1")
		o.says("1", "cluster why", "quorum")
		o.says("1", "machine list", "warning: no endpoint reaches a leader of")
		o.says("1", "cluster snapshot save DIR/copy --target 1", "may lack acknowledged writes")
	})
}

func TestNodeWaitsWhileItMayStillGetALeader(t *testing.T) {
	t.Run("after a start", func(t *testing.T) {
		withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
			operator{f.Cluster}.each((*Host).Kill, 1, 2, 3)
			f.Pass(time.Minute)
			operator{f.Cluster}.each((*Host).Start, 3)
			f.wantWaiting(f.api(3) + putPath)
		})
	})
	t.Run("with long election timeouts", func(t *testing.T) {
		slow := func(c *server.Config) { c.Election = 10 * time.Second }
		Run(t, Options{Nodes: 3, Script: teller, Adjust: slow}, func(t *testing.T, c *Cluster) {
			f := fleetOf(c)
			f.Pass(time.Minute)
			f.isolate(3)
			f.Pass(35 * time.Second)
			f.wantWaiting(f.api(3) + putPath)
			f.Pass(30 * time.Second)
			f.wantAtOnce("POST", f.api(3)+putPath, "of the voters for 40s")
		})
	})
}
