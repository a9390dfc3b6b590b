package whole

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// adder is the script of the machines in these tests.
const adder = `local sum = state.value("sum", 0)
return { name = "adder", version = 1,
  commands = { add = function(n) sum:set(sum:get() + n) return sum:get() end,
    later = function(ms) timer.at(ctx.time() + ms, "add", 1) end,
    speak = function() print("hello") end,
    client = function() return ctx.client() end },
  queries = { sum = function() return sum:get() end } }`

// hosting is a cluster with further machines.
type hosting struct{ *Cluster }

func withHosting(t *testing.T, o Options, test func(*testing.T, hosting)) {
	o.Seed, o.Latency = 1, time.Millisecond
	Run(t, o, func(t *testing.T, c *Cluster) { test(t, hosting{c}) })
}

// callOnce calls a command with a key, and repeats it if a change of leader hides its outcome.
func callOnce(ctx context.Context, n *server.Node, command string, args ...any) (any, error) {
	key := must(core.CommandKey{Key: rand.Text()}.AppendBinary(nil))
	reply, err := new(api.Sender).Do(ctx, n, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestKeyed,
		Data: append(key, must(scripting.EncodeCall(command, args...))...),
	}, api.Retry{NoLeader: true, Busy: true, Unknown: true})
	if err != nil {
		return nil, err
	}
	return scripting.DecodeValue(reply.Result.Value)
}

// add adds one through a node, and wants a sum.
func (h hosting) add(id core.NodeID, machine string, want int) {
	h.t.Helper()
	got, err := callOnce(h.limit(), h.machine(id, machine), "add", 1)
	if err != nil || got != int64(want) {
		h.t.Fatalf("add on %s through node %d: got %v, %v, want %d", machine, id, got, err, want)
	}
}

// wantSum queries a machine through all nodes that run.
func (h hosting) wantSum(machine string, want int) {
	h.t.Helper()
	for _, id := range h.Running() {
		if got, err := h.QueryOn(id, machine, "sum"); err != nil || got != int64(want) {
			h.t.Fatalf("sum of %s through node %d: got %v, %v, want %d", machine, id, got, err, want)
		}
	}
}

// outside returns the nodes that run and have no replica of a group.
func (h hosting) outside(g *directory.Group) []core.NodeID {
	holds := func(id core.NodeID) bool { return slices.Contains(g.Replicas, id) }
	return slices.DeleteFunc(h.Running(), holds)
}

// machine returns a node for one machine.
func (h hosting) machine(id core.NodeID, name string) *server.Node {
	h.t.Helper()
	n, err := h.Host(id).Machine(h.limit(), name)
	h.Check(err)
	return n
}

// limit returns the context of a request.
func (h hosting) limit() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	h.t.Cleanup(cancel)
	return ctx
}

// connect returns a client of a machine that knows the nodes that run.
func (h hosting) connect(machine string) *client.Client {
	config := client.Config{Machine: machine, Dial: h.Dial, Timeout: Patience}
	for _, id := range h.Running() {
		config.Endpoints = append(config.Endpoints, h.Host(id).API)
	}
	return must(client.New(config))
}

// holdings returns the names of the replicas of each node that answers, as "1:a,b 2:a".
func (h hosting) holdings() string {
	h.t.Helper()
	var census directory.Census
	h.Check(h.Ask(h.Running()[0], directory.Request{Verb: directory.Survey}, &census))
	var nodes []string
	for _, n := range census.Nodes {
		var names []string
		for _, r := range n.Replicas {
			names = append(names, r.Name+r.Error)
		}
		slices.Sort(names)
		if len(names) > 0 {
			nodes = append(nodes, fmt.Sprint(n.Node, ":", strings.Join(names, ",")))
		}
	}
	return strings.Join(nodes, " ")
}

func (h hosting) wantHoldings(want string) {
	h.t.Helper()
	if got := h.holdings(); got != want {
		h.t.Fatalf("the nodes hold %q, want %q", got, want)
	}
}

