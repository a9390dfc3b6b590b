// Package client sends requests to a cluster. It finds the leader, keeps one connection to each
// endpoint that it uses, sends many requests over it at once, and retries.
//
// Queries are retried after any error until the deadline, with growing, random pauses. So are
// commands: they go through a session (core/session), which carries a command out once however
// often it arrives. A command without an answer at the deadline fails with *UnknownOutcome.
//
// Changes of membership and transfers, and commands with Config.NoSession, are retried only while
// they were certainly not carried out: the node is not the leader, is too busy or is shutting down.
// If one was sent and not answered, it fails with *UnknownOutcome at once.
//
// An error that a context has caused also matches context.Canceled or context.DeadlineExceeded. It
// may come shortly before the deadline, if there is no time for another attempt.
//
// The first command opens a session, which is left to expire: closing it would cost another entry
// in the log.
//
// Read next: transport/api/wire for the format, transport/api/native for the other end.
package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/internal/ctxerr"
)

// Client talks to a cluster. Its methods may be called from several goroutines.
type Client struct {
	*state
	view *view // nil: the client is no result of On, and owns its state

	life   context.Context // ends with Close of this value
	cancel context.CancelFunc
}

// state is what the views of one machine share.
type state struct {
	owner     *Client // the client that is no view
	config    Config
	exchanges sync.Pool
	calls     sync.Pool
	sessions  sessions
	pending   atomic.Int64 // unanswered requests sent by Go
	shares    pendingShares
	owners    *owners

	credentials []byte           // Config.Credentials, encoded
	nobody      core.Credentials // always empty
	isAccessOff atomic.Bool      // as last reported by a node

	views      *views
	trunks     *trunks
	usesTrunks bool // it connects by trunks, which belong to another client
	ownsDialer bool // config.dialer is not that of another client

	lasting context.Context // the life of owner
	running sync.WaitGroup  // all goroutines: dials, connections and retried calls

	mu        sync.Mutex
	endpoints endpoints
	random    *rand.Rand
	searched  time.Time // see searchMembers
	isClosing bool      // no goroutine may be added to running
}

// New returns a client. It connects when first used.
func New(c Config) (*Client, error) {
	ownsDialer := c.dialer == nil
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	if c.Seed == 0 {
		c.Seed = rand.Uint64()
	}
	client := &Client{
		state: &state{config: c, owners: new(owners), random: rand.New(rand.NewPCG(c.Seed, 0))},
	}
	if from := c.Credentials.Key(); from != (core.Credentials{}) {
		if client.credentials, err = wire.EncodeCredentials(from); err != nil {
			return nil, fmt.Errorf("client: %w", err)
		}
	}
	client.ownsDialer = ownsDialer
	client.exchanges.New, client.calls.New = newExchange, newCall
	client.sessions.groups = make(map[sessionKey]*groupSessions)
	client.shares.held = map[string]int64{}
	client.life, client.cancel = context.WithCancel(context.Background())
	client.owner, client.lasting, client.trunks = client, client.life, newTrunks(client.life, c)
	client.views = &views{parent: client, byName: map[string]*viewed{}}
	client.endpoints.machine = c.Machine
	client.endpoints.init(c.Endpoints, client.random)
	return client, nil
}

// Do sends a request and waits for the result, until the deadline of ctx or, if it has none, for
// Config.Timeout.
//
// Errors: *core.Failure (the machine's own refusal), *UnknownOutcome, *NotLeader and
// core.ErrQuarantined (with a Target), ErrUnavailable, ErrInvalid, ErrReplyTooLarge, and core's
// ErrTooLarge, ErrNoGroup, ErrNoMachine, ErrClosed and, with too many commands open at once,
// ErrBusy. After any error but *UnknownOutcome, a command was certainly not carried out. A
// core.RequestResync needs a Target; it continues if there is no answer in time.
func (c *Client) Do(ctx context.Context, r Request) (Reply, error) {
	t := task{request: r}
	if err := c.prepare(ctx, &t); err != nil {
		return Reply{}, err
	}
	return c.retry(ctx, &t)
}

// Go is Do without waiting: it calls done with the result, exactly once, possibly before it
// returns. done must not block nor call Close, because other replies wait behind it. With more than
// Config.MaxPending open requests the result is core.ErrBusy. A context that can be cancelled, or
// Config.Token, costs a goroutine for each request.
func (c *Client) Go(ctx context.Context, r Request, done func(Reply, error)) {
	c.start(ctx, task{request: r}, done)
}

