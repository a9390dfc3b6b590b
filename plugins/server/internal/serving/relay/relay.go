package relay

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

const (
	// tickTime is the unit of all waiting. Ticks are counted, not the time, so that a node which was
	// paused itself does not blame the others.
	tickTime = 50 * time.Millisecond
	// minSilence is the minimum Config.Silence.
	minSilence = 2 * time.Second

	// The bounds of received messages in the mailbox. Others are dropped, and sent again.
	maxMail, maxMailBytes = 16_384, 64 << 20
)

// Config configures a Relay. Its functions may be called from several goroutines.
type Config struct {
	Node core.NodeID
	Log  *slog.Logger // default: none
	// Silence is how long a node may fail to answer before its requests end; at least 2 s.
	Silence time.Duration

	// Address returns the address of a member of the cluster. No other node is served. It must not
	// block.
	Address func(core.NodeID) (core.Addr, bool)
	// IsSilent reports whether the node has long had no message from another. It must not block.
	// Nil: no node is.
	IsSilent func(core.NodeID) bool
	// Directory returns this node's copy of the directory. It must not block.
	Directory func() *directory.Directory
	// Local returns the service of this node's replica of a group, or nil. It must not block.
	Local func(core.GroupID) core.Service
	// DefaultLeader returns the node that serves core.DefaultGroup for this one, or zero. It must not
	// block. Nil: that group is not relayed.
	DefaultLeader func() core.NodeID
	// Ping returns once the event loop of the node has run, or has ended. Nil: it never hangs.
	Ping func()
	// Holding returns the replicas of this node, for a Survey with these groups.
	Holding func(callsOf []core.GroupID) []directory.Replica
	// Answer serves a Call, in its own goroutine. It must return when ctx ends. Nil: calls are
	// refused.
	Answer func(ctx context.Context, from core.NodeID, kind uint8, data []byte) ([]byte, error)
}

// Relay implements both ends of relaying on one node. Its methods may be called from several
// goroutines.
type Relay struct {
	config   Config
	patience int // Config.Silence in ticks
	ctx      context.Context
	cancel   context.CancelFunc // called by Close
	running  sync.WaitGroup
	wake     chan struct{} // holds an element when there may be mail
	statuses statuses

	mu       sync.Mutex
	mail     mail
	asking   load // this node's unanswered calls
	isClosed bool

	// The rest belongs to the goroutine of run.
	transport   core.Transport
	outbound    map[core.NodeID]*outbound
	suspects    map[core.NodeID]bool // the last session with them broke
	routes      map[core.GroupID]*route
	lastToken   uint64
	inbound     map[uint64]*inbound // by the number of the session
	lastSession uint64
	serving     load // other nodes' unanswered calls
	working     int  // those of them that have a goroutine
	batches     map[core.GroupID][]core.Request
	ticks       int
	pulse       pulse
}

// mail is what has happened since run last looked.
type mail struct {
	calls       []*call
	messages    []core.Message
	bytes       int // of messages
	unreachable map[core.Addr]bool
	answered    []*task
}

// New returns a Relay, which queues requests until Start.
func New(c Config) *Relay {
	c.Log, c.Silence = cmp.Or(c.Log, slog.New(slog.DiscardHandler)), max(c.Silence, minSilence)
	ctx, cancel := context.WithCancel(context.Background())
	return &Relay{
		config: c, patience: int(c.Silence / tickTime), ctx: ctx, cancel: cancel,
		wake: make(chan struct{}, 1), lastSession: rand.Uint64() >> 1,
		outbound: map[core.NodeID]*outbound{}, suspects: map[core.NodeID]bool{},
		routes: map[core.GroupID]*route{}, inbound: map[uint64]*inbound{},
		batches: map[core.GroupID][]core.Request{},
	}
}

// Start begins to work with a transport that delivers to Inbox. It is called at most once.
func (r *Relay) Start(t core.Transport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isClosed {
		r.transport = t
		r.running.Go(r.run) // ends with Close
	}
}

// Close answers all requests that wait, and ends all goroutines. It leaves the transport open.
func (r *Relay) Close() error {
	r.mu.Lock()
	r.isClosed = true
	r.mu.Unlock()
	r.cancel()
	r.running.Wait()
	for _, c := range r.takeMail().calls {
		r.finish(c, core.Reply{Err: core.ErrClosed})
	}
	return nil
}

// Submit implements core.Service for groups of the directory, and for core.DefaultGroup.
// Credentials are not passed on.
//
// A request with Local is not relayed, unless it is for a backup or the log: the answer names the
// leader or, if this node's own state is asked for, is a Failure with the code CodeNoReplica. If no
// replica answers, the error matches core.ErrNotLeader.
func (r *Relay) Submit(requests []core.Request) {
	for i := range requests {
		r.begin(&call{op: opRequest, Request: requests[i]})
	}
}

