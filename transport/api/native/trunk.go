package native

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

const (
	// channelBytes is the size of the budget for which a server allows one channel. That much of a
	// channel's buffers does not count; see core.Hold.
	channelBytes = 4 << 10
	// joinedBytes is the size up to which the replies of several channels are joined for one write.
	joinedBytes = 32 << 10
	// refusalBytes bounds the refusals of channels that wait for the writer. The reader then waits.
	refusalBytes = 4 << 10
	// maxLookups bounds the machines that are looked for at a time for one connection.
	maxLookups = 1024
	// lookupBytes is the memory for such a lookup, mostly its stack.
	lookupBytes = 8 << 10
)

var (
	errWindow   = fmt.Errorf("%w: too many requests of the machine are in flight", core.ErrBusy)
	errChannels = fmt.Errorf("%w: clients use too many machines at once", core.ErrBusy)
	errLookups  = fmt.Errorf("%w: the connection opens too many machines at once", core.ErrBusy)
)

// trunk is a connection of wire.VersionChannels. Its reader and its writer serve all its channels.
// The embedded conn has the link, the buffer for requests and the credentials, and no requests. Its
// out has the refusals of channels.
//
// The mu of a channel is locked before that of its trunk.
type trunk struct {
	*conn

	// Used by the reader only.
	last     uint64 // the highest number of a channel so far
	selected *conn  // nil: requests are ignored
	isFed    bool   // selected has a batch that was not submitted
	window   int    // how many more requests that batch may have

	// Used by the writer only.
	joined []byte

	// Guarded by mu.
	channels map[uint64]*conn
	most     int     // the highest length of that map
	lookups  int     // of machines, which may outlast their channels
	ready    []*conn // channels with something to write, each once
	isPinged bool
}

// becomeTrunk ends a handshake of wire.VersionChannels.
func (c *conn) becomeTrunk() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asTrunk = &trunk{conn: c, channels: map[uint64]*conn{}}
	c.held.ChargeToMachine("")
}

// maxChannels bounds the channels of all connections. One connection may have half of them.
func (s *Server) maxChannels() int {
	return max(int(s.budget.Limit()/channelBytes), 2*s.config.MaxConns)
}

// read reads and submits the requests of all channels until the connection ends.
func (t *trunk) read() error {
	var request wire.Request
	for {
		if !t.frames.Buffered() { // the next read overwrites the data of the batch
			t.submitSelected(nil)
		}
		payload, err := t.frames.Next()
		if skipped, ok := err.(*wire.SkippedError); ok {
			if c := t.feed(); c != nil {
				c.refuse(skipped.ID, skipped.Err)
			}
			continue
		}
		if err == nil {
			err = request.Decode(payload)
		}
		if err == nil {
			err = t.handle(&request)
		}
		if err != nil {
			t.submitSelected(err)
			return err
		}
	}
}

// handle handles a request that was read. An error ends the connection.
func (t *trunk) handle(r *wire.Request) error {
	switch r.Op {
	case wire.OpBind:
		return t.bind(r)
	case wire.OpSelect:
		t.submitSelected(nil)
		if t.selected = t.channel(r.ID); t.selected != nil && t.selected.isBinding() {
			return fmt.Errorf("%w request: channel %d is not open yet", wire.ErrMalformed, r.ID)
		}
	case wire.OpUnbind:
		if c := t.channel(r.ID); c != nil {
			c.close(core.ErrClosed)
		}
	case wire.OpPing:
		t.ping()
	case wire.OpCancel:
		if t.selected != nil {
			t.selected.cancel(r.ID)
		}
	case wire.OpRemember:
		if t.selected != nil {
			return t.selected.remember(r)
		}
	default:
		return t.addToSelected(r)
	}
	return nil
}

