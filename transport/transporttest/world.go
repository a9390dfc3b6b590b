package transporttest

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// cluster is the default cluster of nodes.
const cluster core.ClusterID = 77

// world holds the nodes of one check.
type world struct {
	suite  Suite
	nodes  []*node
	held   []io.Closer // relays and sockets
	probes uint64      // the number of messages that connect has sent
}

// node is an open transport with its inbox.
type node struct {
	core.Transport
	*inbox
	id   core.NodeID
	addr core.Addr
}

// open opens a node.
func (w *world) open(n Node) (*node, error) {
	in := newInbox()
	transport, addr, err := w.suite.Open(n, in)
	if err != nil {
		return nil, fmt.Errorf("open node %d: %w", n.ID, err)
	}
	opened := &node{Transport: transport, inbox: in, id: n.ID, addr: addr}
	w.nodes = append(w.nodes, opened)
	return opened, nil
}

// pair opens nodes 1 and 2, and waits until messages from 1 reach 2.
func (w *world) pair() (a, b *node, err error) { return w.pairWith(Timeouts{}) }

// pairWith is pair for nodes with these timeouts.
func (w *world) pairWith(t Timeouts) (a, b *node, err error) {
	if a, b, err = w.pairOf(Node{Timeouts: t}, Node{Timeouts: t}); err != nil {
		return nil, nil, err
	}
	return a, b, w.connect(a, b)
}

// connect sends messages until the last one arrives, and empties b's inbox. No other messages are
// then in flight. A transport may lose messages until it is connected, so connect sends again, with
// growing pauses: at some point a message arrives before the next one is sent.
func (w *world) connect(a, b *node) error {
	var next time.Time
	pause := 5 * time.Millisecond
	send := func() {
		if now := time.Now(); now.After(next) {
			w.probes++
			pause *= 2
			next = now.Add(pause)
			a.Send(b.addr, []core.Message{numbered(a.id, b.id, 1<<40+w.probes)})
		}
	}
	what := fmt.Sprintf("a first message of node %d reaches node %d at %s", a.id, b.id, b.addr)
	return w.repeat(what, send, b.inbox, func() bool {
		last := func(m core.Message) bool { return m.Token == 1<<40+w.probes }
		if !slices.ContainsFunc(b.msgs, last) {
			return false
		}
		b.msgs = nil
		return true
	})
}

func (w *world) close() {
	for _, c := range w.held { // first, because a broken transport may wait for them
		_ = c.Close() // they hold no data
	}
	for _, n := range w.nodes {
		n.release()
		_ = w.within("Close", func() { _ = n.Close() }) // other checks test Close
	}
}

// await waits until cond, called with the inbox locked, holds.
func (w *world) await(what string, in *inbox, cond func() bool) error {
	return w.repeat(what, func() {}, in, cond)
}

// awaitCount waits until a node has received count messages.
func (w *world) awaitCount(n *node, count int) error {
	if w.await("messages arrive", n.inbox, func() bool { return len(n.msgs) >= count }) == nil {
		return nil
	}
	return fmt.Errorf("only %d of %d messages arrived at node %d within %v",
		len(n.delivered()), count, n.id, w.suite.Patience)
}

// repeat calls do repeatedly until cond, called with the inbox locked, holds.
func (w *world) repeat(what string, do func(), in *inbox, cond func() bool) error {
	deadline := time.NewTimer(w.suite.Patience)
	defer deadline.Stop()
	for {
		do()
		in.mu.Lock()
		ok, changed := cond(), in.changed
		in.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(10 * time.Millisecond):
		case <-deadline.C:
			return fmt.Errorf("timed out after %v waiting until %s", w.suite.Patience, what)
		}
	}
}

// within runs do and returns an error if it takes longer than Patience.
func (w *world) within(what string, do func()) error {
	done := make(chan struct{})
	go func() { // ends with do
		defer close(done)
		do()
	}()
	select {
	case <-done:
		return nil
	case <-time.After(w.suite.Patience):
		return errors.New(what + " still runs after " + w.suite.Patience.String())
	}
}

// quiet waits for Suite.Quiet.
func (w *world) quiet() { <-time.After(w.suite.Quiet) }

// inbox records its calls.
type inbox struct {
	mu          sync.Mutex
	changed     chan struct{} // closed and replaced when something happened
	msgs        []core.Message
	copies      []core.Message // if not nil, msgs as they were when they were delivered
	unreachable map[core.Addr]int
	room        int // messages accepted by one Deliver; negative: all
	running     int // calls under way
	final       bool
	late        int           // calls that began after final was set
	gate        chan struct{} // if not nil, Deliver waits for it to be closed
}

func newInbox() *inbox {
	return &inbox{changed: make(chan struct{}), unreachable: map[core.Addr]int{}, room: -1}
}

// Deliver implements core.Inbox. It copies the messages, but not what they point to.
func (b *inbox) Deliver(msgs []core.Message) int {
	gate := b.enter()
	defer b.leave()
	if gate != nil {
		<-gate
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	n := len(msgs)
	if b.room >= 0 {
		n = min(n, b.room)
	}
	b.msgs = append(b.msgs, msgs[:n]...)
	for i := 0; i < n && b.copies != nil; i++ {
		b.copies = append(b.copies, cloned(msgs[i]))
	}
	return n
}

// cloned returns a message with data and entries of its own.
func cloned(m core.Message) core.Message {
	m.Data, m.Entries = slices.Clone(m.Data), slices.Clone(m.Entries)
	for i := range m.Entries {
		m.Entries[i].Data = slices.Clone(m.Entries[i].Data)
	}
	return m
}

// keepCopies empties the inbox, and makes Deliver keep copies for checkCopies.
func (b *inbox) keepCopies() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.msgs, b.copies = nil, []core.Message{}
}

// checkCopies returns an error for the first message that has changed since it was delivered.
func (b *inbox) checkCopies() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.copies {
		if d := differences(&b.msgs[i], &b.copies[i]); d != nil {
			return fmt.Errorf("%s changed after it was delivered, as if its memory were reused: %s",
				describe(&b.copies[i]), d[0])
		}
	}
	return nil
}

// Unreachable implements core.Inbox.
func (b *inbox) Unreachable(to core.Addr) {
	b.enter()
	defer b.leave()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unreachable[to]++
}

func (b *inbox) enter() chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running++
	if b.final {
		b.late++
	}
	return b.gate
}

func (b *inbox) leave() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	close(b.changed)
	b.changed = make(chan struct{})
}

// hold makes Deliver wait until release.
func (b *inbox) hold() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gate = make(chan struct{})
}

func (b *inbox) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.gate != nil {
		close(b.gate)
		b.gate = nil
	}
}

// delivered returns the delivered messages.
func (b *inbox) delivered() []core.Message {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]core.Message(nil), b.msgs...)
}

// numbered returns a small message with a number.
func numbered(from, to core.NodeID, token uint64) core.Message {
	return core.Message{Kind: core.MsgForward, Group: 1, From: from, To: to, Term: 1, Token: token}
}
