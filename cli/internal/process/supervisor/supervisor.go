// Package supervisor runs the processes of the local cluster of tidelock up.
//
//	tidelock up ── Launch, Client ──> tidelock gateway ── pipes ──> tidelock node, for each node
//	                                  Supervisor                    Attend
//
// The supervisor is the parent of all nodes. A node reports its state on its standard output, and
// stops at the end of its standard input. So no node outlives the supervisor, stopping needs no
// signal, and no process id is ever read from a file: only a child that has not been waited for is
// killed.
//
// Read next: control.go for the requests of commands, and cli/internal/cmd/up.
package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// The environment variables that select the role of a process.
const (
	supervisorVariable = "TIDELOCK_SUPERVISOR" // a gateway reads a Plan from its standard input
	supervisedVariable = "TIDELOCK_SUPERVISED" // a node calls Attend
)

// maxMessageBytes bounds a Plan and a Status in JSON.
const maxMessageBytes = 8 << 20

// Plan describes the processes of a cluster.
type Plan struct {
	Dir     string   // absolute; holds the logs and the supervisor's files
	Gateway []string // the arguments of the program
	Nodes   []Place
}

// Place describes the process of a node.
type Place struct {
	ID            core.NodeID
	Args          []string // the arguments of the program
	Peers, Client string   // its addresses
	Routes        string   // its address for routes; empty: none
}

// Status is the state of all processes.
type Status struct {
	Plan    Plan
	Gateway State
	Address string  // the gateway's address; empty: it is not listening yet
	Nodes   []State // in the order of Plan.Nodes
}

// Supervisor runs the nodes of a Plan.
type Supervisor struct {
	plan    Plan
	log     *slog.Logger
	lock    io.Closer
	control io.Closer
	stop    context.CancelFunc // ends the context of Open
	gateway atomic.Pointer[gateway]

	mu       sync.Mutex
	children []*child // the newest process of each of plan.Nodes
	isClosed bool
}

// gateway is the gateway in this process.
type gateway struct {
	core.Service
	address string
}

// IsAsked reports whether Launch has started this process.
func IsAsked() bool { return os.Getenv(supervisorVariable) != "" }

// Open reads a Plan and starts its nodes. The context ends with ctx, or when a command asks for it.
// The caller then has to call Close.
func Open(
	ctx context.Context, plan io.Reader, log *slog.Logger,
) (*Supervisor, context.Context, error) {
	s := &Supervisor{log: log}
	err := json.NewDecoder(io.LimitReader(plan, maxMessageBytes)).Decode(&s.plan)
	if err != nil {
		return nil, nil, fmt.Errorf("read a plan of at most %d bytes: %w", maxMessageBytes, err)
	}
	if s.lock, err = lockDir(s.plan.Dir); err != nil {
		return nil, nil, err
	}
	ctx, s.stop = context.WithCancel(ctx)
	for _, node := range s.plan.Nodes {
		s.children = append(s.children, s.spawn(node))
	}
	if s.control, err = s.listen(); err != nil {
		return nil, nil, errors.Join(err, s.Close())
	}
	return s, ctx, nil
}

// SetGateway makes a gateway part of the Status.
func (s *Supervisor) SetGateway(service core.Service, address string) {
	s.gateway.Store(&gateway{service, address})
}

// StartNode starts a node unless it runs, and waits until it listens.
func (s *Supervisor) StartNode(ctx context.Context, id core.NodeID) error {
	c, err := s.child(id)
	if err == nil && c.isStopping.Load() {
		err = await(ctx, c.ended)
	}
	if err == nil {
		c, err = s.revive(id)
	}
	if err != nil {
		return err
	}
	if err := await(ctx, c.settled); err != nil {
		return err
	}
	if state := c.state.Load(); state.PID == 0 {
		return &core.Failure{Code: "not_started", Message: fmt.Sprintf("node %d: %s", id, state.Problem)}
	}
	return nil
}

// StopNode stops a node in order, and waits until its process has ended.
func (s *Supervisor) StopNode(ctx context.Context, id core.NodeID) error {
	return s.end(ctx, id, (*child).stop)
}

func (s *Supervisor) end(ctx context.Context, id core.NodeID, how func(*child)) error {
	c, err := s.child(id)
	if err != nil {
		return err
	}
	how(c)
	return await(ctx, c.ended)
}

// child returns the newest process of a node.
func (s *Supervisor) child(id core.NodeID) (*child, error) {
	at := s.plan.Index(id)
	if at < 0 {
		var ids []core.NodeID
		for _, p := range s.plan.Nodes {
			ids = append(ids, p.ID)
		}
		return nil, &core.Failure{Code: "invalid", Message: fmt.Sprintf(
			"there is no node %d; the nodes are %s", id, english.WordSeries(quote.Each(ids), "and"))}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.children[at], nil
}

// revive replaces the process of a node if it has ended, and returns the newest.
func (s *Supervisor) revive(id core.NodeID) (*child, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isClosed {
		return nil, core.ErrClosed
	}
	at := s.plan.Index(id)
	if s.children[at].state.Load().PID == 0 {
		s.children[at] = s.spawn(s.plan.Nodes[at])
	}
	return s.children[at], nil
}

// Index returns the position of a node in Nodes, or -1.
func (p Plan) Index(id core.NodeID) int {
	return slices.IndexFunc(p.Nodes, func(n Place) bool { return n.ID == id })
}

func (s *Supervisor) status() Status {
	status := Status{Plan: s.plan, Gateway: starting(os.Getpid())}
	if g := s.gateway.Load(); g != nil {
		status.Gateway, status.Address = stateOf(g.Status()), g.address
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.children {
		status.Nodes = append(status.Nodes, *c.state.Load())
	}
	return status
}

// Close stops all nodes, and then releases the directory.
func (s *Supervisor) Close() error {
	s.stop()
	s.mu.Lock()
	s.isClosed = true
	children := s.children
	s.mu.Unlock()
	for _, c := range children {
		c.stop()
	}
	for _, c := range children {
		<-c.ended
	}
	var err error
	if s.control != nil {
		err = errors.Join(s.control.Close(), os.Remove(contactPath(s.plan.Dir)))
	}
	return errors.Join(err, s.lock.Close())
}

func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
