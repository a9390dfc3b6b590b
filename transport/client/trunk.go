package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

var errSilent = errors.New("the node has stopped answering")

// trunk is a connection of wire.VersionChannels. Each of its channels is a conn with its own window
// and without goroutines: the reader and the writer of the trunk serve them all.
//
// The mu of a channel is locked before that of its trunk.
type trunk struct {
	link    net.Conn
	address string
	welcome wire.Welcome
	began   time.Time

	progress progress
	heard    atomic.Int64 // the time from began to the latest frame of the server
	isSilent atomic.Bool  // see suspect
	dead     atomic.Bool  // err is set; read without mu

	mu       sync.Mutex
	work     sync.Cond // wakes the writer: ready or control has grown, or err is set
	channels map[uint64]*conn
	last     uint64  // the highest number of a channel so far
	ready    []*conn // channels with something to write, each once
	control  []byte  // frames that belong to no channel
	err      error
}

// channel is the part of a conn that belongs to a trunk.
type channel struct {
	trunk   *trunk // nil: the conn has its own link
	id      uint64
	hasTurn bool // it is in trunk.ready; conn.mu guards it

	bound   chan error              // gets the outcome of the binding, and the end of the channel
	onBound func(wire.Origin) error // checks the first Origin; used by the reader, then nil
}

func newTrunk(link net.Conn, address string, welcome wire.Welcome) *trunk {
	t := &trunk{
		link: link, address: address, welcome: welcome, began: time.Now(),
		progress: progress{link: link}, channels: map[uint64]*conn{},
	}
	t.work.L = &t.mu
	return t
}

// open opens a channel to a machine; an empty name is the default one. ctx has a deadline.
func (t *trunk) open(
	ctx context.Context, machine string, onOrigin func(*conn, Origin) error,
) (*conn, error) {
	if t.isSilent.Load() {
		return nil, fmt.Errorf("%s: %w", t.address, errSilent)
	}
	c := newConn(nil, t.address, t.welcome)
	c.trunk, c.progress, c.bound = t, &t.progress, make(chan error, 2)
	c.onOrigin = func(o Origin) error { return onOrigin(c, o) }
	c.onBound = func(o wire.Origin) error {
		c.origin = originOf(t.welcome, o)
		c.adopt(o)
		return checkBinding(t.welcome, o, machine)
	}
	asked := time.Now()
	deadline, _ := ctx.Deadline()
	err := t.bind(c, bindingOf(cmp.Or(machine, core.DefaultMachine), deadline))
	if err == nil {
		select {
		case err = <-c.bound:
		case <-ctx.Done():
			if err = ctx.Err(); errors.Is(err, context.DeadlineExceeded) {
				t.suspect(asked)
			}
		}
	}
	if err != nil {
		c.fail(err)
		return nil, fmt.Errorf("%s: %w", t.address, err)
	}
	return c, nil
}

// bind adds a channel, and asks the server to open it.
func (t *trunk) bind(c *conn, b wire.Binding) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err != nil {
		return t.err
	}
	t.last++
	c.id, t.channels[t.last] = t.last, c
	t.control = wire.AppendBind(t.control, c.id, b)
	t.work.Signal()
	return nil
}

// unbind removes a channel that has failed, and tells the server.
func (t *trunk) unbind(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.channels[c.id] == c {
		delete(t.channels, c.id)
		t.control = wire.AppendUnbind(t.control, c.id)
		t.work.Signal()
	}
}

// suspect is called when a request that was sent at a time got no answer. If no channel has had one
// since, the trunk is silent until the next frame. A ping brings that at once if only the machine
// is slow.
func (t *trunk) suspect(asked time.Time) {
	if time.Duration(t.heard.Load()) > asked.Sub(t.began) || t.isSilent.Swap(true) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.control = wire.AppendPing(t.control)
	t.work.Signal()
}

// schedule gives a channel a turn with the writer.
func (t *trunk) schedule(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.ready = append(t.ready, c)
		t.work.Signal()
	}
}

// write sends the frames of the channels, one batch of each in turn, until the trunk fails.
func (t *trunk) write() {
	var buf []byte
	var ready []*conn
	for t.awaitWork() {
		runtime.Gosched() // see conn.yield
		t.mu.Lock()
		ready, t.ready = t.ready, ready[:0]
		buf, t.control = append(buf, t.control...), nil
		t.mu.Unlock()
		for _, c := range ready {
			if buf = c.takeTurn(buf); len(buf) >= batchBytes {
				buf = t.send(buf)
			}
		}
		clear(ready)
		buf = t.send(buf)
	}
}

// awaitWork waits until there is something to write. It returns false once the trunk has failed.
func (t *trunk) awaitWork() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.err == nil && len(t.ready)+len(t.control) == 0 {
		t.work.Wait()
	}
	return t.err == nil
}

// send writes frames, and returns the buffer for the next ones.
func (t *trunk) send(buf []byte) []byte {
	if len(buf) == 0 {
		return buf
	}
	_ = t.link.SetWriteDeadline(time.Now().Add(writeTimeout))
	if _, err := t.link.Write(buf); err != nil {
		t.fail(err)
	}
	if cap(buf) > 4*batchBytes {
		return nil
	}
	return buf[:0]
}

// takeTurn appends the frames of a channel to dst.
func (c *conn) takeTurn(dst []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeDropped()
	c.hasTurn = false
	if len(c.out)+len(c.abandoned) == 0 {
		return dst
	}
	dst = append(wire.AppendSelect(dst, c.id), c.out...)
	spare := c.out
	if cap(spare) > blockBytes { // there may be thousands of idle channels
		spare = nil
	}
	return c.markTaken(dst, spare)
}

// read passes replies to their channels until the trunk fails.
func (t *trunk) read() {
	frames := t.progress.newReader()
	var replies [maxBurst]wire.Reply
	var settled [maxBurst]*exchange
	var id uint64
	var selected *conn // nil: the replies are ignored
	for {
		n, err := gather(frames, replies[:])
		if n > 0 {
			t.progress.observe(replies[:n])
			t.heard.Store(int64(time.Since(t.began)))
			t.isSilent.Store(false)
		}
		if selected != nil {
			selected.deliver(replies[:n], settled[:])
		}
		switch last := &replies[max(n-1, 0)]; {
		case err != nil || last.ID != 0:
		case last.Outcome == wire.OutcomeChannel:
			id = uint64(last.Index)
			selected = t.channel(id)
		case id == 0:
			err = endOf(last)
		case selected != nil:
			selected.handleChannelNotice(last)
		}
		if err != nil {
			t.fail(err)
			return
		}
	}
}

// channel returns the channel with a number, or nil.
func (t *trunk) channel(id uint64) *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.channels[id]
}

// handleChannelNotice handles a reply about a channel as a whole.
func (c *conn) handleChannelNotice(r *wire.Reply) {
	if c.onBound == nil || r.Outcome != wire.OutcomeOrigin {
		if err := c.handleNotice(r); err != nil {
			c.fail(err)
		}
		return
	}
	origin, err := wire.DecodeOrigin(r.Value)
	if err == nil {
		err = c.onBound(origin)
	}
	c.onBound = nil
	c.bound <- err
}

// fail closes the connection and fails all channels.
func (t *trunk) fail(err error) {
	t.mu.Lock()
	channels := t.channels
	t.err = cmp.Or(t.err, err)
	t.channels, t.ready, t.control = nil, nil, nil
	t.dead.Store(true)
	t.work.Signal()
	t.mu.Unlock()
	for _, c := range channels {
		c.fail(err)
	}
	_ = t.link.Close()
}
