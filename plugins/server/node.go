package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// Node is a running node. It implements core.Host for requests of all kinds, and tidelock.Conn.
// Its methods may be called from several goroutines.
type Node struct {
	service core.Service // nil until the node serves clients
	host    core.Host    // the service of core.DefaultMachine
	machine *api.Machine // service, for its method Fit
	addr    string
	stop    context.CancelFunc
	done    chan struct{}
	err     *error // valid once done is closed
}

// Start starts a node, which runs until ctx ends or Close is called. It returns once the node
// serves clients or, with Discovery, waits for an id; at that time, the cluster may have no leader
// yet. Errors: as Run.
func Start(ctx context.Context, c Config) (*Node, error) {
	ctx, stop := context.WithCancel(ctx)
	n := &Node{stop: stop, done: make(chan struct{}), err: new(error)}
	started := make(chan struct{})
	go func() { // ends with the node
		defer close(n.done)
		defer stop()
		latest := new(current)
		*n.err = runUnlessStuck(ctx, c, func(host core.Host, addr string) {
			if latest.host.Swap(new(host)) != nil {
				return
			}
			if _, isWaiting := host.(*waiting); isWaiting {
				host = latest
			}
			n.service, n.host, n.addr = host, host, addr
			n.machine = &api.Machine{Service: host}
			close(started)
		})
	}()
	select {
	case <-started:
	case <-n.done:
		if n.service == nil {
			return nil, *n.err
		}
	}
	return n, nil
}

// Close shuts the node down gracefully, and waits until it has stopped. It returns the error that
// had already stopped the node, if any, or an error from closing it.
//
// Close waits at most 10 s for a command or a query, as Run does. If it gives up, the calls that
// wait behind that one return when their contexts end.
func (n *Node) Close() error {
	n.stop()
	<-n.done
	return *n.err
}

// Done is closed when the node has stopped, for whatever reason. Close then returns the reason.
func (n *Node) Done() <-chan struct{} { return n.done }

// Addr returns the address on which the node listens for clients.
func (n *Node) Addr() string { return n.addr }

// Submit implements core.Service.
func (n *Node) Submit(requests []core.Request) { n.service.Submit(requests) }

// Status implements core.Service.
func (n *Node) Status() core.NodeStatus { return n.service.Status() }

// OnMachine implements core.Host.
func (n *Node) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	return n.host.OnMachine(ctx, name)
}

