package redisapi

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// lookPause is the time between two requests for the machine of Config.Machine. They also tell a
	// gateway that the machine is in use.
	lookPause = time.Second
	// droppedGrace is how long the connections of a machine that has ended have for their replies.
	droppedGrace = 2 * time.Second
)

// The replies while the machine cannot be served. They go to clients that have not logged in, so
// they do not name it. Clients take LOADING as a reason to try again.
const (
	noMachineReply = "-LOADING the machine of --api.redis.machine does not exist; see tidelock " +
		"machine create\r\n"
	unknownMachineReply = "-LOADING the machine of --api.redis.machine is not available yet\r\n"
	cutOffReply         = "-LOADING this server is cut off from its cluster; use another\r\n"
)

// named serves the machine of Config.Machine. All that a Server keeps belongs to one history, so
// each machine that has had the name gets a Server of its own, which ends with it.
type named struct {
	outer *Server // accepts the connections
	host  core.Service

	mu       sync.Mutex
	view     core.MachineService // nil: no machine, and inner is nil too
	inner    *Server
	absence  context.Context // ends when there is a view again
	appear   context.CancelFunc
	isLogged bool // the absence of the machine was logged
}

// serveNamed starts to look for the machine. The caller holds mu, and s is not draining.
func (s *Server) serveNamed(host core.Service) {
	s.named = &named{outer: s, host: host}
	s.named.absence, s.named.appear = context.WithCancel(s.draining)
	s.running.Go(func() { // ends with Drain
		for s.draining.Err() == nil {
			s.named.look()
			_ = sleep.For(s.draining, lookPause)
		}
	})
}

// serve passes a connection to the server of the machine, or refuses its commands.
func (n *named) serve(link net.Conn) {
	if inner, absence, reply := n.look(); inner != nil {
		inner.start(link)
	} else {
		n.refuse(absence, link, reply)
	}
}

// look returns the server of the machine. If there is none, it returns the reply for commands
// until absence ends.
func (n *named) look() (inner *Server, absence context.Context, reply string) {
	s := n.outer
	view, err := api.OnMachine(s.draining, n.host, nil, s.config.Machine)
	n.mu.Lock()
	defer n.mu.Unlock()
	if err == nil && view != n.view && !isClosed(view.Dropped()) {
		n.open(view)
	}
	if n.view != nil && n.isLogged {
		s.log.Info("the Redis API has its machine", "machine", s.config.Machine, "part", machinePart)
		n.isLogged = false
	}
	if n.view != nil {
		return n.inner, nil, ""
	}
	switch {
	case errors.Is(err, core.ErrNoMachine):
		reply = noMachineReply
	case errors.Is(err, api.ErrCutOff):
		reply = cutOffReply
	default:
		reply = unknownMachineReply
	}
	if reply == noMachineReply && !n.isLogged {
		s.log.Warn("the Redis API waits for its machine", "machine", s.config.Machine, "err", err,
			"part", machinePart)
		n.isLogged = true
	}
	return nil, n.absence, reply
}

// machinePart marks the lines of the log that tell cluster why whether the API has its machine.
const machinePart = "Redis machine"

// open starts the server of a view. The caller holds mu, and runs in Server.running.
func (n *named) open(view core.MachineService) {
	s := n.outer
	inner := New(s.config, Node{
		MaxRequestBytes: s.maxBatchBytes + headerBytes, Guard: view, Budget: s.budget,
		MaxConns: s.maxConns, Log: s.log,
	})
	inner.host = s.host
	inner.use(view)
	n.view, n.inner = view, inner
	n.appear()
	s.running.Go(func() { // ends with the view, and with Drain
		ctx := s.ctx
		select {
		case <-s.draining.Done():
		case <-view.Dropped():
			n.forget(view)
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, droppedGrace)
			defer cancel()
		}
		_ = inner.Drain(ctx) // never fails
	})
}

// forget gives no further connections to the server of a view that has ended.
func (n *named) forget(view core.MachineService) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.view == view {
		n.view, n.inner = nil, nil
		n.absence, n.appear = context.WithCancel(n.outer.draining)
	}
}

// refuse answers each command with a reply, and closes the connection when ctx ends. It is never
// served: the commands after a refused SELECT or MULTI would have another meaning.
func (n *named) refuse(ctx context.Context, link net.Conn, reply string) {
	defer link.Close()
	defer context.AfterFunc(ctx, func() { _ = link.Close() })()
	in := input{link: link, buf: make([]byte, inputBytes)}
	in.hold.Budget, in.earlyHold = n.outer.budget, n.outer.newLasting()
	defer in.close()
	for {
		args, err := in.next()
		if err == nil && args == nil {
			if err = in.fill(); err == nil {
				continue
			}
		}
		if err != nil && len(in.rest) == 0 {
			return
		}
		_ = link.SetWriteDeadline(time.Now().Add(api.StallTime))
		if _, failed := link.Write([]byte(reply)); failed != nil || err != nil || reply == cutOffReply {
			return
		}
	}
}
