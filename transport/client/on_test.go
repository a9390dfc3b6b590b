package client_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// fleet is a cluster of three mock nodes with many machines, and a client of the default one.
type fleet struct {
	*client.Client
	t        *testing.T
	nodes    []*fleetNode
	dials    atomic.Int64
	sessions atomic.Int64 // that were opened
	leader   atomic.Uint64
}

// fleetNode is a core.Host.
type fleetNode struct {
	node
	machines sync.Map    // *view by name
	links    sync.Map    // its keys are the ends of its clients
	isCut    atomic.Bool // what clients send to it is lost
}

func (n *fleetNode) OnMachine(_ context.Context, name string) (core.MachineService, error) {
	if m, ok := n.machines.Load(name); ok {
		return m.(core.MachineService), nil
	}
	return nil, core.ErrNoMachine
}

// kill closes the listener and the connections of a node, without final replies.
func (n *fleetNode) kill() {
	n.links.Range(func(link, _ any) bool { _ = link.(net.Conn).Close(); return true })
	_ = n.server.Close()
}

// fleetLink is a connection to a fleetNode.
type fleetLink struct {
	net.Conn
	to *fleetNode
}

func (l fleetLink) Write(p []byte) (int, error) {
	if l.to.isCut.Load() {
		return len(p), nil
	}
	return l.Conn.Write(p)
}

func tenant(i int) string { return fmt.Sprint("t", i) }

// withFleet runs a test in virtual time. Node 1 leads the machines t0, t1 and so on.
func withFleet(t *testing.T, machines int, test func(*testing.T, *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		f, network := &fleet{t: t}, newNetwork()
		f.leader.Store(1)
		byAddress, config := map[string]*fleetNode{}, client.Config{Seed: 1}
		for id := range core.NodeID(3) {
			n := new(fleetNode)
			n.id, n.of.History.ID = id+1, 5
			n.set(f.answering("default"))
			var err error
			n.server, err = native.Serve(native.Config{
				Open: network.listen, History: n.history, MaxInFlight: 8,
			}, n)
			if err != nil {
				t.Fatal(err)
			}
			defer n.server.Close()
			f.nodes, byAddress[n.addr()] = append(f.nodes, n), n
			config.Endpoints = append(config.Endpoints, n.addr())
		}
		config.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			f.dials.Add(1)
			link, err := network.dial(ctx, address)
			if err != nil {
				return nil, err
			}
			byAddress[address].links.Store(link, nil)
			return fleetLink{link, byAddress[address]}, nil
		}
		for i := range machines {
			f.replace(tenant(i), 1)
		}
		f.Client, _ = client.New(config)
		defer f.Close()
		test(t, f)
	})
}

// answering returns the answers of a machine: a text, or none for data that ends with "hang".
func (f *fleet) answering(text string) func(core.Request) *core.Reply {
	return func(r core.Request) *core.Reply {
		reply := valued([]byte(text))
		switch reply.Leader = core.NodeID(f.leader.Load()); {
		case r.Kind == core.RequestSession && isOpening(r):
			reply.Result.Value = binary.BigEndian.AppendUint64(nil, uint64(f.sessions.Add(1)))
		case r.Kind == core.RequestDirectory:
			reply.Result.Value = directory.Encode(directory.Directory{Index: 3})
		case strings.HasSuffix(string(r.Data), "hang"):
			return nil
		}
		return reply
	}
}

// replace drops a machine, and creates it again unless the history is zero.
func (f *fleet) replace(name string, id core.HistoryID) {
	for _, n := range f.nodes {
		if old, ok := n.machines.LoadAndDelete(name); ok {
			close(old.(*view).dropped)
		}
		if id != 0 {
			m := &view{id: id, dropped: make(chan struct{})}
			m.set(f.answering(fmt.Sprint(name, " ", int(id))))
			n.machines.Store(name, m)
		}
	}
}

func (f *fleet) on(name string) *client.Client {
	f.t.Helper()
	c, err := f.On(name)
	if err != nil {
		f.t.Fatal(err)
	}
	return c
}

// callEach sends a command to one machine after the other, and returns the time that it took.
func (f *fleet) callEach(machines int) time.Duration {
	f.t.Helper()
	began := time.Now()
	for i := range machines {
		reply, err := f.on(tenant(i)).Do(f.t.Context(), put("x"))
		if want := tenant(i) + " 1"; err != nil || string(reply.Value) != want {
			f.t.Fatalf("got %q, %v; want %q", reply.Value, err, want)
		}
	}
	synctest.Wait()
	return time.Since(began)
}

