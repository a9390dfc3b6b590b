// Package container lets the health check of the image ask the server of its own container where
// that listens. The check is another process, and does not have the server's command line.
//
// The server answers on an abstract Unix socket. That needs no writable directory, and ends with
// the process, so no answer is ever stale. Containers on the network of the host share the names of
// such sockets, so the name contains the mount namespace, which each container has for itself.
//
// Read next: cli/internal/cmd/repair/ready.go.
package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Variable is set by the image. Without it, a server opens no socket.
const Variable = "TIDELOCK_CONTAINER"

const (
	maxAnswerBytes = 64 << 10
	acceptPause    = 100 * time.Millisecond // after an error, such as a lack of file descriptors
)

// Server says how to reach the HTTP API of a node or gateway.
type Server struct {
	Address string       // empty until the server holds the port: another process may have it
	TLS     secure.Files // of the port; empty: no TLS
	Client  secure.Files // the certificate that the server itself presents as a client, if any
}

// Announcement answers Ask. Its methods may be called from several goroutines.
type Announcement struct {
	listener net.Listener // nil outside the image
	server   atomic.Pointer[Server]
}

// Announce begins to answer Ask, with a server that has no address yet. Of several servers in one
// container, the first answers.
func Announce(log *slog.Logger) *Announcement {
	a := new(Announcement)
	a.server.Store(new(Server))
	if os.Getenv(Variable) == "" {
		return a
	}
	name, err := socketName()
	if err == nil {
		a.listener, err = net.Listen("unix", name)
	}
	if err == nil {
		go a.answer() // ends with Close
	} else if !errors.Is(err, syscall.EADDRINUSE) {
		log.Warn("the health check of the container will fail", "err", err)
	}
	return a
}

// Serving records that the ports of a server are open. If HTTP is among apis with an address of its
// own, that replaces s.Address.
func (a *Announcement) Serving(s Server, apis []clients.API) {
	for _, api := range apis {
		if own := api.Options["listen"]; api.Name == "http" && own != "" {
			s.Address = own
		}
	}
	for _, path := range []*string{&s.TLS.Cert, &s.TLS.Key, &s.Client.Cert, &s.Client.Key} {
		if absolute, err := filepath.Abs(*path); err == nil && *path != "" {
			*path = absolute
		}
	}
	a.server.Store(&s)
}

// Close ends the answers.
func (a *Announcement) Close() {
	if a.listener != nil {
		_ = a.listener.Close() // fails only if it is closed
	}
}

// Ask returns the server that runs in the container of the caller.
func Ask(ctx context.Context) (s Server, err error) {
	name, err := socketName()
	if err != nil {
		return s, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", name)
	if err != nil {
		return s, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	err = json.NewDecoder(io.LimitReader(conn, maxAnswerBytes)).Decode(&s)
	return s, err
}

// answer writes the server to each connection. That fits the socket's buffer, so it never blocks.
func (a *Announcement) answer() {
	for {
		conn, err := a.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		default:
			_ = json.NewEncoder(conn).Encode(a.server.Load()) // Ask reports the error
			_ = conn.Close()
		}
	}
}

func socketName() (string, error) {
	namespace, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		return "", fmt.Errorf("identify the container: %w", err)
	}
	return "@tidelock/" + namespace, nil
}
