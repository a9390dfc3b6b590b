// Package multi (not meant for users) combines several transports, each with its own listener, into
// one core.Transport. The address selects the transport of a message: grpc://host:9101 is host:9101
// of the transport grpc. An address without a name belongs to the first transport, and so does one
// that names a spare of the first. All transports deliver to the same inbox.
//
// So a cluster can move to a transport with another kind of address without downtime: run both on
// every node, then change the address of one node after the other. During the change, messages to a
// node may overtake each other.
package multi

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// Part is one of the transports.
type Part struct {
	Name string // the transport name used in addresses
	Open func(core.Inbox) (core.Transport, error)
	// Spares of the first part name the transports that are no parts, and whose peers it dials too.
	Spares []string
}

// maxRoutes bounds Transport.routes.
const maxRoutes = 1024

// Transport is a core.Transport that combines others.
type Transport struct {
	names  []string // the names of parts
	spares []string // those of the first part
	parts  []core.Transport
	inbox  core.Inbox
	log    *slog.Logger

	mu     sync.RWMutex
	closed bool
	routes map[core.NodeID]core.Addr // the last address of each node
}

// Open opens the parts, in this order. If one fails, it closes the others. It may call the inbox
// before it returns.
func Open(parts []Part, inbox core.Inbox, log *slog.Logger) (*Transport, error) {
	t := &Transport{inbox: inbox, log: log, routes: map[core.NodeID]core.Addr{}}
	if len(parts) == 0 {
		return nil, errors.New("multi: no transport is given")
	}
	t.spares = parts[0].Spares
	for _, p := range parts {
		opened, err := core.Transport(nil), error(nil)
		if slices.Contains(t.names, p.Name) {
			err = fmt.Errorf("multi: transport %s is given twice", p.Name)
		} else {
			in := &partInbox{inbox, []string{p.Name + "://"}}
			if len(t.parts) == 0 {
				in.prefixes = append(in.prefixes, "")
				for _, name := range t.spares {
					in.prefixes = append(in.prefixes, name+"://")
				}
			}
			opened, err = p.Open(in)
		}
		if err != nil {
			return nil, errors.Join(err, t.Close())
		}
		t.names, t.parts = append(t.names, p.Name), append(t.parts, opened)
	}
	return t, nil
}

// partInbox is the inbox of a part. It adds the name of the part to addresses.
type partInbox struct {
	core.Inbox
	prefixes []string // of the addresses that belong to the part
}

// Unreachable implements core.Inbox. It reports all forms of the address.
func (d *partInbox) Unreachable(addr core.Addr) {
	for _, prefix := range d.prefixes {
		d.Inbox.Unreachable(core.Addr(prefix) + addr)
	}
}

// route returns the index of the part for an address, -1 for none, and the address without its
// name.
func (t *Transport) route(to core.Addr) (int, core.Addr) {
	name, addr := to.Split()
	if slices.Contains(t.spares, name) {
		return 0, addr
	}
	return slices.Index(t.names, cmp.Or(name, t.names[0])), addr
}

// Send implements core.Transport.
func (t *Transport) Send(to core.Addr, msgs []core.Message) {
	if len(msgs) == 0 {
		return
	}
	at, addr := t.route(to)
	t.recordRoute(msgs[0].To, to, at < 0)
	if at >= 0 {
		t.parts[at].Send(addr, msgs)
		return
	}
	t.mu.RLock()
	defer t.mu.RUnlock() // held, so that Close waits
	if !t.closed {
		t.inbox.Unreachable(to)
	}
}

// recordRoute records the address of a node, and logs a new address for which there is no part.
func (t *Transport) recordRoute(id core.NodeID, to core.Addr, noPart bool) {
	t.mu.RLock()
	before, known := t.routes[id]
	t.mu.RUnlock()
	if known && before == to {
		return
	}
	t.mu.Lock()
	if len(t.routes) >= maxRoutes {
		clear(t.routes)
	}
	t.routes[id] = to
	t.mu.Unlock()
	if noPart {
		t.log.Warn("peer lost", "peer", id, "addr", to, "error", t.noPart(to))
	}
}

// noPart returns the error text for an address that belongs to no part.
func (t *Transport) noPart(to core.Addr) string {
	name, _ := to.Split()
	return fmt.Sprintf("transport %s does not run on this node, and the address is %s; available: %s",
		name, to, strings.Join(t.names, ", "))
}

// Troubles implements core.Diagnoser. It includes the trouble of a part with a node only while the
// node's address belongs to the part.
func (t *Transport) Troubles() []core.Trouble {
	var troubles []core.Trouble
	t.mu.RLock()
	defer t.mu.RUnlock()
	for at, part := range t.parts {
		d, ok := core.As[core.Diagnoser](part)
		if !ok {
			continue
		}
		for _, one := range d.Troubles() {
			if by, _ := t.route(t.routes[one.Node]); by == at {
				troubles = append(troubles, one)
			}
		}
	}
	for id, to := range t.routes {
		if by, _ := t.route(to); by < 0 {
			troubles = append(troubles, core.Trouble{Node: id, Error: t.noPart(to), Cause: trouble.Other})
		}
	}
	return troubles
}

// Close implements core.Transport. It closes all parts, even after an error.
func (t *Transport) Close() error {
	t.mu.Lock()
	again := t.closed
	t.closed = true
	t.mu.Unlock()
	var err error
	for _, part := range t.parts {
		err = errors.Join(err, part.Close())
	}
	if again {
		return core.ErrClosed
	}
	return err
}
