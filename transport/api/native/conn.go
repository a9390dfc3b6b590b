package native

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

const (
	// gatewayID is the node id in the welcome of a gateway. To clients, zero means that they have
	// to connect again to learn the id.
	gatewayID = 1<<63 - 1
	// maxBatch bounds the requests that are submitted together.
	maxBatch = 512
	// fewRequests is the room for requests that a connection keeps while memory is short.
	fewRequests = 16
	// sharedBytes is the largest request data that shares a memory block with its batch. Larger data
	// gets its own block, so that a service that keeps it does not retain the rest of the batch.
	sharedBytes = 4 << 10
	// keptBytes is the largest buffer for replies that is reused.
	keptBytes = 1 << 20
	// partBytes bounds a single write.
	partBytes = 1 << 20
	// linger is how long the server waits, after its final reply, for the client to close the
	// connection.
	linger = time.Second
)

var (
	errNoCluster = errors.New("the gateway reaches no node")
	errGrace     = errors.New("the server is stopping and waits no longer for open requests")
	errBacklog   = errors.New("client does not read its replies")
	errCrowded   = fmt.Errorf("%w: large replies fill the connection", core.ErrBusy)
)

// phase is the state of a connection. It never decreases.
type phase uint8

const (
	handshaking phase = iota // the handshake is not complete
	open                     // requests are submitted
	draining                 // requests are answered OutcomeClosed
	finished                 // the final reply is queued; requests are ignored
	closed                   // the connection is closed
)

// conn is a connection to a client. The tokens of its requests are the client's request ids. A
// channel of a trunk is a conn too, without a link, frames or goroutines.
//
// Invariants, under mu:
//  1. inFlight is the number of requests that were read and whose replies were not written. The
//     replies to encoded of them are in full and out. encoded ≤ inFlight ≤ MaxInFlight; in a
//     channel, refusals may exceed that.
//  2. full and out hold whole frames, at most MaxPendingBytes. full is written first. If out is
//     empty, full is empty.
//  3. cause is set if phase is closed.
type conn struct {
	server *Server
	link   net.Conn
	trunk  *trunk // the connection that this channel belongs to; nil: it is no channel
	id     uint64 // of a channel
	name   string // of the machine of a channel

	// Constant after the handshake.
	asTrunk *trunk // nil: the connection has no channels; set under mu
	service core.Service
	guard   core.Guard          // nil: any client may read the status
	machine core.MachineService // nil: the default machine

	// Used by the reader only.
	frames  *wire.Reader
	timed   bool // a deadline is set
	refused int  // the size of the last large request of the batch that the budget had no room for
	batch   []core.Request
	answers []wire.Reply
	guarded []statusRequest
	callers [2][len(sizeClasses)]caller // for commands and for queries
	from    identity
	status  func() *encodedStatus // shared by the status requests of a batch; nil: none yet

	// Used by the writer only, after the handshake.
	sendsOrigin bool           // it serves the default machine, whose history can change
	sentHistory core.HistoryID // the history in the last Origin sent

	mu         sync.Mutex
	work       sync.Cond // wakes the writer: out has grown, or phase or inFlight has changed
	room       sync.Cond // wakes the reader: inFlight has shrunk, or phase has changed
	phase      phase
	inFlight   int
	encoded    int
	full       []replyBuffer
	out        []byte
	packed     int    // replies in out
	spare      []byte // reused as the next out
	finalReply wire.Reply
	cause      error
	cancelled  map[requestKey]bool // what OpCancel named, also in channels; at most MaxInFlight

	greeting []byte // the first frame of a channel, until it is written
	hasTurn  bool   // the channel is in trunk.ready, or must not be added to it
	looks    int    // calls of endIfUnused since the channel was last in use

	pending     int       // bytes in full
	pendingRoom int       // capacity of the buffers in full
	asked       int       // bytes counted for the requests that the service holds
	held        core.Hold // see updateBudget
	writing     int       // capacity of the buffer that is being written; zero: none
	wroteAt     time.Time // when the write of its last part began
	arriving    int       // capacity of the buffer for requests; the reader reads it without mu
	grewAt      time.Time // when arriving last changed
	isPartial   bool      // the reader waits for the rest of a request

	slots map[uint16]slot // only the reader changes it, and reads it without mu

	users int               // how many have sent requests; the reader reads it without mu
	first *core.Credentials // to whom held is charged
}

