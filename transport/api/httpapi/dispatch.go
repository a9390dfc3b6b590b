package httpapi

import (
	"crypto/tls"
	"net/http"
	"strings"
)

// tlsKey is the key of the connection's *tls.ConnectionState in the context of a request.
type tlsKey struct{}

// HandleGRPC passes the gRPC calls among the requests to a handler. It must be called before the
// first connection arrives.
func (s *Server) HandleGRPC(calls http.Handler) { s.calls = calls }

// dispatch returns the first handler of all requests. It passes on those that are no gRPC calls.
func (s *Server) dispatch(others http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 {
			r.TLS, _ = r.Context().Value(tlsKey{}).(*tls.ConnectionState) // see port.TLSOf
			if s.calls != nil && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") &&
				!isExcess(r) {
				s.calls.ServeHTTP(w, r)
				return
			}
		}
		others.ServeHTTP(w, r)
	})
}
