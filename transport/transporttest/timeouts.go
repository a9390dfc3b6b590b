package transporttest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Timeouts are the limits of a node's waits. Zero fields keep the defaults of the transport. One
// without options for all three keeps all its defaults.
type Timeouts struct {
	Handshake time.Duration // to connect and be accepted
	Write     time.Duration // to write to a connection
	Idle      time.Duration // without any data from the peer
}

// The timeouts of the checks: one that expires, and one that does not.
const (
	brief   = time.Second
	endless = time.Hour
)

// briefTimeouts returns the timeouts for a check that closes a peer. A transport without
// connections notices that only by a timeout, and its own may be longer than Suite.Patience.
func (w *world) briefTimeouts() Timeouts {
	if !w.suite.appliesOptions {
		return Timeouts{}
	}
	return Timeouts{Handshake: brief, Write: brief, Idle: brief}
}

// checkSilentPeer dials peers that never answer, and is such a peer to a node.
func checkSilentPeer(w *world) error {
	a, b, err := w.pairOf(Node{Timeouts: Timeouts{Handshake: brief}},
		Node{Timeouts: Timeouts{Handshake: brief}})
	if err != nil {
		return err
	}
	network, peers, err := w.silentPeers(b)
	if err != nil {
		return err
	}
	for what, peer := range peers {
		if err := w.awaitLoss("Unreachable reports a peer that "+what, a, peer, 0); err != nil {
			return err
		}
	}
	if network != "tcp" {
		return nil
	}
	conn, err := net.Dial("tcp", string(b.addr))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err = conn.SetDeadline(time.Now().Add(w.suite.Patience)); err != nil {
		return err
	}
	if _, err = io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("a connection that sends nothing is still open after %v", w.suite.Patience)
	}
	return nil
}

// silence is a use of a connection whose network falls silent.
type silence struct {
	what     string
	timeouts Timeouts
	bytes    int // of each message
}

// silences returns an idle connection, and one that is written.
func silences() []silence {
	return []silence{
		{"an idle connection", Timeouts{Idle: brief, Write: brief}, 0},
		{"a blocked write", Timeouts{Idle: endless, Write: brief}, 1 << 20},
	}
}

// checkSilentNetwork freezes the network under a connection.
func checkSilentNetwork(w *world) error {
	for _, c := range silences() {
		a, far, err := w.frozenPair(c.timeouts)
		if err == nil {
			err = w.awaitLoss("Unreachable reports "+c.what+" in a silent network", a, far, c.bytes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkCloseInterrupts closes a node while a write, a dial and a handshake are blocked.
func checkCloseInterrupts(w *world) error {
	a, far, err := w.frozenPair(Timeouts{Handshake: endless, Write: endless, Idle: endless})
	if err != nil {
		return err
	}
	_, peers, err := w.silentPeers(far)
	if err != nil {
		return err
	}
	for range 5 {
		for _, peer := range peers {
			burst(a, peer, 1, 1)
		}
		send(a, far, 3<<20)
		w.quiet()
	}
	return w.within("Close", func() { _ = a.Close() }) // other checks test the result
}

// send sends one message with this many bytes of data.
func send(from, to *node, bytes int) {
	m := numbered(from.id, to.id, 1)
	m.Data = make([]byte, bytes)
	from.Send(to.addr, []core.Message{m})
}

// awaitLoss sends messages of a size until the sender reports the address.
func (w *world) awaitLoss(what string, from, to *node, bytes int) error {
	return w.repeat(what, func() { send(from, to, bytes) }, from.inbox, func() bool {
		return from.unreachable[to.addr] > 0
	})
}

// frozenPair connects two nodes through a relay, and freezes it. far has the address of the relay.
func (w *world) frozenPair(t Timeouts) (a, far *node, err error) {
	a, b, err := w.pairOf(Node{Timeouts: t}, Node{Timeouts: t})
	if err != nil {
		return nil, nil, err
	}
	network, err := networkOf(b.addr)
	if err != nil {
		return nil, nil, err
	}
	var relay interface {
		io.Closer
		Addr() core.Addr
		Freeze()
	}
	if network == "tcp" {
		relay, err = NewRelay(b.addr)
	} else {
		relay, err = newDatagramRelay(b.addr)
	}
	if err != nil {
		return nil, nil, err
	}
	w.held = append(w.held, relay)
	far = &node{inbox: b.inbox, id: b.id, addr: relay.Addr()}
	if err = w.connect(a, far); err != nil {
		return nil, nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.unreachable)
	relay.Freeze()
	return a, far, nil
}

// networkOf returns whether a node listens on "tcp" or "udp".
func networkOf(addr core.Addr) (string, error) {
	host, _, err := net.SplitHostPort(string(addr))
	if err == nil && net.ParseIP(host).IsLoopback() {
		if conn, err := net.Dial("tcp", string(addr)); err == nil {
			return "tcp", conn.Close()
		}
		free, err := net.ListenPacket("udp", string(addr))
		if err != nil {
			return "udp", nil
		}
		_ = free.Close() // unused
	}
	return "", errNoPort
}

// silentPeers returns addresses in the network of a node that never answer, by their behaviour.
func (w *world) silentPeers(like *node) (network string, peers map[string]*node, err error) {
	if network, err = networkOf(like.addr); err != nil {
		return "", nil, err
	}
	peers = map[string]*node{}
	add := func(what string, socket io.Closer, at net.Addr) {
		w.held = append(w.held, socket)
		peers[what] = &node{id: core.NodeID(10 + len(peers)), addr: core.Addr(at.String())}
	}
	if network == "udp" {
		socket, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err == nil {
			add("never answers", socket, socket.LocalAddr())
		}
		return network, peers, err
	}
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	add("accepts a connection and never answers", mute, mute.Addr())
	deaf, err := w.deafListener()
	if deaf != nil {
		add("never accepts a connection", deaf, deaf.Addr())
	}
	return network, peers, err
}