// Machine returns a handle to the same node for another machine of its cluster: Call, Query, Do,
// Backup, Log, Submit and Status of the result refer to that machine. Once the machine is dropped,
// requests fail with core.ErrNoMachine. Machine waits for a machine that is being created, and for
// a leader, until ctx ends. Errors: core.ErrNoMachine, core.ErrClosed, and that of ctx.
//
// The handle needs no Close: its Close stops the whole node.
func (n *Node) Machine(ctx context.Context, name string) (*Node, error) {
	on := *n
	on.service = n.host
	for pause := minPause; name != core.DefaultMachine; pause = min(2*pause, maxPause) {
		service, err := n.host.OnMachine(ctx, name)
		if err == nil {
			on.service = service
			break
		}
		if !errors.Is(err, core.ErrBusy) && !errors.Is(err, core.ErrNotLeader) {
			return nil, err
		}
		if sleep.For(ctx, pause) != nil {
			return nil, fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
	on.machine = &api.Machine{Service: on.service}
	return &on, nil
}

// Call calls a command of the machine, and returns its result. Arguments may be structs and other
// typed values. For a typed result, and for streams, pass the node to the functions of package
// transport/tidelock.
func (n *Node) Call(ctx context.Context, command string, args ...any) (any, error) {
	return n.call(ctx, core.RequestCommand, command, args)
}

// Query calls a query of the machine, and returns its result. It sees every command that was
// answered before.
func (n *Node) Query(ctx context.Context, query string, args ...any) (any, error) {
	return n.call(ctx, core.RequestQuery, query, args)
}

func (n *Node) call(
	ctx context.Context, kind core.RequestKind, name string, args []any,
) (any, error) {
	data, err := scripting.EncodeCallIn(scripting.NewestLanguage, name, args...)
	switch { // EncodeCall comes first, because it takes a json.Number, and nil in any map
	case errors.Is(err, value.ErrInvalid) && kind == core.RequestQuery:
		return tidelock.Query[any](ctx, n, name, args...)
	case errors.Is(err, value.ErrInvalid):
		return tidelock.Call[any](ctx, n, name, args...)
	case err != nil:
		return nil, err
	}
	if data, err = n.machine.Fit(ctx, &api.Options{Timeout: api.MaxTimeout}, data); err != nil {
		return nil, err
	}
	reply, err := n.Do(ctx, core.Request{Kind: kind, Data: data})
	if err != nil {
		return nil, err
	}
	return scripting.DecodeValue(reply.Result.Value)
}

// The pauses of Do between two attempts.
const (
	minPause = 10 * time.Millisecond
	maxPause = time.Second
)

// Do sends a request, and waits for the reply. The node forwards it to the leader. While there is
// no leader, or a node is too busy, Do repeats the request until ctx ends. With Request.Local, only
// this node answers, even if it is not the leader.
//
// Request.Group defaults to core.DefaultGroup and Request.Level to core.Linearizable;
// Request.Caller is not used. Errors: those of core.Reply, the *core.Failure of the machine, and
// that of ctx. If ctx ends before a command is answered, the error also matches
// core.ErrUnknownOutcome. Nothing is submitted after ctx has ended. A node has no session, so a
// command also fails with core.ErrUnknownOutcome if the leader fails before it answers.
func (n *Node) Do(ctx context.Context, r core.Request) (core.Reply, error) {
	r.Group, r.Level = cmp.Or(r.Group, core.DefaultGroup), cmp.Or(r.Level, core.Linearizable)
	return new(api.Sender).Do(ctx, n.service, r, api.Retry{
		NoLeader: !r.Local, Busy: true, FirstPause: minPause, LastPause: maxPause, Closed: n.done,
	})
}

// Backup writes a copy of the state to w, in the format of persist/backup. The copy has every write
// that was acknowledged before the call, so Backup fails without a majority, after at most a
// minute. A core.RequestBackup copies the state as it is.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	w, err := n.catchUp(ctx, core.DefaultGroup, w)
	if err != nil {
		return fmt.Errorf("create backup: %w", err)
	}
	piece := core.BackupRequest{Stream: rand.Uint64()}
	for ; ; piece.Piece++ {
		data, err := json.Marshal(piece)
		if err != nil {
			return fmt.Errorf("encode request: %w", err)
		}
		reply, err := n.Do(ctx, core.Request{Kind: core.RequestBackup, Data: data})
		if err != nil {
			return fmt.Errorf("create backup: %w", err)
		}
		if len(reply.Result.Value) == 0 {
			return nil
		}
		if _, err := w.Write(reply.Result.Value); err != nil {
			return fmt.Errorf("write backup: %w", err)
		}
	}
}

// Log returns the bounds of the log, and its entries from lo to hi-1, as many as fit in a page. If
// lo is 0, it returns only the bounds.
func (n *Node) Log(ctx context.Context, lo, hi core.Index) (core.LogPage, error) {
	r := core.LogRequest{}
	if lo > 0 && lo < hi {
		r.From, r.To = lo, hi-1
	}
	data, err := json.Marshal(r)
	if err != nil {
		return core.LogPage{}, fmt.Errorf("encode request: %w", err)
	}
	reply, err := n.Do(ctx, core.Request{Kind: core.RequestLog, Data: data})
	if err != nil {
		return core.LogPage{}, fmt.Errorf("read log: %w", err)
	}
	return core.DecodeLogPage(reply.Result.Value, r.From)
}