// wantRefusal wants a failure with a code and a part of a message.
func (h hosting) wantRefusal(err error, code, text string) {
	h.t.Helper()
	if f, ok := errors.AsType[*core.Failure](err); !ok || f.Code != code ||
		!strings.Contains(f.Message, text) {
		h.t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func TestEveryNodeServesEveryMachine(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		a, b := h.CreateMachine("a", adder, 0), h.CreateMachine("b", adder, 1)
		h.wantHoldings("1:a 2:a 3:a 4:b")
		for i, id := range h.Running() {
			h.add(id, "a", i+1)
		}
		h.add(h.outside(b)[0], "b", 1)
		h.wantSum("a", 4)
		h.wantSum("b", 1)
		h.Pass(time.Second)
		for _, id := range h.Running() {
			s := h.machine(id, "a").Status()
			g, _ := s.Group(core.DefaultGroup)
			if len(s.Groups) != 1 || g.Name != "a" || *s.History != a.History || s.Node != id ||
				g.Leader != a.Leader || (g.Role == "relay") == slices.Contains(a.Replicas, id) {
				t.Errorf("node %d: got %s", id, directory.Encode(s))
			}
			if own := h.Host(id).Status(); len(own.Groups) != 1 || own.Groups[0].Name != "" {
				t.Errorf("node %d itself: got %+v", id, own.Groups)
			}
		}
		for _, name := range []string{"c", "No name"} {
			if _, err := h.CallOn(2, name, "add", 1); !errors.Is(err, core.ErrNoMachine) {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}

func TestFirstMachineGetsNoFewerReplicasWhileANodeIsDown(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		h.Pass(3 * time.Second)
		h.Host(3).Kill()
		h.Pass(3 * time.Second)
		create := directory.Request{Verb: directory.Create, Name: "a", Script: []byte(adder)}
		h.wantRefusal(h.Ask(1, create, nil), directory.CodeInvalid, "3 replicas need")
	})
}

func TestRequestsAboutMachinesAreRefusedInWords(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		create := func(name, script string, replicas int) error {
			return h.Ask(2, directory.Request{
				Verb: directory.Create, Name: name, Script: []byte(script), Replicas: replicas,
			}, nil)
		}
		h.wantRefusal(create("a", "", 0), directory.CodeInvalid, "needs a script")
		h.wantRefusal(create("a", "return {", 0), scripting.Refused, "a.lua:1")
		h.wantRefusal(create("a", `local bank = service("bank") `+adder, 0), scripting.Refused,
			"node 2 has no [service.bank]")
		h.wantRefusal(create("default", adder, 0), directory.CodeInvalid, "first machine")
		drain := directory.Request{Verb: directory.Drain, Node: 9}
		h.wantRefusal(h.Ask(2, drain, nil), directory.CodeNotFound, "node 9 is not a member")
		h.Check(h.Ask(2, directory.Request{Verb: directory.Rebalance}, nil))
		if h.Directory().IsEnabled() {
			t.Error("the directory is enabled without a machine")
		}
		h.CreateMachine("a", adder, 0)
		h.wantRefusal(create("a", adder, 0), directory.CodeExists, "exists already")
		h.wantRefusal(create("b", adder, 5), directory.CodeInvalid, "5")
		drain.Node = 3
		h.wantRefusal(h.Ask(2, drain, nil), directory.CodeInvalid, "a")
		drop := directory.Request{Verb: directory.Drop, Name: "b"}
		h.wantRefusal(h.Ask(2, drop, nil), directory.CodeNotFound, "no machine b")
		_, err := h.machine(1, "a").Do(h.limit(),
			core.Request{Kind: core.RequestChange, Data: []byte(`{}`)})
		h.wantRefusal(err, directory.CodeInvalid, "rebalance")
	})
}

// TestFeaturesOfAMachine uses sessions, keys, timers and a push through a node without a replica.
func TestFeaturesOfAMachine(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		g := h.CreateMachine("a", adder, 0)
		h.CreateMachine("b", adder, 0)
		far := h.outside(g)[0]
		c := h.connect("a")
		defer c.Close()
		reply, err := c.Do(h.limit(), client.Request{Data: must(scripting.EncodeCall("client"))})
		if session, _ := scripting.DecodeValue(reply.Value); err != nil || session == nil {
			t.Errorf("session: got %v, %v", session, err)
		}
		key := must(core.CommandKey{Key: "once"}.AppendBinary(nil))
		keyed := core.Request{
			Kind: core.RequestKeyed, Data: append(key, must(scripting.EncodeCall("add", 1))...),
		}
		for _, id := range h.Running() {
			must(h.machine(id, "a").Do(h.limit(), keyed))
			must(h.machine(id, "b").Do(h.limit(), keyed))
		}
		must(h.CallOn(far, "a", "later", 5000))
		h.wantSum("a", 1)
		h.Host(g.Leader).Kill()
		h.Pass(8 * time.Second)
		h.wantSum("a", 2)
		next := strings.NewReplacer("version = 1", "version = 2", "+ n", "+ 10 * n").Replace(adder)
		push := must(scripting.EncodePush(scripting.Source{Name: "next.lua", Text: []byte(next)},
			sha256.Sum256([]byte(adder))))
		must(h.machine(far, "a").Do(h.limit(), core.Request{Kind: core.RequestCommand, Data: push}))
		h.add(far, "a", 12)
		h.add(far, "b", 2)
	})
}