// hang starts a command that gets no answer.
func hang(c *client.Client) <-chan error {
	result := make(chan error, 1)
	c.Go(context.Background(), put("hang"), func(_ client.Reply, err error) { result <- err })
	synctest.Wait()
	return result
}

func TestViewsShareConnectionsAndSessions(t *testing.T) {
	withFleet(t, 100, func(t *testing.T, f *fleet) {
		f.callEach(1)
		before := runtime.NumGoroutine()
		var callers sync.WaitGroup
		for range 4 {
			for i := range 100 {
				callers.Go(func() { wantAnswer(t, f.on(tenant(i)), tenant(i)+" 1", nil) })
			}
		}
		callers.Wait()
		synctest.Wait()
		if more := runtime.NumGoroutine() - before; more > 10 { // other tests may be ending
			t.Errorf("99 idle machines have %d goroutines", more)
		}
		<-time.After(time.Hour) // the nodes end the idle channels
		f.callEach(100)
		if _, err := f.on("t1").Machines(t.Context()); err != nil {
			t.Error(err)
		}
		if dials, sessions := f.dials.Load(), f.sessions.Load(); dials != 3 || sessions != 100 {
			t.Errorf("got %d connections and %d sessions, want 3 and 100", dials, sessions)
		}
	})
}

func TestViewsLearnOfLostNodeOnce(t *testing.T) {
	for name, lose := range map[string]func(*fleetNode){
		"killed":  (*fleetNode).kill,
		"cut off": func(n *fleetNode) { n.isCut.Store(true) },
	} {
		withFleet(t, 100, func(t *testing.T, f *fleet) {
			f.callEach(50) // the others are new after the loss
			f.callEach(50)
			f.leader.Store(2)
			lose(f.nodes[0])
			if took := f.callEach(100); took > client.DefaultAttemptTimeout || f.dials.Load() > 4 {
				t.Errorf("%s: took %v and %d dials", name, took, f.dials.Load())
			}
		})
	}
}

func TestViewsReturnToNodeThatAnswersAgain(t *testing.T) {
	withFleet(t, 10, func(t *testing.T, f *fleet) {
		f.nodes[0].isCut.Store(true)
		f.callEach(1)
		<-time.After(2 * time.Second)
		if took := f.callEach(10); took > 0 {
			t.Errorf("views have waited %v for a node that does not answer", took)
		}
		f.nodes[0].isCut.Store(false)
		f.nodes[1].kill()
		f.nodes[2].kill()
		f.callEach(10)
	})
}

func TestSlowMachineDoesNotDelayOthers(t *testing.T) {
	withFleet(t, 10, func(t *testing.T, f *fleet) {
		f.callEach(10)
		for range 100 { // far beyond the window
			hang(f.on("t9"))
		}
		for range 8 {
			if took := f.callEach(9); took > 0 {
				t.Fatalf("took %v", took)
			}
			<-time.After(600 * time.Millisecond)
		}
		if dials := f.dials.Load(); dials != 3 {
			t.Errorf("got %d connections, want 3", dials)
		}
	})
}

// slowStatus is a machine whose replicas do not answer the node that is asked for the status.
type slowStatus struct{ *view }

func (s slowStatus) Status() core.NodeStatus {
	<-time.After(time.Second)
	return s.view.Status()
}

func TestSlowStatusDoesNotDelayOthers(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		for _, n := range f.nodes {
			m, _ := n.machines.Load("t1")
			n.machines.Store("t1", slowStatus{m.(*view)})
		}
		var asking sync.WaitGroup
		for _, address := range f.Endpoints() {
			asking.Go(func() {
				if _, err := f.on("t1").Status(t.Context(), address); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if took := f.callEach(1); took > 0 {
			t.Errorf("took %v", took)
		}
		asking.Wait()
	})
}

func TestEachViewFollowsMachineThroughDropAndCreation(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		first, second, other := f.on("shop"), f.on("shop"), f.on("t0")
		wantAnswer(t, first, "", core.ErrNoMachine)
		f.replace("shop", 1)
		wantAnswer(t, first, "shop 1", nil)
		wantAnswer(t, second, "shop 1", nil)
		wantAnswer(t, other, "t0 1", nil)
		f.replace("shop", 0)
		if _, err := first.Status(t.Context(), f.Endpoints()[0]); !errors.Is(err, core.ErrNoMachine) {
			t.Errorf("got %v for the status, want no machine", err)
		}
		wantAnswer(t, first, "", core.ErrNoMachine)
		f.replace("shop", 2)
		wantAnswer(t, f.on("shop"), "shop 2", nil)
		for _, c := range []*client.Client{first, second} {
			wantAnswer(t, c, "", client.ErrRestored)
			wantAnswer(t, c, "shop 2", nil)
		}
		f.replace("shop", 3) // while the channels are open
		wantAnswer(t, f.on("shop"), "shop 3", nil)
		wantAnswer(t, other, "t0 1", nil)
		if dials, sessions := f.dials.Load(), f.sessions.Load(); dials != 3 || sessions != 4 {
			t.Errorf("got %d connections and %d sessions, want 3 and 4", dials, sessions)
		}
	})
}

