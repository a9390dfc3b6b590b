package native

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// shared is a Server that takes its connections from a listener of the node. It implements
// core.Server.
type shared struct {
	config Config
	ended  chan struct{} // closed by Drain

	mu     sync.Mutex
	server *Server // nil: Serve was not called
	closed bool
}

// Protocol implements core.Server.
func (s *shared) Protocol() core.Protocol {
	full := wire.Welcome{Version: wire.VersionOrigin, Refusal: wire.RefusedFull}
	plain := wire.Welcome{Version: wire.VersionOrigin, Refusal: wire.RefusedPlain}
	return core.Protocol{
		Name: "Tidelock's own", First: []string{"TL"}, Full: full.Append(nil), Plain: plain.Append(nil),
	}
}

// Serve implements core.Server.
func (s *shared) Serve(l net.Listener, service core.Service) error {
	if err := s.begin(l, service); err != nil {
		return err
	}
	<-s.ended
	return nil
}

func (s *shared) begin(l net.Listener, service core.Service) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return l.Close()
	}
	s.config.Open = func(string, string) (net.Listener, error) { return l, nil }
	s.server, err = Serve(s.config, service)
	return err
}

// Drain implements core.Server.
func (s *shared) Drain(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return core.ErrClosed
	}
	s.closed = true
	defer close(s.ended)
	if s.server == nil {
		return nil
	}
	if end, ok := ctx.Deadline(); ok {
		return s.server.closeWithin(max(time.Until(end), 0))
	}
	return s.server.Close()
}