func newConn(s *Server, link net.Conn) *conn {
	c := &conn{server: s, link: link, service: s.service, guard: s.config.Guard}
	c.work.L, c.room.L = &c.mu, &c.mu
	c.finalReply = wire.Reply{Outcome: wire.OutcomeClosed}
	c.frames = wire.NewReader(c,
		s.config.MaxRequestBytes+wire.MaxHeadBytes+wire.MaxLongCredentialsBytes)
	c.frames.SetMeter(c)
	c.held.Budget = s.budget.Budget
	c.held.ChargeToMachine(core.DefaultMachine)
	return c
}

// serve serves the connection until it is closed.
func (c *conn) serve() {
	defer c.server.remove(c)
	err := c.handshake()
	if err == nil {
		c.readCertificate()
		ended := make(chan struct{})
		defer close(ended)
		read, write := c.read, c.write
		if t := c.asTrunk; t != nil {
			read, write = t.read, t.write
			c.server.running.Go(func() { t.watchChannels(ended) })
		} else if c.machine != nil {
			c.server.running.Go(func() { c.endWithMachine(ended) })
		}
		var writer sync.WaitGroup
		writer.Go(write) // ends after the final reply, or when the connection ends
		if err = read(); errors.Is(err, wire.ErrMalformed) {
			c.closeWithError(err)
			writer.Wait()
			_, _ = io.Copy(io.Discard, c.link) // see closeWrite
		}
		c.close(err)
		writer.Wait()
	}
	c.close(err)
	c.resize(0, false)
	if errors.Is(c.cause, wire.ErrMalformed) || errors.Is(c.cause, errBacklog) {
		c.server.config.Logger.Warn("client dropped", "from", c.link.RemoteAddr(), "err", c.cause)
	}
	_ = c.link.Close()
}

// handshake makes the handshake.
func (c *conn) handshake() error {
	c.limit(closed, c.link.SetDeadline, c.server.config.HandshakeTimeout)
	var buf [wire.HelloBytes]byte
	if _, err := io.ReadFull(c.link, buf[:]); err != nil {
		return fmt.Errorf("handshake: %w", err)
	}
	hello, err := wire.DecodeHello(buf[:])
	if err != nil {
		return err
	}
	welcome := c.server.welcome
	if welcome.Node == 0 { // a gateway, which may have started before its cluster
		welcome.Node, welcome.Cluster = gatewayID, c.server.service.Status().Cluster
		if welcome.Cluster == 0 {
			return errNoCluster
		}
	}
	if hello.Version >= wire.VersionOrigin && hello.Version <= wire.VersionChannels {
		welcome.Version = hello.Version
	} else {
		welcome.Refusal = wire.RefusedVersion
	}
	if hello.Cluster != 0 && hello.Cluster != welcome.Cluster {
		welcome.Refusal = wire.RefusedCluster
	}
	c.frames.OnSlow(c.reportReceiving)
	answer := welcome.Append(nil)
	var refusal error
	switch {
	case welcome.Refusal != 0:
		refusal = fmt.Errorf("refused: %v", welcome.Refusal)
	case welcome.Version == wire.VersionOrigin:
		origin := c.server.origin()
		answer, c.sentHistory, c.sendsOrigin = origin.Append(answer), origin.ID, true
	case welcome.Version == wire.VersionMachine:
		if answer, refusal = c.bind(welcome); answer == nil {
			return refusal
		}
	case welcome.Version == wire.VersionChannels:
		c.becomeTrunk()
	}
	if refusal == nil {
		c.enter(open) // before the client reads the answer, so that drain sends it a final reply
	}
	if _, err = c.link.Write(answer); err != nil {
		return fmt.Errorf("handshake: %w", err)
	}
	if refusal != nil {
		return refusal
	}
	if !c.limit(closed, c.link.SetDeadline, 0) {
		return core.ErrClosed
	}
	return nil
}