func TestMachinesSurviveTheRestartOfAllNodes(t *testing.T) {
	small := func(c *server.Config) { c.SnapshotEntries = 8 }
	withHosting(t, Options{Nodes: 4, Adjust: small}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 0)
		h.CreateMachine("b", adder, 1)
		sum := 0
		for _, end := range []func(*Host){(*Host).Kill, (*Host).Stop} {
			for range 10 {
				sum++
				h.add(1, "a", sum)
				h.add(1, "b", sum)
			}
			must(callOnce(h.limit(), h.machine(1, "a"), "later", 20_000))
			must(callOnce(h.limit(), h.machine(1, "b"), "later", 20_000))
			ids := h.Running()
			for _, id := range ids {
				end(h.Host(id))
			}
			h.Pass(20 * time.Second)
			for _, id := range ids {
				h.Host(id).Start()
			}
			h.Pass(10 * time.Second)
			sum++
			h.wantSum("a", sum)
			h.wantSum("b", sum)
		}
	})
}

func TestStoppingNodeHandsOverAllItsMachines(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		g := h.CreateMachine("a", adder, 0)
		h.Pass(time.Second)
		h.Host(g.Leader).Stop()
		h.Pass(100 * time.Millisecond) // less than the election timeout
		if got := h.machine(h.Running()[0], "a").Status().Groups[0].Leader; got == 0 || got == g.Leader {
			t.Errorf("got the leader %d after node %d has stopped", got, g.Leader)
		}
	})
}

func TestNodeMissesDropAndCreationOfOneName(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		old := h.CreateMachine("a", adder, 0)
		h.add(1, "a", 1)
		h.add(1, "a", 2)
		view, before := must(h.Host(2).OnMachine(h.limit(), "a")), h.machine(2, "a")
		h.Host(3).Kill()
		h.Pass(5 * time.Second)
		h.Check(h.Ask(1, directory.Request{Verb: directory.Drop, Name: "a"}, nil))
		h.Pass(time.Second)
		select {
		case <-view.Dropped():
		default:
			t.Error("the view of a dropped machine goes on")
		}
		if g := h.CreateMachine("a", adder, 1); g.History == old.History {
			t.Error("the history is that of the dropped machine")
		}
		h.add(2, "a", 1)
		if _, err := before.Call(h.limit(), "add", 1); !errors.Is(err, core.ErrNoMachine) {
			t.Errorf("the dropped machine: got %v", err)
		}
		h.Host(3).Start()
		if d := h.Settle(); len(d.Groups) != 1 {
			t.Errorf("got %s", directory.Encode(d))
		}
		h.wantSum("a", 1)
		h.wantHoldings("1:a")
	})
}

func TestMachineWorksWhileTheDirectoryHasNoMajority(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 1)
		h.wantHoldings("1:a")
		h.Pass(time.Second)
		for _, id := range []core.NodeID{3, 4, 5} {
			h.Host(id).Kill()
		}
		h.Pass(5 * time.Second)
		h.add(1, "a", 1)
		h.add(2, "a", 2)
		if _, err := h.Host(2).OnMachine(h.limit(), "b"); !errors.Is(err, core.ErrBusy) {
			t.Errorf("an unknown name: got %v, want to try again", err)
		}
		h.Check(h.Ask(2, directory.Request{Verb: directory.List, Stale: true}, nil))
		if err := h.Ask(1, directory.Request{Verb: directory.Drop, Name: "a"}, nil); err == nil {
			t.Error("a machine was dropped without a majority")
		}
		for _, id := range h.Running() {
			h.Host(id).Kill()
			h.Host(id).Start()
		}
		h.wantSum("a", 2)
		h.wantHoldings("1:a")
	})
}

// stalling is a scripting.Printer that holds up the command which prints until it is closed.
type stalling chan struct{}

func (stalling) Accepts(bool) bool        { return true }
func (s stalling) Print(scripting.Output) { <-s }

func TestSlowScriptDelaysNoOtherMachine(t *testing.T) {
	var stall stalling
	adjust := func(c *server.Config) {
		if stall == nil {
			stall = make(stalling) // within the bubble
		}
		c.Development.Printer = stall
	}
	withHosting(t, Options{Nodes: 1, Adjust: adjust}, func(t *testing.T, h hosting) {
		h.CreateMachine("slow", adder, 0)
		h.CreateMachine("other", adder, 0)
		slow, ctx, spoken := h.machine(1, "slow"), h.limit(), make(chan error, 1)
		go func() { // ended by close
			_, err := slow.Call(ctx, "speak")
			spoken <- err
		}()
		defer func() {
			close(stall)
			h.Check(<-spoken)
		}()
		h.Pass(2 * time.Second)
		h.add(1, "other", 1)
		must(h.Host(1).Call(h.limit(), "put", "k", "v"))
		h.CreateMachine("third", adder, 0)
		if got := slow.Status().LongCommands; len(got) != 1 || got[0].Function != "speak" {
			t.Errorf("got the long commands %+v", got)
		}
		if got := append(h.Host(1).Status().LongCommands,
			h.machine(1, "other").Status().LongCommands...); len(got) > 0 {
			t.Errorf("other machines have the long commands %+v", got)
		}
	})
}
