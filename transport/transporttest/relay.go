package transporttest

import (
	"errors"
	"io"
	"net"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
)

// Relay forwards TCP connections to an address. While it is frozen, it keeps them open and forwards
// no data, like a network that has lost a host.
type Relay struct {
	listener net.Listener
	to       core.Addr
	running  sync.WaitGroup

	mu     sync.Mutex
	thawed chan struct{} // closed unless frozen
	conns  []net.Conn
	closed bool
}

// NewRelay starts a relay to an address.
func NewRelay(to core.Addr) (*Relay, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	r := &Relay{listener: listener, to: to, thawed: make(chan struct{})}
	close(r.thawed)
	r.running.Go(r.accept) // ended by Close, as are the goroutines that it starts
	return r, nil
}

// Addr returns the relay's listening address.
func (r *Relay) Addr() core.Addr { return core.Addr(r.listener.Addr().String()) }

// Freeze stops forwarding until Thaw.
func (r *Relay) Freeze() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.thawed = make(chan struct{})
}

// Thaw resumes forwarding, including the data held back.
func (r *Relay) Thaw() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.thaw()
}

// isUsed reports whether the relay has forwarded a connection.
func (r *Relay) isUsed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.conns) > 0
}

// cut ends the connections that exist, as a restart of the destination would.
func (r *Relay) cut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		_ = conn.Close() // it may have ended already
	}
}

func (r *Relay) thaw() {
	select {
	case <-r.thawed:
	default:
		close(r.thawed)
	}
}

// Close ends all connections.
func (r *Relay) Close() error {
	r.mu.Lock()
	r.closed = true
	r.thaw()
	err := r.listener.Close()
	for _, conn := range r.conns {
		err = errors.Join(err, ignoreClosed(conn.Close()))
	}
	r.mu.Unlock()
	r.running.Wait()
	return err
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (r *Relay) accept() {
	for {
		from, err := r.listener.Accept()
		if err != nil {
			return
		}
		to, err := net.Dial("tcp", string(r.to))
		if err != nil {
			_ = from.Close() // as the destination would
			continue
		}
		r.mu.Lock()
		r.conns = append(r.conns, from, to)
		if r.closed {
			_, _ = from.Close(), to.Close()
		}
		r.running.Go(func() { r.forward(to, from) })
		r.running.Go(func() { r.forward(from, to) })
		r.mu.Unlock()
	}
}

// forward forwards data and the end of the stream.
func (r *Relay) forward(to, from net.Conn) {
	defer to.Close()
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		r.mu.Lock()
		thawed := r.thawed
		r.mu.Unlock()
		<-thawed
		if _, failed := to.Write(buf[:n]); failed != nil || err != nil {
			_, _ = io.Copy(io.Discard, from) // until from is closed, too
			return
		}
	}
}
