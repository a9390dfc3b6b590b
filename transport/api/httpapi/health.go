package httpapi

import (
	"context"
	"net"
	"net/http"

	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

// The paths of probes. They answer every method, because load balancers differ in theirs.
const (
	livePath  = "/livez"
	readyPath = "/readyz"
	safePath  = "/safez"
)

func isProbe(path string) bool { return path == livePath || path == readyPath || path == safePath }

// live reports whether the event loop of the node answers.
func (x *exchange) live() error {
	if _, err := x.server.pulse.Status(x.server.service); err != nil {
		return x.sendJSON(http.StatusServiceUnavailable,
			map[string]any{"live": false, "message": err.Error()})
	}
	return x.sendJSON(http.StatusOK, map[string]bool{"live": true})
}

// ready reports whether the node should get requests.
func (x *exchange) ready() error {
	checks, isReady := x.server.readiness()
	return x.sendProbe(isReady, struct {
		Ready  bool        `json:"ready"`
		Checks []api.Check `json:"checks"`
	}{isReady, checks})
}

// readiness returns the conditions of a node that should get requests, and whether all hold.
func (s *Server) readiness() (checks []api.Check, isReady bool) {
	status, err := s.pulse.Status(s.service)
	if err != nil {
		return []api.Check{{Name: "running", Message: err.Error()}}, false
	}
	return api.Checks(status, s.isDraining.Load())
}

// sendProbe answers a probe.
func (x *exchange) sendProbe(passes bool, document any) error {
	if passes {
		return x.sendJSON(http.StatusOK, document)
	}
	x.w.Header().Set("Retry-After", "1")
	return x.sendJSON(http.StatusServiceUnavailable, document)
}

// excessKey is a key in the context of a connection beyond the limit.
type excessKey struct{}

// withConn is http.Server.ConnContext. For excess connections, see core.Protocol.Probes.
func withConn(ctx context.Context, c net.Conn) context.Context {
	ctx = context.WithValue(context.WithValue(ctx, connKey{}, c), tlsKey{}, port.TLSOf(c))
	if encrypted, ok := c.(interface{ NetConn() net.Conn }); ok {
		c = encrypted.NetConn()
	}
	if plain, ok := c.(interface{ IsExcess() bool }); ok && plain.IsExcess() {
		return context.WithValue(ctx, excessKey{}, true)
	}
	return ctx
}

func isExcess(r *http.Request) bool { return r.Context().Value(excessKey{}) != nil }

// limit returns a handler that ends a connection beyond the limit with its first request, and
// refuses that unless it is for livePath: a node that is full must not be restarted for it.
func (s *Server) limit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isExcess(r) {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close")
		if isShared := s.guard.share(w, r); r.URL.Path == livePath ||
			isShared && r.Method == http.MethodOptions { // or the page could not read the refusal
			next.ServeHTTP(w, r)
			return
		}
		s.serve(w, r, func(x *exchange) error {
			x.w.Header().Set("Retry-After", "1")
			return problem(http.StatusServiceUnavailable, "busy",
				"too many connections: see --api-connections")
		})
	})
}