// begin passes a call to run, or refuses it.
func (r *Relay) begin(c *call) {
	var err error
	r.mu.Lock()
	switch n := c.size(); {
	case r.isClosed:
		err = core.ErrClosed
	case len(c.Data) > maxRequestBytes || n > maxRequestBytes+maxHeadBytes/2:
		err = fmt.Errorf("%w: %d bytes, at most %d", core.ErrTooLarge, n, maxRequestBytes)
	case !r.asking.add(c.Group, n):
		err = core.ErrBusy
	default:
		r.mail.calls = append(r.mail.calls, c)
	}
	r.mu.Unlock()
	if err != nil {
		c.Caller.Replied(c.Token, core.Reply{Err: err})
		return
	}
	r.signal()
}

// finish answers a call that begin has accepted.
func (r *Relay) finish(c *call, reply core.Reply) {
	r.mu.Lock()
	r.asking.remove(c.Group, c.size())
	r.mu.Unlock()
	c.Caller.Replied(c.Token, reply)
}

func (r *Relay) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

func (r *Relay) takeMail() (m mail) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, r.mail = r.mail, mail{}
	return m
}

// run handles the mail and the ticks until Close. Without sessions it needs no timer.
func (r *Relay) run() {
	var ticks <-chan time.Time
	for {
		select {
		case <-r.ctx.Done():
			for _, s := range r.outbound {
				r.abort(s, core.ErrClosed)
			}
			return
		case <-r.wake:
			r.handle(r.takeMail())
		case <-ticks:
			ticks = nil
			r.handle(r.takeMail())
			r.tick()
		}
		r.flush()
		if ticks == nil && len(r.outbound)+len(r.inbound) > 0 {
			ticks = time.After(tickTime)
		}
	}
}

func (r *Relay) handle(m mail) {
	for i := range m.messages {
		if msg := &m.messages[i]; msg.Kind != core.MsgRelay {
			r.receiveAsClient(msg)
		} else if !r.pulse.isHung() {
			r.receiveAsServer(msg)
		}
	}
	r.submitBatches()
	for _, t := range m.answered {
		r.reply(t)
	}
	for _, s := range r.outbound {
		if m.unreachable[s.addr] {
			r.suspect(s, "cannot be reached")
		}
	}
	for _, c := range m.calls {
		r.start(c)
	}
}

func (r *Relay) tick() {
	for _, s := range r.outbound {
		r.tickOutbound(s)
	}
	for _, s := range r.inbound {
		r.tickInbound(s)
	}
	r.pulse.tick(r)
	if r.ticks++; r.ticks%idleTicks == 0 {
		r.forgetDropped()
	}
}

// flush sends the queued output of all sessions.
func (r *Relay) flush() {
	for _, s := range r.outbound {
		s.flush(r.transport)
	}
	for _, s := range r.inbound {
		s.flush(r.transport)
	}
}

// Inbox returns an inbox that keeps the messages of relays, and passes all others to next.
func (r *Relay) Inbox(next core.Inbox) core.Inbox { return inbox{r, next} }

type inbox struct {
	relay *Relay
	next  core.Inbox
}

func isRelayed(m *core.Message) bool {
	return m.Kind == core.MsgRelay || m.Kind == core.MsgRelayReply
}

// Deliver implements core.Inbox.
func (in inbox) Deliver(msgs []core.Message) (taken int) {
	for taken < len(msgs) {
		isOwn, end := isRelayed(&msgs[taken]), taken+1
		for end < len(msgs) && isRelayed(&msgs[end]) == isOwn {
			end++
		}
		if isOwn {
			in.relay.deliver(msgs[taken:end])
		} else if n := in.next.Deliver(msgs[taken:end]); taken+n < end {
			return taken + n
		}
		taken = end
	}
	return taken
}

// Unreachable implements core.Inbox.
func (in inbox) Unreachable(to core.Addr) {
	in.next.Unreachable(to)
	r := in.relay
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isClosed {
		return
	}
	if r.mail.unreachable == nil {
		r.mail.unreachable = map[core.Addr]bool{}
	}
	r.mail.unreachable[to] = true
	r.signal()
}

// deliver puts messages into the mailbox. It drops those without room instead of refusing them,
// which would hold up the messages of Raft behind them.
func (r *Relay) deliver(msgs []core.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range msgs {
		m := &msgs[i]
		isValid := m.To == r.config.Node && len(m.Data) > 0 && len(m.Data) <= maxPieceBytes
		if isValid && !r.isClosed && len(r.mail.messages) < maxMail && r.mail.bytes < maxMailBytes {
			r.mail.messages, r.mail.bytes = append(r.mail.messages, *m), r.mail.bytes+len(m.Data)
		}
	}
	r.signal()
}
