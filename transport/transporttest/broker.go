package transporttest

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// A transport that listens on no port has no connection between two nodes that a check could
// freeze. If it names its broker, the checks freeze the connections between a node and the broker.

// brokerOption is the option of a plugin that names its broker, as HOST:PORT or as a URL.
const brokerOption = "broker"

// errNoPort is returned by the checks of silent networks if they find nothing to freeze.
const errNoPort unchecked = "the transport listens on no port of TCP or UDP, and has no option " +
	brokerOption + " with a HOST:PORT"

// brokerIn returns the HOST:PORT in a value of brokerOption, or "".
func brokerIn(value string) core.Addr {
	if u, err := url.Parse(value); err == nil && u.Host != "" {
		value = u.Host
	}
	if _, _, err := net.SplitHostPort(value); err != nil || strings.Contains(value, ",") {
		return ""
	}
	return core.Addr(value)
}

// orAtBroker returns a check that runs direct, or brokered if the transport listens on no port.
func orAtBroker(direct, brokered func(*world) error) func(*world) error {
	return func(w *world) error {
		if err := direct(w); !errors.Is(err, errNoPort) || w.suite.broker == "" {
			return err
		}
		if err := w.probeBroker(); err != nil {
			return err
		}
		return brokered(w)
	}
}

// probeBroker returns an ErrNotApplicable unless a relay can reach the broker.
func (w *world) probeBroker() error {
	probe, err := net.DialTimeout("tcp", string(w.suite.broker), w.suite.Patience)
	if err != nil {
		return unchecked("the broker cannot be reached by TCP: " + err.Error())
	}
	_ = probe.Close() // unused
	return nil
}

// openDirect opens a node that connects to the broker itself.
func (w *world) openDirect(t Timeouts) (*node, error) {
	return w.open(Node{ID: w.unusedID(), Cluster: cluster, Timeouts: t})
}

// openRelayed opens a node behind a relay, and connects it in both directions with another.
func (w *world) openRelayed(t Timeouts) (relayed, other *node, relay *Relay, err error) {
	if other, err = w.openDirect(t); err != nil {
		return nil, nil, nil, err
	}
	if relay, err = NewRelay(w.suite.broker); err != nil {
		return nil, nil, nil, err
	}
	w.held = append(w.held, relay)
	relayed, err = w.open(Node{ID: w.unusedID(), Cluster: cluster, Timeouts: t, broker: relay.Addr()})
	if err == nil {
		err = errors.Join(w.connect(relayed, other), w.connect(other, relayed))
	}
	if err == nil && !relay.isUsed() {
		err = unchecked("the transport does not connect to its option " + brokerOption)
	}
	return relayed, other, relay, err
}

// openCutOff is openRelayed with a frozen relay. The broker still has the node's connections.
func (w *world) openCutOff(t Timeouts) (cut, other *node, err error) {
	cut, other, relay, err := w.openRelayed(t)
	if err != nil {
		return nil, nil, err
	}
	for _, n := range []*node{cut, other} {
		n.mu.Lock()
		clear(n.unreachable)
		n.mu.Unlock()
	}
	relay.Freeze()
	return cut, other, nil
}

// unusedID returns an id above those of the nodes that were opened.
func (w *world) unusedID() core.NodeID { return core.NodeID(len(w.nodes) + 1) }

// checkBrokerReconnect ends the connections between a node and its broker, and expects messages in
// both directions afterwards. If there is no broker to relay, the checks of silent networks say so.
func checkBrokerReconnect(w *world) error {
	if w.suite.broker == "" || w.probeBroker() != nil {
		return nil
	}
	relayed, other, relay, err := w.openRelayed(w.briefTimeouts())
	if errors.Is(err, ErrNotApplicable) {
		return nil
	}
	if err != nil {
		return err
	}
	relay.cut()
	if err = w.connect(relayed, other); err == nil {
		err = w.connect(other, relayed)
	}
	if err != nil {
		return fmt.Errorf("after the connection of node %d to the broker was closed: %w", relayed.id, err)
	}
	return nil
}

// checkSilentSubscriber sends a first message to a node that is known to the broker, and is silent.
func checkSilentSubscriber(w *world) error {
	silent, _, err := w.openCutOff(Timeouts{})
	if err != nil {
		return err
	}
	a, err := w.openDirect(Timeouts{Handshake: brief})
	if err != nil {
		return err
	}
	return w.awaitLoss("Unreachable reports a peer that is connected to the broker and never answers",
		a, silent, 0)
}

// checkSilentBroker cuts a node off from the broker. Both it and its peer must notice.
func checkSilentBroker(w *world) error {
	for _, s := range silences() {
		cut, other, err := w.openCutOff(s.timeouts)
		if err == nil {
			err = w.awaitLoss("Unreachable reports a silent broker", cut, other, s.bytes)
		}
		if err == nil {
			err = w.awaitLoss("Unreachable reports a peer that is cut off from the broker",
				other, cut, s.bytes)
		}
		if err != nil {
			return fmt.Errorf("with %s: %w", s.what, err)
		}
	}
	return nil
}

// checkCloseAtSilentBroker closes a node while its writes to the broker are blocked, and one that
// waits for the answers of that node.
func checkCloseAtSilentBroker(w *world) error {
	cut, other, err := w.openCutOff(Timeouts{Handshake: endless, Write: endless, Idle: endless})
	if err != nil {
		return err
	}
	for range 5 {
		send(cut, other, 3<<20)
		send(other, cut, 0)
		w.quiet()
	}
	return errors.Join( // other checks test the results
		w.within("Close of a node whose broker is silent", func() { _ = cut.Close() }),
		w.within("Close of a node whose peer is silent", func() { _ = other.Close() }))
}