// addToSelected adds a request to the batch of the selected channel.
func (t *trunk) addToSelected(r *wire.Request) error {
	number, isInSlot := wire.DecodeSlot(r.Credentials)
	if !isInSlot {
		if err := t.identify(r.Credentials); err != nil {
			return err
		}
	}
	c := t.feed()
	if c == nil {
		return nil
	}
	switch t.window--; {
	case t.window < 0:
		c.refuse(r.ID, errWindow)
	case isInSlot:
		c.addFromSlot(r, number)
	default:
		c.from.credentials = t.from.credentials
		c.add(r)
	}
	if len(c.batch)+len(c.answers) >= maxBatch {
		t.submitSelected(nil)
	}
	return nil
}

// feed returns the selected channel, ready for another request, or nil if the channel has ended.
// The channel borrows the slices for its batch, so that an idle one has none.
func (t *trunk) feed() *conn {
	if c := t.selected; c != nil && !t.isFed {
		if t.window, t.isFed = c.beginBatch(); !t.isFed {
			t.selected = nil
			return nil
		}
		c.batch, c.answers = t.batch, t.answers
	}
	return t.selected
}

// submitSelected submits the batch of the selected channel, if there is one.
func (t *trunk) submitSelected(damage error) {
	if c := t.selected; t.isFed {
		c.submit(damage)
		t.batch, t.answers, c.batch, c.answers = c.batch, c.answers, nil, nil
		t.isFed = false
	}
}

// bind begins to open a channel.
func (t *trunk) bind(r *wire.Request) error {
	asked, err := wire.DecodeBinding(r.Data)
	if err != nil {
		return err
	}
	if r.ID <= t.last {
		return fmt.Errorf("%w request: channel %d follows %d", wire.ErrMalformed, r.ID, t.last)
	}
	t.last = r.ID
	c, isDefault := newChannel(t, r.ID, asked.Machine), asked.Machine == core.DefaultMachine
	switch err := t.addChannel(c, !isDefault); {
	case err != nil:
		t.refuseChannel(c, err)
	case isDefault:
		c.openChannel(nil, nil)
	default:
		t.server.running.Go(func() { // ends within HandshakeTimeout
			machine, err := t.server.find(asked)
			t.endLookup()
			c.openChannel(machine, err)
		})
	}
	return nil
}

// addChannel adds a channel, and counts the lookup of its machine until endLookup if it needs one.
func (t *trunk) addChannel(c *conn, needsLookup bool) (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch total, limit := t.server.channels.Add(1), t.server.maxChannels(); {
	case t.phase != open:
		err = core.ErrClosed
	case total > int64(limit) || len(t.channels) >= limit/2:
		err = errChannels
	case needsLookup:
		err = t.beginLookup()
	}
	if err != nil {
		t.server.channels.Add(-1)
		return err
	}
	t.channels[c.id] = c
	t.most = max(t.most, len(t.channels))
	return nil
}

// beginLookup counts a lookup, if there is room for it. The caller holds mu.
func (t *trunk) beginLookup() error {
	if t.lookups >= maxLookups {
		return errLookups
	}
	if err := t.take(core.RequestQuery, lookupBytes, 0); err != nil {
		return err
	}
	t.lookups++
	t.asked += lookupBytes
	return nil
}

func (t *trunk) endLookup() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lookups--
	t.asked -= lookupBytes
	t.updateBudget()
}

// refuseChannel answers the binding of a channel that was not added. It waits while the client
// leaves many such answers unread.
func (t *trunk) refuseChannel(c *conn, err error) {
	origin := t.server.originOfMachine(c.name, nil, err)
	refusal := wire.Reply{Outcome: wire.OutcomeOrigin, Value: origin.Encode()}
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.phase < finished && len(t.out) > refusalBytes {
		t.room.Wait()
	}
	if t.phase < finished { // otherwise the end of the connection is the answer
		t.out = refusal.AppendFrame(wire.AppendChannel(t.out, c.id))
		t.work.Signal()
	}
}

// removeChannel frees a channel that has ended.
func (t *trunk) removeChannel(c *conn) {
	c.close(core.ErrClosed)
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.channels, c.id)
	t.server.channels.Add(-1)
	if len(t.channels) < t.most/4 { // a map keeps its memory
		t.channels, t.most = maps.Collect(maps.All(t.channels)), len(t.channels)
	}
}