func TestViewDoesNotRepeatCommandInNextMachine(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		f.callEach(1)
		result := hang(f.on("t0"))
		f.replace("t0", 2)
		if err := <-result; !errors.Is(err, core.ErrUnknownOutcome) {
			t.Errorf("got %v, want an unknown outcome", err)
		}
		for _, n := range f.nodes {
			if m, _ := n.machines.Load("t0"); m.(*view).asked.Load() != 0 {
				t.Error("the next machine has got a request")
			}
		}
	})
}

func TestViewOfDefaultMachineFollowsRestore(t *testing.T) {
	withFleet(t, 0, func(t *testing.T, f *fleet) {
		c := f.on(core.DefaultMachine)
		wantAnswer(t, c, "default", nil)
		for _, n := range f.nodes {
			n.later.Store(&core.History{ID: 6, After: 5})
			n.links.Range(func(link, _ any) bool { _ = link.(net.Conn).Close(); return true })
		}
		synctest.Wait()
		wantAnswer(t, c, "", client.ErrRestored)
		wantAnswer(t, c, "default", nil)
	})
}

func TestViewsUseOwnConnectionsWhenOthersHaveAllChannels(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		network, n := newNetwork(), f.nodes[0]
		server, err := native.Serve(native.Config{ // allows 10 channels, and 5 for a connection
			Open: network.listen, History: n.history, MaxConns: 5, MaxHeldBytes: 1,
		}, n)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		config := client.Config{Endpoints: []string{server.Addr()}, Dial: network.dial}
		for range 2 {
			other := open(t, config)
			for range 5 {
				shared, _ := other.Share(config)
				wantAnswer(t, shared, "default", nil)
			}
		}
		view, _ := open(t, config).On("t0")
		wantAnswer(t, view, "t0 1", nil)
	})
}

func TestCloseOfViewEndsOnlyItsRequests(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		first, second, began := f.on("t0"), f.on("t0"), time.Now()
		f.callEach(1)
		ofFirst, ofSecond := hang(first), hang(second)
		if err := first.Close(); err != nil || !errors.Is(<-ofFirst, core.ErrUnknownOutcome) {
			t.Errorf("got %v, or the command has a known outcome", err)
		}
		wantAnswer(t, first, "", core.ErrClosed)
		wantAnswer(t, second, "t0 1", nil)
		wantAnswer(t, f.Client, "default", nil)
		if err := first.Close(); !errors.Is(err, core.ErrClosed) || len(ofSecond) > 0 {
			t.Errorf("the second Close returns %v, or the other view's command has ended", err)
		}
		shared, _ := f.Share(client.Config{Endpoints: f.Endpoints(), Machine: "t0"})
		wantAnswer(t, shared, "t0 1", nil)
		if err := f.Close(); err != nil || !errors.Is(<-ofSecond, core.ErrUnknownOutcome) {
			t.Errorf("got %v, or the command has a known outcome", err)
		}
		synctest.Wait()
		wantAnswer(t, second, "", core.ErrClosed)
		wantAnswer(t, shared, "", core.ErrClosed)
		if _, err := f.On("t0"); !errors.Is(err, core.ErrClosed) || time.Since(began) > 0 {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestViewsThatAreNotClosedDoNotLeak(t *testing.T) {
	c := open(t, client.Config{Endpoints: []string{"unused:1"}})
	if _, err := c.On("No Name"); !errors.Is(err, core.ErrNoMachine) {
		t.Errorf("got %v for an invalid name", err)
	}
	kept, _ := c.On("kept")
	for i := range 2 * client.MaxIdleMachines {
		_, _ = c.On(tenant(i))
	}
	const most = client.MaxIdleMachines + 2 // with kept and last
	for end := time.Now().Add(20 * time.Second); client.ViewedMachines(c) > most; {
		runtime.GC()
		if time.Now().After(end) {
			t.Fatalf("the client keeps %d machines", client.ViewedMachines(c))
		}
		_, _ = c.On("last")
	}
	if err := kept.Close(); err != nil {
		t.Errorf("a view in use was closed: %v", err)
	}
}
