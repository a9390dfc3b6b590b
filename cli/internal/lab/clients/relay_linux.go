package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	maxPieceBytes = 64 << 10
	maxPieces     = 1 << 14 // that the relay holds
	maxEvents     = 64      // of one wait

	shortestSlice = 100 * time.Microsecond // of the scheduler; such a thread preempts others
)

// relay passes TCP connections on, and holds each piece of data for a delay. One loop serves all
// connections with a timer of the kernel, because Go's timers may be a millisecond late, and
// the relay shares the processors with what is measured. Its writes block, so receivers must read.
type relay struct {
	poll, timer int // descriptors
	listeners   []net.Listener
	accepting   sync.WaitGroup
	ended       chan error // gets the result of run

	mu       sync.Mutex
	delay    time.Duration
	sockets  map[int]*socket // by descriptor
	queue    []piece         // in the order of arrival
	held     holding
	isClosed bool
}

// socket is one of the two connections that the relay joins.
type socket struct {
	fd     int
	peer   *socket
	isShut bool // for writing
}

// piece is what one read has returned. An empty piece is the end of the stream.
type piece struct {
	to      *socket
	data    []byte
	arrived time.Time
}

func startRelay(delay time.Duration) (_ *relay, err error) {
	r := &relay{delay: delay, sockets: map[int]*socket{}, ended: make(chan error, 1)}
	if r.poll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, err
	}
	if r.timer, err = unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC); err == nil {
		err = r.watch(r.timer)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(r.poll), unix.Close(r.timer))
	}
	go func() { r.ended <- r.run() }() // close ends it
	return r, nil
}

// raisePriority lets the threads of this process, but not its children, run before other work. A
// relay is otherwise late while the processors are busy.
func raisePriority() error {
	threads, err := os.ReadDir("/proc/self/task")
	for i := 0; i < len(threads) && err == nil; i++ {
		id, _ := strconv.Atoi(threads[i].Name()) // all names are numbers
		err = unix.SchedSetAttr(id, &unix.SchedAttr{
			Flags: unix.SCHED_FLAG_RESET_ON_FORK, Nice: -20, Runtime: uint64(shortestSlice),
		}, 0)
	}
	return err
}

// frontAt listens on an address for connections that lead to target, and returns that address.
func (r *relay) frontAt(address, target string) (string, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return "", err
	}
	r.listeners = append(r.listeners, listener)
	r.accepting.Go(func() { // close ends it
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			_ = r.join(near, target) // the client sees a closed connection, as while a server starts
		}
	})
	return listener.Addr().String(), nil
}

func (r *relay) setDelay(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay = d
}

// takeHeld returns for how long pieces were held since the last call.
func (r *relay) takeHeld() (held holding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	held, r.held = r.held, holding{}
	return held
}

// close ends all connections, and returns the error that has stopped the relay early, if any.
func (r *relay) close() (err error) {
	for _, listener := range r.listeners {
		err = errors.Join(err, listener.Close())
	}
	r.accepting.Wait()
	r.mu.Lock()
	r.isClosed = true
	err = errors.Join(err, r.setTimer(time.Nanosecond))
	r.mu.Unlock()
	err = errors.Join(err, <-r.ended, unix.Close(r.poll), unix.Close(r.timer))
	for fd := range r.sockets {
		err = errors.Join(err, unix.Close(fd))
	}
	return err
}

// join connects to target, and hands both connections to the loop.
func (r *relay) join(near net.Conn, target string) error {
	defer near.Close()
	far, err := net.Dial("tcp", target)
	if err != nil {
		return err
	}
	defer far.Close()
	a, err := newSocket(near)
	if err != nil {
		return err
	}
	b, err := newSocket(far)
	if err != nil {
		return errors.Join(err, unix.Close(a.fd))
	}
	a.peer, b.peer = b, a
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sockets[a.fd], r.sockets[b.fd] = a, b
	return errors.Join(r.watch(a.fd), r.watch(b.fd))
}

// newSocket returns a blocking copy of a connection, which Go's poller does not watch.
func newSocket(c net.Conn) (*socket, error) {
	file, err := c.(*net.TCPConn).File()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if err := unix.SetNonblock(int(file.Fd()), false); err != nil {
		return nil, err
	}
	fd, err := unix.FcntlInt(file.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	return &socket{fd: fd}, err
}

func (r *relay) watch(fd int) error {
	event := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)}
	return unix.EpollCtl(r.poll, unix.EPOLL_CTL_ADD, fd, &event)
}

// setTimer makes the timer ready after d, or never if d is zero.
func (r *relay) setTimer(d time.Duration) error {
	return unix.TimerfdSettime(r.timer, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
}

func (r *relay) run() (err error) {
	events, buf := make([]unix.EpollEvent, maxEvents), make([]byte, maxPieceBytes)
	for isClosed := false; !isClosed && err == nil; {
		// A raw call wakes no other thread of the runtime, which preempts the call with a signal.
		const forever = ^uintptr(0)
		n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(r.poll),
			uintptr(unsafe.Pointer(&events[0])), maxEvents, forever, 0, 0)
		if errno == unix.EINTR {
			n = 0
		} else if errno != 0 {
			return fmt.Errorf("relay: wait: %w", errno)
		}
		r.mu.Lock()
		err, isClosed = r.serve(events[:n], buf), r.isClosed
		r.mu.Unlock()
	}
	return err
}

// serve reads from the sockets that are ready, and delivers the pieces that are due.
func (r *relay) serve(events []unix.EpollEvent, buf []byte) (err error) {
	needsTimer := len(r.queue) == 0 // otherwise the timer is set for the first piece
	for _, event := range events {
		if int(event.Fd) == r.timer {
			needsTimer = true
		} else {
			err = errors.Join(err, r.receive(r.sockets[int(event.Fd)], buf))
		}
	}
	if err != nil || !needsTimer {
		return err
	}
	for ; len(r.queue) > 0; r.queue = r.queue[1:] {
		held := time.Since(r.queue[0].arrived)
		if held < r.delay {
			return r.setTimer(r.delay - held)
		}
		r.held.add(holding{held, 1})
		r.deliver(r.queue[0])
	}
	return r.setTimer(0)
}

func (r *relay) receive(s *socket, buf []byte) error {
	if len(r.queue) == maxPieces {
		return fmt.Errorf("relay: more than %d pieces are under way", maxPieces)
	}
	n, _ := unix.Read(s.fd, buf) // an error ends the stream
	r.queue = append(r.queue, piece{s.peer, bytes.Clone(buf[:max(n, 0)]), time.Now()})
	if n <= 0 {
		return unix.EpollCtl(r.poll, unix.EPOLL_CTL_DEL, s.fd, nil)
	}
	return nil
}

// deliver ignores the errors of a broken connection, which receive notices too.
func (r *relay) deliver(p piece) {
	switch {
	case len(p.data) > 0:
		for err := error(nil); len(p.data) > 0 && err == nil; {
			var n int
			n, err = unix.Write(p.to.fd, p.data)
			p.data = p.data[max(n, 0):]
		}
	case p.to.peer.isShut:
		for _, fd := range []int{p.to.fd, p.to.peer.fd} {
			_ = unix.Close(fd)
			delete(r.sockets, fd)
		}
	default:
		_ = unix.Shutdown(p.to.fd, unix.SHUT_WR)
		p.to.isShut = true
	}
}