// limit sets a deadline d from now by set, or removes it if d is zero. It does nothing from phase
// before on, so that it does not replace the deadlines that end the connection. It reports whether
// the connection is still open.
func (c *conn) limit(before phase, set func(time.Time) error, d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase < before {
		var deadline time.Time
		if d > 0 {
			deadline = time.Now().Add(d)
		}
		_ = set(deadline)
	}
	return c.phase < closed
}

// enter moves to a later phase.
func (c *conn) enter(p phase) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.enterLocked(p)
}

// enterLocked moves to a later phase. It returns false if p is not later.
func (c *conn) enterLocked(p phase) bool {
	if p <= c.phase {
		return false
	}
	c.phase = p
	c.wakeWriter()
	c.room.Signal()
	return true
}

// wakeWriter makes the writer look at the connection. The caller holds mu.
func (c *conn) wakeWriter() {
	if c.trunk == nil {
		c.work.Signal()
	} else if !c.hasTurn {
		c.hasTurn = true
		c.trunk.schedule(c)
	}
}

// drain closes the connection after the replies to all requests in flight, or at once during the
// handshake.
func (c *conn) drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase == handshaking {
		c.closeLocked(core.ErrClosed)
	}
	c.enterLocked(draining)
}

// closeWithError drains the connection after a protocol error and sends err as the final reply.
func (c *conn) closeWithError(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase < finished {
		c.finalReply = wire.Reply{Outcome: wire.OutcomeInvalid, Message: err.Error()}
		c.enterLocked(draining)
		time.AfterFunc(linger, func() { c.close(err) })
	}
}

// close closes the connection at once: it interrupts all reads and writes.
func (c *conn) close(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeLocked(cause)
}

func (c *conn) closeLocked(cause error) {
	if c.enterLocked(closed) {
		c.cause, c.full, c.out, c.spare = cause, nil, nil, nil
		c.pending, c.pendingRoom = 0, 0
		for _, s := range c.slots {
			c.server.slotBytes.Add(-s.bytes)
		}
		c.updateBudget()
		if c.trunk == nil {
			_ = c.link.SetDeadline(time.Unix(1, 0)) // not Close, which may block over TLS
		}
	}
}

// Read implements io.Reader for the frame reader. Inside a request, each read has a deadline of
// StallTimeout; between requests there is none.
func (c *conn) Read(p []byte) (int, error) {
	if partial := c.frames.Partial(); partial || c.timed {
		var limit time.Duration
		c.timed = partial
		if partial {
			limit = c.server.config.StallTimeout
		}
		c.limit(finished, c.link.SetReadDeadline, limit)
	}
	size := c.frames.Size()
	if isPartial := c.timed && size > ownBytes; size != c.arriving || isPartial != c.isPartial {
		c.resize(size, isPartial)
	}
	return c.link.Read(p)
}

// reportReceiving tells the client that its requests are still arriving, unless the writer has
// something to send already.
func (c *conn) reportReceiving() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase == open && len(c.out) == 0 {
		c.out = (&wire.Reply{ID: wire.ReceivingID, Outcome: wire.OutcomeBusy}).AppendFrame(c.out)
		c.wakeWriter()
	}
}

// resize records the size of the buffer for requests.
func (c *conn) resize(size int, isPartial bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.arriving, c.grewAt, c.isPartial = size, time.Now(), isPartial
	c.updateBudget()
}

// read reads and submits requests until the connection ends.
func (c *conn) read() error {
	for {
		room, err := c.awaitRoom()
		if err == nil {
			err = c.readBatch(min(room, maxBatch))
		}
		c.submit(err)
		if err != nil {
			return err
		}
		if c.refused > 0 {
			c.rest()
		}
	}
}

// awaitRoom waits until more requests may be in flight, and returns how many.
func (c *conn) awaitRoom() (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.phase < finished && c.inFlight >= c.server.config.MaxInFlight {
		c.room.Wait()
	}
	if c.phase == closed {
		return 0, c.cause
	}
	return max(1, c.server.config.MaxInFlight-c.inFlight), nil
}

