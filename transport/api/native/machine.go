package native

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// maxRefusalBytes bounds Origin.Message, so that an Origin fits its limit even if JSON escapes
// every byte.
const maxRefusalBytes = 512

var errDropped = errors.New("the machine was dropped or replaced")

// bind ends a handshake of wire.VersionMachine. It returns the Origin to send, and an error if
// that is a refusal or if there is none.
func (c *conn) bind(welcome wire.Welcome) ([]byte, error) {
	if _, err := c.link.Write(welcome.Append(nil)); err != nil {
		return nil, fmt.Errorf("handshake: %w", err)
	}
	asked, err := wire.ReadBinding(c.link)
	if err != nil {
		return nil, fmt.Errorf("handshake: %w", err)
	}
	machine, err := c.server.find(asked)
	origin := c.server.originOfMachine(asked.Machine, machine, err)
	if err != nil {
		return origin.Append(nil), fmt.Errorf("refused: %w", err)
	}
	c.machine, c.service, c.guard = machine, machine, machine
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held.ChargeToMachine(asked.Machine)
	return origin.Append(nil), nil
}

// originOfMachine returns the answer to a binding, given the results of find.
func (s *Server) originOfMachine(name string, machine core.MachineService, err error) wire.Origin {
	origin := s.origin()
	origin.Machine, origin.Host, origin.History = name, origin.History, core.History{}
	if err == nil {
		origin.History = machine.History()
		return origin
	}
	origin.Refusal, origin.Message = wire.Unsure, err.Error()
	if errors.Is(err, core.ErrNoMachine) {
		origin.Refusal = wire.NoMachine
	} else if errors.Is(err, errChannels) {
		origin.Refusal = wire.NoChannel
	}
	origin.Message = origin.Message[:min(len(origin.Message), maxRefusalBytes)]
	return origin
}

// find returns the machine of a binding. Errors: those of core.Host.OnMachine.
func (s *Server) find(b wire.Binding) (core.MachineService, error) {
	if err := directory.CheckName(b.Machine); err != nil {
		return nil, fmt.Errorf("%w: %w", core.ErrNoMachine, err)
	}
	host, ok := s.service.(core.Host)
	if !ok {
		return nil, fmt.Errorf("%w: this server has only the machine %s", core.ErrNoMachine,
			core.DefaultMachine)
	}
	ctx, cancel := context.WithTimeout(s.life, min(b.Wait, s.config.HandshakeTimeout))
	defer cancel()
	return host.OnMachine(ctx, b.Machine)
}

// endWithMachine closes the connection when its machine is dropped, so that the client connects
// again and learns what has become of the name. It returns when ended is closed.
func (c *conn) endWithMachine(ended <-chan struct{}) {
	select {
	case <-ended:
		return
	case <-c.machine.Dropped():
		c.drain()
	}
	grace := time.NewTimer(c.server.config.Grace)
	defer grace.Stop()
	select {
	case <-ended:
	case <-grace.C:
		c.close(errDropped)
	}
}

// withoutNoMachine replaces core.ErrNoMachine in a reply, and then drains the connection. Only a
// handshake shows whether the name still exists: after a recovery it belongs to another group.
func (c *conn) withoutNoMachine(err error) error {
	if !errors.Is(err, core.ErrNoMachine) || errors.Is(err, core.ErrUnknownOutcome) {
		return err
	}
	c.drain()
	return fmt.Errorf("%w: %w", core.ErrClosed, errDropped)
}
