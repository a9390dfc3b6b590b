package transporttest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// RelayChecks returns the checks for transports over TCP, whose addresses are host:port. Configure
// the transport to detect a silent network within a second or two, or increase Suite.Patience.
func RelayChecks() []Check {
	return []Check{
		{"HalfOpen", "Unreachable tells that messages to this address were or will be lost, even if " +
			"no connection is seen to break.", checkHalfOpen},
	}
}

func checkHalfOpen(w *world) error {
	a, b, err := w.pair()
	if err != nil {
		return err
	}
	relay, err := NewRelay(b.addr)
	if err != nil {
		return err
	}
	defer relay.Close()
	far := &node{Transport: b.Transport, inbox: b.inbox, id: b.id, addr: relay.Addr()}
	for range 2 { // the second time after a reconnection
		if err := w.connect(a, far); err != nil {
			return err
		}
		relay.Freeze()
		err := w.repeat("Unreachable reports the silent network", func() { burst(a, far, 1, 1) },
			a.inbox, func() bool {
				reported := a.unreachable[far.addr] > 0
				clear(a.unreachable)
				return reported
			})
		if err != nil {
			return err
		}
		relay.Thaw()
	}
	return w.connect(a, far)
}

// checkSlowPeer fills the queue for a stalled node, and then sends to another.
func checkSlowPeer(w *world) error {
	a, b, err := w.pair()
	if err != nil {
		return err
	}
	slow, err := w.open(Node{ID: 3, Cluster: cluster})
	if err != nil {
		return err
	}
	if err := w.connect(a, slow); err != nil {
		return err
	}
	slow.hold()
	if err := w.within("Send to a node that stalls", func() { flood(a, slow) }); err != nil {
		return err
	}
	const count = 200
	burst(a, b, 1, count)
	return errors.Join(w.awaitCount(b, count), ascending(b.delivered()))
}

// checkBig sends a message of bigBytes, which every transport must carry, and one of hugeBytes,
// which it may drop.
const (
	bigBytes  = 6<<20 - 1<<10
	hugeBytes = 64 << 20
)

func checkBig(w *world) error {
	a, b, err := w.pair()
	if err != nil {
		return err
	}
	big := numbered(a.id, b.id, 1)
	big.Data = bytes.Repeat([]byte("big "), bigBytes/4)
	for i := range core.Index(2000) {
		big.Entries = append(big.Entries, core.Entry{
			Position: core.Position{Term: 1, Index: i + 1}, Kind: core.EntryCommand,
			Data: bytes.Repeat([]byte{byte(i)}, int(i)%1000),
		})
	}
	huge := numbered(a.id, b.id, 2)
	huge.Data = make([]byte, hugeBytes)
	a.Send(b.addr, []core.Message{big, huge})
	next := uint64(3)
	err = w.repeat("messages arrive after one that is too big", func() {
		burst(a, b, next, 1)
		next++
	}, b.inbox, func() bool { n := len(b.msgs); return n > 0 && b.msgs[n-1].Token > 2 })
	got := b.delivered()
	sent := []core.Message{big}
	if slices.ContainsFunc(got, func(m core.Message) bool { return m.Token == huge.Token }) {
		sent = append(sent, huge)
	}
	early := slices.DeleteFunc(slices.Clone(got), func(m core.Message) bool { return m.Token > 2 })
	return errors.Join(err, compare(early, sent), ascending(got))
}

func checkManyPeers(w *world) error {
	const peers, count = 20, 50
	a, err := w.open(Node{ID: 1, Cluster: cluster})
	if err != nil {
		return err
	}
	var others []*node
	for i := range core.NodeID(peers) {
		n, err := w.open(Node{ID: 2 + i, Cluster: cluster})
		if err != nil {
			return err
		}
		if err := errors.Join(w.connect(a, n), w.connect(n, a)); err != nil {
			return fmt.Errorf("node %d: %w", n.id, err)
		}
		others = append(others, n)
	}
	for _, n := range others {
		burst(a, n, 1, count)
		burst(n, a, 1, count)
	}
	for _, n := range others {
		if err := errors.Join(w.awaitCount(n, count), ascending(n.delivered())); err != nil {
			return err
		}
	}
	return w.awaitCount(a, peers*count)
}

// checkReborn restarts the sender.
func checkReborn(w *world) error {
	a, b, err := w.pair()
	if err != nil {
		return err
	}
	for range 2 {
		burst(a, b, 1, 100)
		if err := a.Close(); err != nil {
			return err
		}
		if a, err = w.open(Node{ID: a.id, Cluster: cluster, Addr: a.addr}); err != nil {
			return err
		}
		if err := w.connect(a, b); err != nil {
			return fmt.Errorf("after the sender came back: %w", err)
		}
		burst(a, b, 1000, 100)
		err = w.awaitCount(b, 100)
		for _, m := range b.delivered() {
			if m.Token < 1000 {
				err = errors.Join(err, fmt.Errorf("message %d of the old incarnation arrived late", m.Token))
			}
		}
		if err != nil {
			return err
		}
		b.mu.Lock()
		b.msgs = nil
		b.mu.Unlock()
	}
	return nil
}