// start is Go for a task.
func (c *Client) start(ctx context.Context, t task, done func(Reply, error)) {
	a := c.calls.Get().(*call)
	a.client, a.ctx, a.done, a.task = c, ctx, done, t
	err := c.prepare(ctx, &a.task)
	if pending := c.pending.Add(1); err == nil {
		err = a.admit(pending)
	}
	if err != nil {
		a.end(Reply{}, err)
		return
	}
	if ctx.Done() == nil && a.task.bearer == nil && a.begin() {
		return
	}
	a.retry()
}

// Status returns the status of the node at an endpoint. It makes one attempt. If endpoint is empty,
// it tries all endpoints, one after the other. Errors: ErrUnavailable with the cause,
// core.ErrClosed, core.ErrNoMachine, and a refusal by access control (core.IsDenied), which comes
// with the public part of the status. So does the ErrUnavailable of a node that would refuse, but
// is not up to date. The credentials of ctx replace those of the client.
func (c *Client) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	var status core.NodeStatus
	var err error
	for ctx, address := range c.inTurn(ctx, endpoint) {
		if c.isClosed() {
			return core.NodeStatus{}, core.ErrClosed
		}
		status, err = c.statusOf(ctx, address)
		if c.usesTrunks && errors.Is(err, errServerClosed) { // perhaps only the channel has ended
			status, err = c.statusOf(ctx, address)
		}
		if err == nil || core.IsDenied(err) {
			return status, err
		}
		if missing, ok := err.(*noMachineError); ok && missing.origin != (Origin{}) {
			return status, err
		}
	}
	return status, ctxerr.Mark(fmt.Errorf("%w: %w", ErrUnavailable, err), ctxerr.Of(ctx))
}

// Endpoints lists the known endpoints: first those of Config, then those of leaders that replies
// have named, and of members that a status has named. So a program that calls Status from time to
// time keeps reaching a cluster whose nodes are replaced. Once a name is known to have several
// addresses, these are listed in its place.
func (c *Client) Endpoints() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.followNames()
	return c.endpoints.addresses()
}

// Close closes all connections. Commands in flight fail with *UnknownOutcome, other requests with
// core.ErrClosed. A second Close returns core.ErrClosed. For a view, see On.
func (c *Client) Close() error {
	if c.view != nil {
		return c.closeView()
	}
	c.mu.Lock()
	if c.isClosing {
		c.mu.Unlock()
		return core.ErrClosed
	}
	c.isClosing = true
	c.mu.Unlock()
	c.cancel()
	for _, conn := range c.conns() { // there will be no others, now that isClosing is set
		conn.fail(core.ErrClosed)
	}
	if c.views.parent == c {
		c.views.close()
	}
	if !c.usesTrunks {
		c.trunks.wait()
	}
	c.running.Wait()
	if c.ownsDialer {
		c.config.dialer.resolver.Close()
	}
	return nil
}

// isClosed reports whether the client was closed, or the client that this view belongs to.
func (c *Client) isClosed() bool { return c.view.hasClosed() || c.lasting.Err() != nil }

// spawn runs f on a goroutine, unless the client is closing. f has to end soon after Close.
func (c *Client) spawn(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isClosing {
		c.running.Go(f)
	}
	return !c.isClosing
}

// prepare checks a task's request and fills in defaults.
func (c *Client) prepare(ctx context.Context, t *task) error {
	r := &t.request
	if r.Group == 0 {
		r.Group = core.DefaultGroup
	}
	if r.Kind == 0 {
		r.Kind = core.RequestCommand
	}
	switch t.op = wire.OpOf(r.Kind); {
	case t.op == 0, t.op == wire.OpSession && !t.isForeignSession:
		return fmt.Errorf("%w: kind %d", ErrInvalid, r.Kind)
	case t.op == wire.OpCommand && !c.config.NoSession:
		t.op = wire.OpSession
	case t.op == wire.OpAccess:
		asked, _ := access.DecodeRequest(r.Data) // the node reports the error
		t.isChange = asked.Change != nil
	case t.op == wire.OpDirectory:
		t.classify()
	}
	r.Level = max(r.Level, core.Linearizable)
	if t.op != wire.OpQuery {
		r.Level, r.AtLeast = 0, 0
	}
	if r.Level != core.Bounded {
		r.MaxStale = 0
	}
	if r.Kind.IsForReplica() && r.Target == "" {
		return fmt.Errorf("%w: resync, backup, log or admission without a target node", ErrInvalid)
	}
	if len(r.Data) > wire.MaxDataBytes {
		return fmt.Errorf("%w: %d bytes, limit %d", core.ErrTooLarge, len(r.Data),
			wire.MaxDataBytes)
	}
	var ok bool
	t.begun = time.Now()
	if t.deadline, ok = ctx.Deadline(); !ok {
		t.deadline = t.begun.Add(c.config.Timeout)
	}
	if r.Credentials == nil && c.config.Token != nil {
		t.bearer = c.bearerOf(ctx)
		return nil
	}
	return c.identify(t)
}
