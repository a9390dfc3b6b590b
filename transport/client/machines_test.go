package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// host is a node that has at most the machine shop.
type host struct {
	node

	shopMu sync.Mutex
	shop   *view // nil: none
	unsure bool
}

// view is a machine that answers with its history.
type view struct {
	node
	id      core.HistoryID
	dropped chan struct{}
}

func (v *view) History() core.History                              { return core.History{ID: v.id} }
func (v *view) Dropped() <-chan struct{}                           { return v.dropped }
func (v *view) Authorize(context.Context, core.Action) error       { return nil }
func (v *view) StatusFor(context.Context) (core.NodeStatus, error) { return v.Status(), nil }

func (h *host) OnMachine(_ context.Context, name string) (core.MachineService, error) {
	h.shopMu.Lock()
	defer h.shopMu.Unlock()
	switch {
	case h.unsure:
		return nil, core.ErrNotLeader
	case name != "shop" || h.shop == nil:
		return nil, core.ErrNoMachine
	}
	return h.shop, nil
}

// replace drops shop, and creates it again unless the history is zero.
func (h *host) replace(id core.HistoryID) *view {
	h.shopMu.Lock()
	defer h.shopMu.Unlock()
	if h.shop != nil {
		close(h.shop.dropped)
	}
	h.shop = nil
	if id != 0 {
		h.shop = &view{id: id, dropped: make(chan struct{})}
		h.shop.set(func(core.Request) *core.Reply { return valued([]byte(fmt.Sprint("shop ", int(id)))) })
	}
	return h.shop
}

func valued(value []byte) *core.Reply { return &core.Reply{Result: core.Result{Value: value}} }

// hosts runs a test in virtual time, with a host for each history of a cluster, and a client of
// shop.
func hosts(t *testing.T, of []core.HistoryID, test func(*testing.T, []*host, *client.Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		config := client.Config{Machine: "shop", Dial: n.dial, NoSession: true, Seed: 1}
		var all []*host
		for i, id := range of {
			h := new(host)
			h.id, h.of.History.ID = core.NodeID(i+1), id
			h.set(func(core.Request) *core.Reply { return valued([]byte("default")) })
			server, err := native.Serve(native.Config{Open: n.listen, History: h.history}, h)
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			all, config.Endpoints = append(all, h), append(config.Endpoints, server.Addr())
		}
		c, err := client.New(config)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		test(t, all, c)
	})
}

// wantAnswer sends a command, and checks its value or its error.
func wantAnswer(t *testing.T, c *client.Client, value string, want error) {
	t.Helper()
	began := time.Now()
	reply, err := c.Do(t.Context(), client.Request{})
	if string(reply.Value) != value || !errors.Is(err, want) || time.Since(began) > time.Second {
		t.Fatalf("got %q, %v after %v; want %q, %v", reply.Value, err, time.Since(began), value, want)
	}
}

func TestClientFollowsMachineThroughDropAndCreation(t *testing.T) {
	hosts(t, []core.HistoryID{5, 5, 5}, func(t *testing.T, all []*host, c *client.Client) {
		replace := func(id core.HistoryID) {
			for _, h := range all {
				h.replace(id)
			}
			synctest.Wait()
		}
		wantAnswer(t, c, "", core.ErrNoMachine)
		replace(1)
		wantAnswer(t, c, "shop 1", nil)
		replace(0)
		wantAnswer(t, c, "", core.ErrNoMachine)
		replace(2)
		wantAnswer(t, c, "", client.ErrRestored)
		wantAnswer(t, c, "shop 2", nil)
		for _, h := range all {
			if n := h.asked.Load(); n != 0 {
				t.Errorf("the default machine has got %d requests", n)
			}
		}
	})
}

