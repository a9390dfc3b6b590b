package transporttest

import (
	"net"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
)

// datagramRelay forwards datagrams between an address and the last other one that has sent any.
// Once it is frozen, it drops them.
type datagramRelay struct {
	socket  net.PacketConn
	frozen  atomic.Bool
	running sync.WaitGroup
}

func newDatagramRelay(to core.Addr) (*datagramRelay, error) {
	server, err := net.ResolveUDPAddr("udp", string(to))
	if err != nil {
		return nil, err
	}
	r := new(datagramRelay)
	if r.socket, err = net.ListenPacket("udp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	r.running.Go(func() { r.forward(server) }) // ended by Close
	return r, nil
}

func (r *datagramRelay) forward(server net.Addr) {
	var client net.Addr
	for buf := make([]byte, 64<<10); ; {
		n, from, err := r.socket.ReadFrom(buf)
		if err != nil {
			return
		}
		to := client
		if from.String() != server.String() {
			client, to = from, server
		}
		if to != nil && !r.frozen.Load() {
			_, _ = r.socket.WriteTo(buf[:n], to) // datagrams may be lost
		}
	}
}

// Addr is like Relay.Addr.
func (r *datagramRelay) Addr() core.Addr { return core.Addr(r.socket.LocalAddr().String()) }

// Freeze stops forwarding.
func (r *datagramRelay) Freeze() { r.frozen.Store(true) }

// Close stops the relay.
func (r *datagramRelay) Close() error {
	defer r.running.Wait()
	return r.socket.Close()
}
