package grpcapi

import (
	"context"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
)

const (
	// callBytes is the memory for a call in progress, mostly its stack.
	callBytes = 16 << 10
	// queuedBytes is what gRPC keeps of a call until its reply is sent, without the metadata.
	queuedBytes = 2 << 10
	// refusedBytes is the least that a refused call counts for its pause.
	refusedBytes = 256 << 10
	// fieldBytes is the memory for a value of metadata, beside its text.
	fieldBytes = 64
)

// account counts the messages of a connection until they are sent. gRPC queues a message and
// returns, so the end of a handler does not tell when that is.
type account struct {
	link    net.Conn      // nil: the connection belongs to the HTTP API
	drop    func()        // closes the connection
	calls   atomic.Int64  // in progress
	written atomic.Int64  // bytes
	pause   atomic.Int64  // the time.Duration for which the next read waits
	closed  chan struct{} // closed by close; nil without link

	mu        sync.Mutex
	unsent    core.Hold
	isClosed  bool
	hasUser   bool
	isWatched bool // dropIfSlow is scheduled
}

// add counts n more bytes that are unsent, or fewer. All count for the machine that has most
// recently doubled them, so a few messages of another one do not move a backlog there.
func (a *account) add(n int, machine string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isClosed {
		return
	}
	if n > a.unsent.Bytes() {
		a.unsent.ChargeToMachine(machine)
	}
	a.unsent.Set(a.unsent.Bytes() + n)
	if n > 0 && !a.isWatched {
		a.watch()
	}
}

// watch schedules dropIfSlow if much is unsent. The caller holds mu.
func (a *account) watch() {
	if a.isWatched = a.unsent.Bytes() > 2*callBytes; a.isWatched {
		before := a.written.Load()
		time.AfterFunc(api.SlowTime, func() { a.dropIfSlow(before) })
	}
}

// dropIfSlow ends a connection that has taken less than partBytes in api.SlowTime, if the budget is
// short. gRPC has no other way to take a message back.
func (a *account) dropIfSlow(before int64) {
	a.mu.Lock()
	a.watch()
	isSlow := a.isWatched && a.written.Load()-before < partBytes && a.unsent.Budget.IsShort()
	a.mu.Unlock()
	if isSlow {
		a.drop()
	}
}

// isIdle reports whether the connection has no call and no unsent message.
func (a *account) isIdle() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.unsent.Bytes() == 0 && a.calls.Load() == 0
}

// close frees all: gRPC does not free the messages of a connection that has failed.
func (a *account) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.isClosed && a.closed != nil {
		close(a.closed)
	}
	a.isClosed = true
	a.unsent.Release()
}

// queue returns a buffer with data, which counts with n more bytes until gRPC frees it.
func (a *account) queue(data []byte, n int, machine string) mem.Buffer {
	q := &queued{account: a, bytes: cap(data) + n}
	a.add(q.bytes, machine)
	// gRPC does not free a message whose call is cancelled while it is being queued.
	q.cleanup = runtime.AddCleanup(&data, (*queued).release, q)
	return mem.NewBuffer(&data, q)
}

// queued is the pool of one buffer, to learn when that is freed.
type queued struct {
	account *account
	bytes   int
	cleanup runtime.Cleanup
	isFree  atomic.Bool
}

// Get implements mem.BufferPool.
func (*queued) Get(n int) *[]byte { return new(make([]byte, n)) }

// Put implements mem.BufferPool.
func (q *queued) Put(*[]byte) {
	q.cleanup.Stop()
	q.release()
}

func (q *queued) release() {
	if !q.isFree.Swap(true) {
		q.account.add(-q.bytes, "")
	}
}

// accountedConn is a connection with its account.
type accountedConn struct {
	net.Conn
	account *account
}

// Read implements net.Conn.
func (c accountedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.account.pause.Load() > 0 && err == nil {
		select {
		case <-time.After(time.Duration(c.account.pause.Swap(0))):
		case <-c.account.closed:
		}
	}
	return n, err
}

// Write implements net.Conn.
func (c accountedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.account.written.Add(int64(n))
	return n, err
}

// Close implements net.Conn.
func (c accountedConn) Close() error {
	c.account.close()
	return c.Conn.Close()
}

// admission is a call that was counted when its metadata arrived.
type admission struct {
	account  *account
	metadata int // bytes
	hold     core.Hold
	stop     func() bool // cancels the release of a call that gets no handler
}

type admissionKey struct{}

// tap admits a call before gRPC starts a goroutine for it. A refusal here cannot have trailers.
func (s *Server) tap(ctx context.Context, call *tap.Info) (context.Context, error) {
	client, _ := peer.FromContext(ctx)
	a := client.AuthInfo.(connInfo).account
	admitted, err := s.admit(ctx, a, call.Header, a.isIdle())
	if err != nil {
		return ctx, status.Error(codes.Unavailable, err.Error())
	}
	return admitted, nil
}

// admit counts a call until its handler returns or ctx ends. The only call of a connection is a
// part of that, so each client gets a small request through.
func (s *Server) admit(
	ctx context.Context, a *account, metadata map[string][]string, isOnly bool,
) (context.Context, error) {
	call := &admission{account: a, hold: core.Hold{Budget: s.node.Budget}}
	for name, values := range metadata {
		for _, v := range values {
			call.metadata += fieldBytes + len(name) + len(v)
		}
	}
	n := call.metadata
	if !isOnly {
		n += callBytes
	}
	if err := call.hold.Take(n, call.metadata); err != nil {
		return ctx, err
	}
	a.calls.Add(1)
	call.stop = context.AfterFunc(ctx, call.release)
	return context.WithValue(ctx, admissionKey{}, call), nil
}

// rest delays the next request of a client that was refused memory, unless its connection has other
// calls: see package pace.
func (x *exchange) rest() {
	if a := x.call.account; a.calls.Load() == 1 {
		a.pause.Store(int64(x.server.pacer.Pause(max(x.hold.Bytes(), refusedBytes))))
	}
}

// chargeTo counts a call in the shares of its user, and the connection too if that is its first.
// isCounted is false if the admission of the call is being released.
func (x *exchange) chargeTo(from *core.Credentials, isCounted bool) error {
	a := x.call.account
	a.mu.Lock()
	if !a.hasUser {
		a.hasUser = true
		_ = a.unsent.ChargeTo(from) // messages that are queued cannot be refused
	}
	a.mu.Unlock()
	socket.Claim(a.link, from)
	if err := x.hold.ChargeTo(from); err != nil || !isCounted {
		return err
	}
	return x.call.hold.ChargeTo(from)
}

func (c *admission) release() {
	c.hold.Release()
	c.account.calls.Add(-1)
}