func TestNodeThatCannotTellIsPassedOver(t *testing.T) {
	hosts(t, []core.HistoryID{5, 5, 5}, func(t *testing.T, all []*host, c *client.Client) {
		all[0].unsure, all[1].unsure = true, true
		all[2].replace(1)
		wantAnswer(t, c, "shop 1", nil)
	})
	hosts(t, []core.HistoryID{5}, func(t *testing.T, all []*host, c *client.Client) {
		all[0].unsure = true
		_, err := c.Do(t.Context(), client.Request{})
		if !errors.Is(err, client.ErrUnavailable) || errors.Is(err, core.ErrNoMachine) {
			t.Errorf("got %v, want only ErrUnavailable", err)
		}
	})
}

func TestOtherClusterDecidesNothingAboutMachine(t *testing.T) {
	hosts(t, []core.HistoryID{5, 5, 6}, func(t *testing.T, all []*host, c *client.Client) {
		all[2].replace(3)
		wantAnswer(t, c, "", core.ErrNoMachine)
	})
	hosts(t, []core.HistoryID{5, 5, 6}, func(t *testing.T, all []*host, c *client.Client) {
		all[0].replace(1)
		all[1].replace(1)
		wantAnswer(t, c, "shop 1", nil)
		_, err := c.Status(t.Context(), c.Endpoints()[2])
		if !errors.Is(err, client.ErrStranger) || errors.Is(err, core.ErrNoMachine) {
			t.Errorf("got %v, want only ErrStranger", err)
		}
	})
}

func TestUnansweredCommandIsNotRepeatedInNextMachine(t *testing.T) {
	hosts(t, []core.HistoryID{5}, func(t *testing.T, all []*host, c *client.Client) {
		all[0].replace(1).set(func(core.Request) *core.Reply {
			return &core.Reply{Err: core.ErrUnknownOutcome}
		})
		const commands = 3 // only one of them is the first after the change
		results := make(chan error, commands)
		for range commands {
			c.Go(t.Context(), client.Request{Kind: core.RequestKeyed},
				func(_ client.Reply, err error) { results <- err })
		}
		synctest.Wait()
		next := all[0].replace(2)
		for range commands {
			if err := <-results; !errors.Is(err, core.ErrUnknownOutcome) {
				t.Errorf("got %v, want an unknown outcome", err)
			}
		}
		if n := next.asked.Load(); n != 0 {
			t.Errorf("the next machine has got %d requests", n)
		}
	})
}

// script makes a node answer List with one directory after the other, the last one for ever, and
// other verbs with the replies in the same way.
func (n *node) script(lists []directory.Directory, replies ...*core.Reply) {
	n.set(func(r core.Request) *core.Reply {
		if !bytes.Contains(r.Data, []byte(directory.List)) {
			reply := replies[0]
			replies = replies[min(1, len(replies)-1):]
			return reply
		}
		d := lists[0]
		lists = lists[min(1, len(lists)-1):]
		return valued(directory.Encode(d))
	})
}

// shopIn returns a directory that has only shop.
func shopIn(id core.GroupID, s directory.State, nodes ...core.NodeID) directory.Directory {
	g := &directory.Group{ID: id, Name: "shop", State: s, Replicas: nodes, Leader: nodes[0]}
	for _, n := range nodes {
		if s == directory.Dropped {
			g.Removed = append(g.Removed, directory.Removal{Node: n})
		}
	}
	return directory.Directory{Index: 10, Groups: []*directory.Group{g}}
}