// readBatch waits for a request and reads it and all others that are buffered, up to limit. It
// appends requests for the service to batch, and the replies to all others to answers.
func (c *conn) readBatch(limit int) error {
	var request wire.Request
	for n := 0; n < limit && (n == 0 || c.frames.Buffered()); n++ {
		payload, err := c.frames.Next()
		if skipped, ok := err.(*wire.SkippedError); ok {
			c.refuse(skipped.ID, skipped.Err)
			continue
		}
		if err == nil {
			err = request.Decode(payload)
		}
		if err == nil {
			err = c.handle(&request)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// handle handles a request that was read. An error ends the connection.
func (c *conn) handle(r *wire.Request) error {
	switch number, isInSlot := wire.DecodeSlot(r.Credentials); {
	case r.Op == wire.OpCancel:
		c.cancel(r.ID)
	case r.Op == wire.OpRemember:
		return c.remember(r)
	case isInSlot:
		c.addFromSlot(r, number)
	default:
		if err := c.identify(r.Credentials); err != nil {
			return err
		}
		c.add(r)
	}
	return nil
}

// add appends a request for the service to batch, or its reply to answers.
func (c *conn) add(request *wire.Request) {
	if request.Op == wire.OpStatus {
		c.addStatus(request.ID)
		return
	}
	if answer, ok := c.answer(request); ok {
		c.answers = append(c.answers, answer)
		return
	}
	c.batch = append(c.batch, core.Request{
		Group: request.Group, Kind: request.Op.Kind(), Level: request.Level,
		Local: request.Local, Data: request.Data, Token: request.ID,
		AtLeast: request.AtLeast, MaxStale: request.MaxStale, Credentials: c.from.credentials,
		Trace: request.Trace,
	})
}

// refuse appends the refusal of a request to answers.
func (c *conn) refuse(id uint64, err error) {
	c.answers = append(c.answers, c.encode(id, core.Reply{Err: err}))
}

// answer returns the reply to a request that the service does not handle.
func (c *conn) answer(r *wire.Request) (wire.Reply, bool) {
	switch {
	case len(r.Data) > c.server.config.MaxRequestBytes:
		return wire.Reply{ID: r.ID, Outcome: wire.OutcomeTooLarge, Message: fmt.Sprintf(
			"%d bytes, at most %d", len(r.Data), c.server.config.MaxRequestBytes)}, true
	case r.Op.Kind() != 0 && (r.Op != wire.OpQuery || r.Level.Valid()):
		return wire.Reply{}, false
	}
	return wire.Reply{ID: r.ID, Outcome: wire.OutcomeInvalid}, true
}

// submit submits the batch and sends the answers. If the connection is draining, or if damage was
// read after the batch, it refuses the batch instead.
func (c *conn) submit(damage error) {
	c.mu.Lock()
	phase := c.phase
	if phase < finished {
		c.inFlight += len(c.batch) + len(c.answers) + len(c.guarded)
	}
	isOpen := damage == nil && phase <= open
	if isOpen {
		c.admitBatch()
	}
	c.admitGuarded()
	c.mu.Unlock()
	if !isOpen {
		for i := range c.batch {
			c.reply(&wire.Reply{ID: c.batch[i].Token, Outcome: wire.OutcomeClosed}, core.RequestQuery, 0)
		}
	} else if len(c.batch) > 0 {
		copyData(c.batch)
		c.service.Submit(c.batch)
	}
	for i := range c.answers {
		c.reply(&c.answers[i], core.RequestQuery, 0)
	}
	for _, r := range c.guarded {
		c.server.running.Go(func() { c.guardedStatus(r) }) // ends within StallTimeout
	}
	c.guarded = nil
	clear(c.batch)
	clear(c.answers)
	c.batch, c.answers, c.status = c.batch[:0], c.answers[:0], nil
	if cap(c.batch)+cap(c.answers) > fewRequests && c.IsShort() {
		c.batch, c.answers = nil, nil
	}
}

// copyData copies the data of the batch out of the reader's buffer.
func copyData(batch []core.Request) {
	size := 0
	for i := range batch {
		if n := len(batch[i].Data); n <= sharedBytes {
			size += n
		}
	}
	block := make([]byte, 0, size)
	for i := range batch {
		data := batch[i].Data
		if len(data) > sharedBytes {
			batch[i].Data = append([]byte(nil), data...)
			continue
		}
		start := len(block)
		block = append(block, data...)
		batch[i].Data = block[start:len(block):len(block)]
	}
}
