// Package memory (not meant for users) implements core.Transport between nodes of one process, for
// tests and experiments. A Network connects the nodes; tests can cut connections and drop messages.
// The simulator has its own network with virtual time, see plugins/server/sim.
//
// Each node has one bounded queue and one goroutine that delivers from it. Messages arrive in order
// and are not copied. A full queue drops new messages.
package memory

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"syscall"

	"github.com/tidelock-raft/tidelock/core"
)

// Config configures a Transport. Node, Cluster and Addr are required; any other zero field means
// its default.
type Config struct {
	Node          core.NodeID
	Cluster       core.ClusterID
	Addr          core.Addr // any text, unique in the network
	QueueMessages int       // limit of the queue; default 16384
	QueueBytes    int       // limit of the queue; default 64 MiB
	// Verifier, if set, provides the identity of this node to its peers, and verifies theirs.
	Verifier core.PeerVerifier
}

// maxUnreachable bounds the unreachable addresses that are not reported yet.
const maxUnreachable = 1024

// Network connects nodes. Its methods may be called from several goroutines.
type Network struct {
	mu     sync.Mutex
	nodes  map[core.Addr]*Transport
	cut    map[link]bool
	loss   float64
	random *rand.Rand
}

type link struct{ from, to core.Addr }

// NewNetwork returns a network without nodes and without faults.
func NewNetwork() *Network {
	return &Network{
		nodes: map[core.Addr]*Transport{}, cut: map[link]bool{}, random: rand.New(rand.NewPCG(0, 0)),
	}
}

// Join adds a node. An error means that the configuration is incomplete or, syscall.EADDRINUSE as
// with other transports, the address is taken.
func (n *Network) Join(c Config, inbox core.Inbox) (*Transport, error) {
	if c.Node == 0 || c.Cluster == 0 || c.Addr == "" {
		return nil, errors.New("memory: Config lacks Node, Cluster or Addr")
	}
	c.QueueMessages = cmp.Or(c.QueueMessages, 16384)
	c.QueueBytes = cmp.Or(c.QueueBytes, 64<<20)
	t := &Transport{
		network: n, config: c, inbox: inbox, unreachable: map[core.Addr]bool{},
		ready: make(chan struct{}, 1), done: make(chan struct{}), ended: make(chan struct{}),
		senders: map[core.NodeID]*Transport{}, verified: map[core.NodeID]*Transport{},
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nodes[c.Addr] != nil {
		return nil, fmt.Errorf("memory: %q: %w", c.Addr, syscall.EADDRINUSE)
	}
	n.nodes[c.Addr] = t
	go t.run() // ended by Close
	return t, nil
}

// Cut drops all messages from one address to the other, until Heal. The opposite direction still
// works.
func (n *Network) Cut(from, to core.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[link{from, to}] = true
}

// Mend undoes one Cut.
func (n *Network) Mend(from, to core.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cut, link{from, to})
}

// Isolate drops all messages between an address and all current nodes, until Heal.
func (n *Network) Isolate(addr core.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for other := range n.nodes {
		n.cut[link{addr, other}], n.cut[link{other, addr}] = true, true
	}
}

// Heal undoes Cut, Isolate and Loss.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cut)
	n.loss = 0
}

// Loss drops each message with this probability, until Heal. The choice is pseudorandom from seed.
func (n *Network) Loss(probability float64, seed uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = probability
	n.random = rand.New(rand.NewPCG(seed, seed))
}

// route returns the node at an address. nil means that the messages are dropped, false that the
// address is unreachable.
func (n *Network) route(from *Transport, to core.Addr) (*Transport, bool) {
	target := n.nodes[to]
	switch {
	case n.nodes[from.config.Addr] != from, n.cut[link{from.config.Addr, to}]:
		return nil, true // the sender was closed, or the way is cut
	case target == nil, target.config.Cluster != from.config.Cluster:
		return nil, false
	}
	return target, true
}

// Transport is one node's end of a Network.
type Transport struct {
	network     *Network
	config      Config
	inbox       core.Inbox
	ready       chan struct{}              // holds one element when the queue may have messages
	done, ended chan struct{}              // closed by Close; closed when run has returned
	verified    map[core.NodeID]*Transport // accepted senders; used by run only

	mu          sync.Mutex
	senders     map[core.NodeID]*Transport // the senders of the messages in queue
	queue       []core.Message
	bytes       int
	unreachable map[core.Addr]bool
}

// Send implements core.Transport.
func (t *Transport) Send(to core.Addr, msgs []core.Message) {
	n := t.network
	n.mu.Lock()
	defer n.mu.Unlock() // to the end, so that messages of one sender stay in order
	target, exists := n.route(t, to)
	if !exists {
		t.reportUnreachable(to)
	}
	if target == nil {
		return
	}
	target.mu.Lock()
	defer target.mu.Unlock()
	target.senders[t.config.Node] = t
	for i := range msgs {
		switch {
		case n.loss > 0 && n.random.Float64() < n.loss:
		case msgs[i].From != t.config.Node: // dropped: the sender is forged
		case msgs[i].To != target.config.Node: // another node has this address now
			if t != target {
				t.reportUnreachable(to)
			}
		case !target.put(&msgs[i]):
			target.signal()
			return // drop the rest too, so that there is no gap
		}
	}
	target.signal()
}

// put queues a message if it fits and reports whether it did. An empty queue accepts any message.
func (t *Transport) put(m *core.Message) bool {
	w := m.Size()
	if n := len(t.queue); n > 0 && (n >= t.config.QueueMessages || t.bytes+w > t.config.QueueBytes) {
		return false
	}
	t.queue = append(t.queue, *m)
	t.bytes += w
	return true
}

// reportUnreachable records an unreachable address, which run reports to the inbox.
func (t *Transport) reportUnreachable(to core.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.unreachable) < maxUnreachable {
		t.unreachable[to] = true
	}
	t.signal()
}

func (t *Transport) signal() {
	select {
	case t.ready <- struct{}{}:
	default:
	}
}

// run calls the inbox until Close.
func (t *Transport) run() {
	defer close(t.ended)
	var msgs []core.Message
	for {
		select {
		case <-t.done:
			return
		case <-t.ready:
		}
		t.mu.Lock()
		msgs, t.queue, t.bytes = t.queue, msgs[:0], 0
		unreachable := t.unreachable
		if len(unreachable) > 0 {
			t.unreachable = map[core.Addr]bool{}
		} else {
			unreachable = nil
		}
		var senders map[core.NodeID]*Transport
		if t.config.Verifier != nil {
			senders = maps.Clone(t.senders)
		}
		t.mu.Unlock()
		for to := range unreachable {
			t.inbox.Unreachable(to)
		}
		if senders != nil {
			msgs = t.accepted(msgs, senders)
		}
		if len(msgs) > 0 {
			t.inbox.Deliver(msgs) // messages that it refuses are dropped
			clear(msgs)
		}
	}
}

// Close implements core.Transport. The address can then be used again.
func (t *Transport) Close() error {
	n := t.network
	n.mu.Lock()
	closed := n.nodes[t.config.Addr] != t
	if !closed {
		delete(n.nodes, t.config.Addr)
		close(t.done)
	}
	n.mu.Unlock()
	<-t.ended
	if closed {
		return core.ErrClosed
	}
	return nil
}
