package relay

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// The group of the tests is on the nodes 1 to 3. Node 4 asks.
const (
	orders core.GroupID = 77
	asker  core.NodeID  = 4
)

// world is four relays in virtual time, and the network between them.
type world struct {
	t *testing.T

	mu     sync.Mutex
	relays map[core.NodeID]*Relay
	random *rand.Rand
	// delays returns the delay of each copy of a message that arrives. It is called with mu held.
	delays func(m *core.Message) []time.Duration
	sent   []core.Message
	// serve answers a request at a replica. Nil: by the name of the node.
	serve  func(at core.NodeID, q core.Request)
	leader core.NodeID
	lacks  map[core.NodeID]bool
	served []arrival
	hangs  map[core.NodeID]chan struct{} // closed when the event loop of the node runs again
}

// arrival is a request that a replica has got.
type arrival struct {
	at core.NodeID
	core.Request
}

func inWorld(t *testing.T, test func(w *world)) {
	// With several processors, many timers can crash the race detector: https://go.dev/issue/78156.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			t: t, relays: map[core.NodeID]*Relay{}, random: rand.New(rand.NewPCG(1, 2)),
			delays: promptly, leader: 1, lacks: map[core.NodeID]bool{asker: true},
		}
		for id := range asker {
			w.restart(id + 1)
		}
		defer func() {
			for id := range asker {
				_ = w.relay(id + 1).Close()
			}
		}()
		test(w)
	})
}

func promptly(*core.Message) []time.Duration { return []time.Duration{time.Millisecond} }

func addrOf(id core.NodeID) core.Addr { return core.Addr(fmt.Sprint("node", id)) }

// restart replaces the relay of a node. Nobody is told.
func (w *world) restart(id core.NodeID) {
	d := &directory.Directory{Index: 1, Groups: []*directory.Group{{
		ID: orders, Name: "orders", State: directory.Ready, Replicas: []core.NodeID{1, 2, 3},
		Leader: 1, Seed: &directory.Seed{Install: []byte("script")},
	}}}
	r := New(Config{
		Node: id, Directory: func() *directory.Directory { return d },
		Address: func(id core.NodeID) (core.Addr, bool) { return addrOf(id), id <= asker },
		Local: func(g core.GroupID) core.Service {
			if locked(w, func() bool { return g != orders || w.lacks[id] }) {
				return nil
			}
			return replica{w, id}
		},
		Holding: func(callsOf []core.GroupID) []directory.Replica {
			if callsOf == nil {
				return []directory.Replica{{Error: string(addrOf(id))}}
			}
			var list []directory.Replica
			for _, g := range callsOf {
				list = append(list, directory.Replica{GroupStatus: core.GroupStatus{Group: g}})
			}
			return list
		},
		Answer: answer,
		Ping: func() {
			if resumed := locked(w, func() chan struct{} { return w.hangs[id] }); resumed != nil {
				<-resumed
			}
		},
	})
	r.Start(w)
	old := w.relay(id)
	w.set(func() { w.relays[id] = r })
	if old != nil {
		_ = old.Close()
	}
}

// answer serves calls: kind 1 succeeds, 2 and 3 fail, and others wait.
func answer(ctx context.Context, from core.NodeID, kind uint8, data []byte) ([]byte, error) {
	switch kind {
	case 1:
		return fmt.Appendf(nil, "%s from %d", data, from), nil
	case 2:
		return nil, fmt.Errorf("read: %w", core.ErrCompacted)
	case 3:
		return nil, &core.Failure{Code: "pending", Message: "wait"}
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func locked[T any](w *world, get func() T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return get()
}

func (w *world) set(change func()) { locked(w, func() bool { change(); return true }) }

func (w *world) relay(id core.NodeID) *Relay {
	return locked(w, func() *Relay { return w.relays[id] })
}

func (w *world) arrivals() []arrival { return locked(w, func() []arrival { return w.served }) }

// cut loses all messages from and to some nodes, and no others.
func (w *world) cut(nodes ...core.NodeID) {
	w.set(func() {
		w.delays = func(m *core.Message) []time.Duration {
			for _, id := range nodes {
				if m.From == id || m.To == id {
					return nil
				}
			}
			return promptly(m)
		}
	})
}

// Send implements core.Transport.
func (w *world) Send(_ core.Addr, msgs []core.Message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range msgs {
		w.sent = append(w.sent, m)
		for _, delay := range w.delays(&m) {
			time.AfterFunc(delay, func() { w.deliver(m) })
		}
	}
}

// Close implements core.Transport.
func (w *world) Close() error { return nil }

func (w *world) deliver(m core.Message) {
	w.relay(m.To).Inbox(&engine{}).Deliver([]core.Message{m})
}

// engine is an inbox with room for some messages.
type engine struct {
	room int
	got  []core.Message
}

func (e *engine) Deliver(msgs []core.Message) int {
	n := min(len(msgs), e.room-len(e.got))
	e.got = append(e.got, msgs[:n]...)
	return n
}

func (e *engine) Unreachable(core.Addr) {}

// replica is the service of a node.
type replica struct {
	w  *world
	id core.NodeID
}

func (r replica) Submit(requests []core.Request) {
	for _, q := range requests {
		r.w.mu.Lock()
		r.w.served = append(r.w.served, arrival{r.id, q})
		serve, leader := r.w.serve, r.w.leader
		r.w.mu.Unlock()
		if serve != nil {
			serve(r.id, q)
			continue
		}
		q.Caller.Replied(q.Token, core.Reply{
			Result: core.Result{Value: []byte(addrOf(r.id))}, Index: 10, Leader: leader,
		})
	}
}

func (r replica) Status() core.NodeStatus {
	leader := locked(r.w, func() core.NodeID { return r.w.leader })
	return core.NodeStatus{Node: r.id, Groups: []core.GroupStatus{
		{Group: core.DefaultGroup}, {Group: orders, Role: "leader", Leader: leader},
	}}
}

// replies is a caller that fails the test if it is answered twice.
type replies struct {
	t    *testing.T
	once chan struct{}
	next chan core.Reply
}

func (r replies) Replied(_ uint64, reply core.Reply) {
	select {
	case r.once <- struct{}{}:
		r.next <- reply
	default:
		r.t.Errorf("a second reply: %+v", reply)
	}
}

// submit begins a request at the asking node.
func (w *world) submit(q core.Request) <-chan core.Reply {
	r := replies{w.t, make(chan struct{}, 1), make(chan core.Reply, 1)}
	q.Caller = r
	if q.Group == 0 {
		q.Group = orders
	}
	w.relay(asker).Submit([]core.Request{q})
	return r.next
}

// wantFrom makes a request, which a node has to answer.
func (w *world) wantFrom(id core.NodeID, q core.Request) {
	w.t.Helper()
	if r := <-w.submit(q); r.Err != nil || string(r.Result.Value) != string(addrOf(id)) {
		w.t.Fatalf("got %q, %v, want an answer of node %d", r.Result.Value, r.Err, id)
	}
}

func pass(d time.Duration) { <-time.After(d) }
