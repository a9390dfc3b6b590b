package discovery

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// contentType is required of a request. No web page can send it without asking first.
	contentType = "application/vnd.tidelock.discovery+json"
	// maxConnections bounds the open connections of the port.
	maxConnections = 1024
	// readTime bounds a handshake, and the reading of a request.
	readTime = 5 * time.Second
	// requestTime bounds join and found.
	requestTime = 15 * time.Second
)

// port serves the requests of discovery.
type port struct {
	server *http.Server
	cancel context.CancelFunc
	done   chan struct{}
	// requests is held for reading by each handler, so that close can wait for them.
	requests sync.RWMutex
	open     atomic.Int64 // connections
}

// openPort serves the requests of an agent until close.
func openPort(a *Agent) (*port, error) {
	listen := a.config.Network.Listen
	if listen == nil {
		listen = net.Listen
	}
	listener, err := listen("tcp", a.config.Listen)
	if err != nil {
		return nil, fmt.Errorf("open the port for discovery: %w", err)
	}
	if shared := a.config.Network.TLS; shared != nil {
		listener = tls.NewListener(listener, shared.Server())
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &port{cancel: cancel, done: make(chan struct{})}
	mux := http.NewServeMux()
	mux.Handle("POST "+pathDescribe, handler(p, a.answerDescribe))
	mux.Handle("POST "+pathJoin, handler(p, a.answerJoin))
	mux.Handle("POST "+pathFound, handler(p, a.answerFound))
	mux.Handle("POST "+pathAdmin, handler(p, a.answerAdmin))
	p.server = &http.Server{
		Handler: mux, ReadHeaderTimeout: readTime, IdleTimeout: idleTime, ConnState: p.count,
		WriteTimeout: readTime + requestTime, MaxHeaderBytes: 8 << 10,
		BaseContext: func(net.Listener) context.Context { return ctx },
		// The other side reports why it was refused.
		ErrorLog: slog.NewLogLogger(a.config.Log.Handler(), slog.LevelDebug),
	}
	go func() { // ended by close
		defer close(p.done)
		if err := p.server.Serve(listener); ctx.Err() == nil {
			a.config.Log.Error("the port for discovery has closed; restart the node to open it again",
				"err", err)
		}
	}()
	return p, nil
}

// count closes the connections beyond maxConnections.
func (p *port) count(c net.Conn, state http.ConnState) {
	switch {
	case state == http.StateClosed:
		p.open.Add(-1)
	case state == http.StateNew && p.open.Add(1) > maxConnections:
		_ = c.Close() // the server then reports it as closed
	}
}

// close closes the port, and waits for the requests that are being answered.
func (p *port) close() error {
	p.cancel()
	err := p.server.Close()
	<-p.done
	p.requests.Lock()
	defer p.requests.Unlock()
	return err
}

// handler returns the handler for one kind of request. from is the address of the other side.
func handler[Q, A any](
	p *port, answer func(ctx context.Context, from string, q Q) (A, error),
) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q Q
		if r.Header.Get("Content-Type") != contentType || r.Header.Get("Origin") != "" {
			http.Error(w, "this port is for the discovery of nodes", http.StatusBadRequest)
			return
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(readTime + requestTime))
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBodyBytes)).Decode(&q); err != nil {
			http.Error(w, fmt.Sprintf("want JSON of at most %d bytes: %v", maxBodyBytes, err),
				http.StatusBadRequest)
			return
		}
		p.requests.RLock()
		defer p.requests.RUnlock()
		ctx, cancel := context.WithTimeout(r.Context(), requestTime)
		defer cancel()
		var a A
		err := ctx.Err()
		if err == nil {
			a, err = answer(ctx, r.RemoteAddr, q)
		}
		if err != nil {
			for code, cause := range refusalCodes {
				if errors.Is(err, cause) {
					w.Header().Set(headerRefusal, code)
				}
			}
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		w.Header().Set("Content-Type", contentType)
		_ = json.NewEncoder(w).Encode(a) // the other side reports a lost answer
	}
}