func TestDirectoryMethodsWaitForOutcome(t *testing.T) {
	type lists = []directory.Directory
	type replies = []*core.Reply
	var (
		none, failed = directory.Directory{Index: 5}, directory.Directory{Index: 9}
		creating     = shopIn(7, directory.Creating, 1)
		ready, moved = shopIn(7, directory.Ready, 1), shopIn(7, directory.Ready, 2)
		again, other = shopIn(8, directory.Ready, 2), shopIn(8, directory.Ready, 2)
		dropped      = shopIn(7, directory.Dropped, 1, 2, 3)
		group        = valued(directory.Encode(creating.Groups[0]))
		lost         = &core.Reply{Err: core.ErrUnknownOutcome}
		exists       = &core.Reply{Result: core.Result{Failure: &core.Failure{Code: "exists"}}}
		plan         = []directory.Move{{Group: 7, From: 1, To: 2, Leader: 2}}
		moving       = directory.Directory{Groups: ready.Groups, Plan: plan}
		planned      = valued(directory.Encode(plan))
	)
	again.Groups[0].First = 7
	waiting := shopIn(7, directory.Ready, 4)
	waiting.Groups[0].From, waiting.Groups[0].Epoch = []core.NodeID{1}, waiting.Groups[0].Settled+1
	waiting.Nodes = []directory.Node{{ID: 1}, {ID: 4, Down: true}}
	failed.Failures = []directory.Failure{{Name: "shop", Index: 8, Reason: "no disk"}}
	create := func(ctx context.Context, c *client.Client) error {
		g, err := c.CreateMachine(ctx, client.NewMachine{Name: "shop"})
		if err == nil && g.State != directory.Ready {
			return fmt.Errorf("it is %s", g.State)
		}
		return err
	}
	drop := func(ctx context.Context, c *client.Client) error { return c.DropMachine(ctx, "shop") }
	rebalance := func(ctx context.Context, c *client.Client) error {
		_, err := c.Rebalance(ctx, client.MoveOptions{})
		return err
	}
	for name, test := range map[string]struct {
		do func(context.Context, *client.Client) error
		lists
		replies
		want string // in the error
	}{
		"created":     {create, lists{none, creating, ready}, replies{group}, "<nil>"},
		"begun again": {create, lists{none, again}, replies{group}, "<nil>"},
		"another's":   {create, lists{none, other}, replies{group}, "dropped in the meantime"},
		"failed":      {create, lists{none, creating, failed}, replies{group}, "no disk"},
		"stuck":       {create, lists{none, creating}, replies{group}, "not finished"},
		"repeated":    {create, lists{none, ready}, replies{lost, group}, "<nil>"},
		"unknown":     {create, lists{none, ready}, replies{lost, exists}, "outcome unknown"},
		"dropped":     {drop, lists{ready, dropped, none}, replies{lost}, "<nil>"},
		"not dropped": {drop, lists{ready}, replies{lost}, "outcome unknown"},
		"may serve":   {drop, lists{ready, dropped}, replies{group}, "the nodes [1 2 3] have not"},
		"moved":       {rebalance, lists{ready, moving, moved}, replies{planned}, "<nil>"},
		"skipped":     {rebalance, lists{ready, moving, ready}, replies{planned}, "as planned: shop"},
		"moving":      {rebalance, lists{ready, moving}, replies{planned}, "continue: 1 not yet"},
		"waiting": {rebalance, lists{ready, waiting}, replies{planned},
			"the moves continue: machine shop to node 4 (node 4 is down)"},
	} {
		hosts(t, []core.HistoryID{5}, func(t *testing.T, all []*host, c *client.Client) {
			all[0].script(test.lists, test.replies...)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if err := test.do(ctx, c); !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("%s: got %v, want %s", name, err, test.want)
			}
		})
	}
}

func ExampleClient_CreateMachine() {
	service := new(host) // a real program serves a node of plugins/server
	service.id = 1
	ready := shopIn(7, directory.Ready, 1)
	service.script([]directory.Directory{{}, ready}, valued(directory.Encode(ready.Groups[0])))
	service.replace(1)
	server, err := native.Serve(native.Config{}, service)
	if err != nil {
		panic(err)
	}
	defer server.Close()

	ctx := context.Background()
	c, err := client.New(client.Config{
		Endpoints: []string{server.Addr()}, Machine: "shop", NoSession: true, Timeout: time.Minute,
	})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	script := []byte(`return { name = "shop", version = 1 }`)
	g, err := c.CreateMachine(ctx, client.NewMachine{Name: "shop", Script: script, File: "shop.lua"})
	if err != nil {
		panic(err)
	}
	reply, err := c.Do(ctx, client.Request{Kind: core.RequestQuery})
	fmt.Printf("%s on %v: %s %v\n", g.State, g.Replicas, reply.Value, err)
	// Output: ready on [1]: shop 1 <nil>
}
