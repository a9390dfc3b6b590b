package client

import (
	"container/list"
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
)

// maxIdleMachines bounds the machines whose sessions and leaders a client keeps while they have no
// view.
const maxIdleMachines = 4096

// On returns a view: a client of a machine of the same cluster, with the configuration of c. All
// views of a client share one connection to each node, and an idle view has no goroutine. A node
// whose shared connections are full needs a connection for each further machine.
//
// On sends nothing, and may be called for each request: the views of one machine share their
// sessions and Config.MaxPending. Like a new client, a view returns ErrRestored only if the machine
// was replaced after the view's own first answer.
//
// A view need not be closed. Its Close ends only its own requests. Closing c closes all its views;
// if c is a view itself, the result belongs to the client that c belongs to.
//
// Errors: core.ErrNoMachine for an invalid name, and core.ErrClosed.
func (c *Client) On(machine string) (*Client, error) {
	if c.isClosed() {
		return nil, core.ErrClosed
	}
	if machine == "" {
		machine = core.DefaultMachine
	}
	addresses := c.Endpoints()
	m, evicted, err := c.views.acquire(machine, addresses)
	for _, idle := range evicted {
		_ = idle.Close() // it has no requests
	}
	if err != nil {
		return nil, err
	}
	other := &Client{state: m.client.state, view: &view{machine: m}}
	other.life, other.cancel = context.WithCancel(context.Background())
	other.view.cleanup = runtime.AddCleanup(other, c.views.release, m)
	other.mu.Lock()
	defer other.mu.Unlock()
	other.view.first = other.endpoints.epoch
	other.endpoints.include(addresses)
	return other, nil
}

// Share is Sibling for a client that uses the connections of the views of c, and ends with c.
// Unlike a view it has its own configuration and sessions, and must be closed when it is no longer
// needed. The Dial, Resolve and TLS of c replace those of config.
func (c *Client) Share(config Config) (*Client, error) {
	other, err := c.newSharing(config)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(c.lasting, func() { _ = other.Close() })
	context.AfterFunc(other.lasting, func() { stop() })
	return other, nil
}

// newSharing returns a client that connects by the trunks of c.
func (c *Client) newSharing(config Config) (*Client, error) {
	config.dialer, config.TLS = c.config.dialer, c.config.TLS
	other, err := c.Sibling(config)
	if err == nil {
		other.trunks, other.usesTrunks = c.trunks, true
		c.inheritNames(other)
	}
	return other, err
}

// view is what a result of On does not share with the other views of its machine.
type view struct {
	machine  *viewed
	cleanup  runtime.Cleanup // releases machine if the view is not closed
	isClosed atomic.Bool
	first    uint32        // the epoch in which the view was made
	known    atomic.Uint32 // 1 + the epoch that the view's user knows; zero: none yet
}

// firstEpoch returns the epoch of the first history. v may be nil.
func (v *view) firstEpoch() uint32 {
	if v == nil {
		return 0
	}
	return v.first
}

// hasClosed reports whether the view was closed. v may be nil.
func (v *view) hasClosed() bool { return v != nil && v.isClosed.Load() }

// knows reports whether the view's user needs no ErrRestored before a request in an epoch. v may be
// nil.
func (v *view) knows(epoch uint32) bool {
	return v == nil || v.known.Load() == 0 || v.known.Load() > epoch
}

// closeView is Close for a view.
func (c *Client) closeView() error {
	v := c.view
	if v.isClosed.Swap(true) {
		return core.ErrClosed
	}
	c.cancel()
	for _, conn := range c.conns() {
		conn.cancelView(v)
	}
	v.cleanup.Stop()
	c.views.release(v.machine)
	if c.lasting.Err() != nil {
		return core.ErrClosed
	}
	return nil
}

// views has the machines that the views of a client use.
//
// Invariant: a machine is in idle if and only if it has no view.
type views struct {
	parent *Client

	mu       sync.Mutex
	byName   map[string]*viewed
	idle     list.List // of *viewed, the least recently used first
	isClosed bool
}

// viewed is a machine in views.
type viewed struct {
	name   string
	client *Client // its state is that of all views of the machine
	views  int     // neither closed nor collected
	idle   *list.Element
}

// acquire counts another view of a machine. The caller has to close the evicted clients.
func (vs *views) acquire(
	name string, addresses []string,
) (m *viewed, evicted []*Client, err error) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.isClosed {
		return nil, nil, core.ErrClosed
	}
	if m = vs.byName[name]; m == nil {
		config := vs.parent.config
		config.Machine, config.Endpoints, config.Seed = name, addresses, 0
		m = &viewed{name: name}
		if m.client, err = vs.parent.newSharing(config); err != nil {
			return nil, nil, err
		}
		m.client.views, vs.byName[name] = vs, m
	}
	m.views++
	if m.idle != nil {
		vs.idle.Remove(m.idle)
		m.idle = nil
	}
	for vs.idle.Len() > maxIdleMachines {
		oldest := vs.idle.Remove(vs.idle.Front()).(*viewed)
		delete(vs.byName, oldest.name)
		evicted = append(evicted, oldest.client)
	}
	return m, evicted, nil
}

// release undoes acquire. It does not block, because the garbage collector calls it too.
func (vs *views) release(m *viewed) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if m.views--; m.views == 0 && !vs.isClosed {
		m.idle = vs.idle.PushBack(m)
	}
}

// close closes the clients of all machines.
func (vs *views) close() {
	vs.mu.Lock()
	all := vs.byName
	vs.byName, vs.isClosed = nil, true
	vs.idle.Init()
	vs.mu.Unlock()
	for _, m := range all {
		_ = m.client.Close()
	}
}

// include adds the addresses that the rotation lacks, as if they were of Config. The nodes may have
// been replaced since a machine was last used.
func (b *endpoints) include(addresses []string) {
	for _, address := range addresses {
		if b.isSplit(address) {
			continue // the client follows the name itself
		}
		if e := b.find(address); e != nil && !slices.Contains(b.rotation, e) {
			e.configured, b.rotation = true, append(b.rotation, e)
		}
	}
}