// channel returns the channel with a number, or nil.
func (t *trunk) channel(id uint64) *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.channels[id]
}

func (t *trunk) listChannels() []*conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.channels))
}

// schedule gives a channel a turn with the writer.
func (t *trunk) schedule(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ready = append(t.ready, c)
	t.work.Signal()
}

func (t *trunk) ping() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isPinged = true
	t.work.Signal()
}

// write writes the replies of the channels, one buffer of each in turn, until the final reply or
// the end of the connection. Then it closes the channels that are left.
func (t *trunk) write() {
	var ready []*conn
	var err error
	for seen := open; seen < finished && err == nil; {
		before := seen
		if ready, seen = t.awaitWork(ready, seen); seen == draining && before == open {
			for _, c := range t.listChannels() {
				c.drain()
			}
		}
		if seen < closed {
			err = t.writeRound(ready)
		}
		if seen == finished && err == nil {
			t.closeWrite()
		}
	}
	if err != nil {
		t.close(fmt.Errorf("write replies: %w", err))
	}
	for _, c := range t.listChannels() {
		t.removeChannel(c)
	}
}

// awaitWork waits until there is something to write, or the phase is later than seen. It returns
// the channels that are ready, and the phase. spare is reused for the next ones.
func (t *trunk) awaitWork(spare []*conn, seen phase) (ready []*conn, now phase) {
	clear(spare)
	if cap(spare) > maxBatch {
		spare = nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.spare, t.joined = t.joined, nil // so that it counts in the budget, and freeBuffers frees it
	t.updateBudget()
	isDrained := func() bool { return t.phase == draining && len(t.channels) == 0 }
	for len(t.ready)+len(t.out) == 0 && !t.isPinged && t.phase == seen && !isDrained() {
		t.work.Wait()
	}
	t.joined, t.spare, t.out = append(t.spare, t.out...), nil, nil
	if t.isPinged || isDrained() {
		t.joined, t.isPinged = wire.AppendChannel(t.joined, 0), false
	}
	if isDrained() {
		t.joined = t.finalReply.AppendFrame(t.joined)
		t.enterLocked(finished)
	}
	ready, t.ready = t.ready, spare[:0]
	t.room.Signal()
	return ready, t.phase
}

// writeRound writes one buffer of each channel.
func (t *trunk) writeRound(ready []*conn) error {
	for _, c := range ready {
		p, isLast := c.takeTurn()
		err := t.join(c.id, p.buf)
		c.written(p)
		if isLast {
			t.removeChannel(c)
		}
		if err != nil {
			return err
		}
	}
	return t.flush(nil)
}

// join adds replies of a channel to the next write, or writes them at once if they are many.
func (t *trunk) join(id uint64, replies []byte) error {
	if len(replies) == 0 {
		return nil
	}
	if t.joined = wire.AppendChannel(t.joined, id); len(t.joined)+len(replies) > joinedBytes {
		return t.flush(replies)
	}
	t.joined = append(t.joined, replies...)
	return nil
}

// flush writes the joined replies, and then more.
func (t *trunk) flush(more []byte) error {
	t.setWriting(len(t.joined))
	err := t.send(t.joined)
	if err == nil {
		err = t.send(more)
	}
	t.joined = t.joined[:0]
	t.setWriting(0)
	return err
}

func (t *trunk) setWriting(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writing, t.wroteAt = n, time.Now()
	t.updateBudget()
}

// watchChannels ends the channels that are idle or whose machine was dropped, until ended is
// closed. One goroutine looks at all of them, so that an idle channel needs none.
func (t *trunk) watchChannels(ended <-chan struct{}) {
	look := time.NewTicker(lookPause)
	defer look.Stop()
	for {
		select {
		case <-ended:
			return
		case <-look.C:
		}
		for _, c := range t.listChannels() {
			c.endIfUnused()
		}
	}
}
