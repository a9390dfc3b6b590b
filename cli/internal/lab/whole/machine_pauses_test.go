package whole

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// shopLeader returns the node that leads the machine shop.
func (f *fleet) shopLeader() core.NodeID {
	var leader core.GroupStatus
	for _, id := range f.running() {
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Millisecond) // a node may be cut off
		if m, err := f.Host(id).OnMachine(ctx, "shop"); err == nil {
			if g, _ := m.Status().Group(core.DefaultGroup); g.Leader == id && g.Term > leader.Term {
				leader = g
			}
		}
		cancel()
	}
	return leader.Leader
}

// moveShop leaves the machine shop one replica, on a node that had none.
func (f *fleet) moveShop() {
	replicas := f.Directory().Find("shop", directory.Ready).Replicas
	others := slices.DeleteFunc(f.running(), func(id core.NodeID) bool {
		return slices.Contains(replicas, id)
	})
	f.Check(f.Ask(others[0], directory.Request{
		Verb: directory.Set, Name: "shop", Replicas: 1, Nodes: others[:1],
	}, nil))
	f.Settle()
}

func (f *fleet) replaceShop() {
	f.dropShop()
	f.CreateMachine("shop", counter, 3)
}

func (f *fleet) silenceShopLeader() {
	h := f.Host(f.shopLeader())
	f.isolate(h.ID)
	f.Cut(h.IP, GatewayIP())
	f.Cut(GatewayIP(), h.IP)
}

// TestFirstCallAfterAPauseAtAGateway changes a machine soon after its last call, later, and after
// the nodes have ended its idle channels.
func TestFirstCallAfterAPauseAtAGateway(t *testing.T) {
	const shop, second = GatewayAddr + shopPath, `200 {"value":2,`
	for _, c := range []struct {
		name   string
		change func(*fleet)
		want   string
	}{
		{"killed", func(f *fleet) { f.Host(f.shopLeader()).Kill() }, second},
		{"silent", (*fleet).silenceShopLeader, second},
		{"moved", (*fleet).moveShop, second},
		{"replaced", (*fleet).replaceShop, `200 {"value":1,`},
		{"dropped", (*fleet).dropShop, `404 {"error":"no_machine"`},
	} {
		for _, pause := range []time.Duration{0, 25 * time.Second, 70 * time.Second} {
			t.Run(fmt.Sprint(c.name, " after ", pause), func(t *testing.T) {
				withShop(t, func(t *testing.T, f *fleet, _ []string) {
					f.wantAnswer("POST", shop+"/commands/add?k=k", "200 ")
					f.Pass(pause)
					c.change(f)
					f.Pass(5 * time.Second)
					leader := f.shopLeader()
					began := time.Now()
					f.wantAnswer("POST", shop+"/commands/add?k=k", c.want)
					for range 4 {
						f.wantAnswer("GET", shop+"/queries/get?k=k&@read=stale", c.want[:4])
					}
					if c.name != "dropped" {
						f.wantAnswer("GET", shop+"/status", fmt.Sprintf(`"leader":%d`, leader))
					}
					if took := time.Since(began); took > 200*time.Millisecond {
						t.Errorf("the calls took %v", took)
					}
				})
			})
		}
	}
}

func TestGatewayFindsAReplacedMachineBesideASilentNode(t *testing.T) {
	const add = GatewayAddr + shopPath + "/commands/add?k=k"
	for _, pause := range []time.Duration{25 * time.Second, 56 * time.Second} {
		withShop(t, func(_ *testing.T, f *fleet, _ []string) {
			f.wantAnswer("POST", add, "200 ")
			f.Pass(pause)
			f.Cut(f.Host(f.shopLeader()).IP, GatewayIP())
			f.replaceShop()
			f.Pass(8 * time.Second)
			f.wantAnswer("POST", add, `200 {"value":1,`)
		})
	}
}

func TestGoClientTakesTheShortestWayAfterPausesAndChanges(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		c := must(client.New(client.Config{Endpoints: addresses[1:2], Dial: f.Dial}))
		defer c.Close()
		shop, request := must(c.On("shop")), client.Request{Data: must(scripting.EncodeCall("add", "k"))}
		add := func() client.Reply { return must(shop.Do(t.Context(), request)) }
		for _, pause := range []time.Duration{11 * time.Second, 2 * time.Minute} {
			last := add()
			f.Pass(pause)
			before := must(shop.Do(t.Context(), client.Request{
				Kind: core.RequestQuery, Data: must(scripting.EncodeCall("get", "k")),
			}))
			if got := add(); got.Index != before.Index+1 || got.Node != last.Leader {
				t.Errorf("after %v: got %+v, want one entry after %+v, at the leader", pause, got, before)
			}
		}
		f.moveShop()
		add()
		if got := add(); got.Node != f.shopLeader() {
			t.Errorf("after a move: got node %d, want %d", got.Node, f.shopLeader())
		}
		f.replaceShop()
		if _, err := shop.Do(t.Context(), request); !errors.Is(err, client.ErrRestored) {
			t.Errorf("got %v, want %v", err, client.ErrRestored)
		}
		if got := add(); got.Value[0] != 1 {
			t.Errorf("got %+v, want the first command of the new machine", got)
		}
	})
}
