package grpcapi

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"

	"github.com/tidelock-raft/tidelock/core"
)

// portCredentials give each connection an account, and report the TLS handshake that the port has
// finished, if any. Both are in the AuthInfo of the peer.
type portCredentials struct {
	credentials.TransportCredentials
	budget *core.Budget
}

// connInfo is the AuthInfo of a connection.
type connInfo struct {
	credentials.AuthInfo
	account *account
}

// ServerHandshake implements credentials.TransportCredentials.
func (p portCredentials) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	link, info, err := p.handshake(c)
	if err != nil {
		return nil, nil, err
	}
	a := &account{link: c, closed: make(chan struct{}), unsent: core.Hold{Budget: p.budget}}
	accounted := accountedConn{link, a}
	a.drop = func() { _ = accounted.Close() }
	return accounted, connInfo{info, a}, nil
}

func (p portCredentials) handshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	encrypted, ok := c.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return p.TransportCredentials.ServerHandshake(c)
	}
	info := credentials.TLSInfo{State: encrypted.ConnectionState()}
	info.SecurityLevel = credentials.PrivacyAndIntegrity
	return c, info, nil
}

// GRPCHandler returns a handler for calls that arrive at an HTTP server: a proxy may send
// gRPC and HTTP on one connection. That server drains them; grpc.Server.GracefulStop cannot.
func (s *Server) GRPCHandler() http.Handler {
	// No workers: the HTTP server has the goroutines. No tap: serveHTTP admits each call.
	calls := s.newGRPC()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-s.serving:
			s.serveHTTP(calls, w, r)
		case <-r.Context().Done():
		}
	})
}

// serveHTTP passes a call to gRPC, with an account of its own.
func (s *Server) serveHTTP(calls http.Handler, w http.ResponseWriter, r *http.Request) {
	out := &countedWriter{ResponseWriter: w, control: http.NewResponseController(w)}
	out.account = &account{unsent: core.Hold{Budget: s.node.Budget}, drop: out.interrupt}
	defer out.close()
	ctx, err := s.admit(r.Context(), out.account, r.Header, false)
	if err != nil {
		for name, text := range map[string]string{
			"Content-Type": "application/grpc", "Raft-Error": "busy",
			"Grpc-Status":  strconv.Itoa(int(codes.Unavailable)),
			"Grpc-Message": url.PathEscape(err.Error()),
		} {
			w.Header().Set(name, text)
		}
		return
	}
	body := &countedBody{ReadCloser: r.Body, hold: core.Hold{Budget: s.node.Budget}}
	defer body.hold.Release()
	r = r.WithContext(context.WithValue(ctx, bodyKey{}, body))
	r.Body = body
	calls.ServeHTTP(out, r)
}

// countedWriter records the progress of an answer in its account.
type countedWriter struct {
	http.ResponseWriter
	control *http.ResponseController
	account *account

	mu       sync.Mutex
	isClosed bool // the handler has returned, so control must not be used
}

// Write implements http.ResponseWriter.
func (w *countedWriter) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var part int
		part, err = w.ResponseWriter.Write(b[n:min(len(b), n+partBytes)])
		w.account.written.Add(int64(part))
		n += part
	}
	return n, err
}

// Flush implements http.Flusher.
func (w *countedWriter) Flush() { _ = w.control.Flush() } // an error ends the call by itself

// interrupt makes writes fail.
func (w *countedWriter) interrupt() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isClosed {
		_ = w.control.SetWriteDeadline(time.Unix(1, 0))
	}
}

func (w *countedWriter) close() {
	w.account.close()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isClosed = true
}

// countedBody counts what gRPC reads of a request over net/http, which may be more than the handler
// has asked for.
type countedBody struct {
	io.ReadCloser
	hold      core.Hold
	isRefused atomic.Bool
}

type bodyKey struct{}

// Read implements io.Reader.
func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n == 0 {
		return 0, err
	}
	if err := b.hold.Take(cap(p), b.hold.Bytes()); err != nil { // gRPC keeps the whole buffer
		b.isRefused.Store(true)
		return 0, err
	}
	return n, err
}
