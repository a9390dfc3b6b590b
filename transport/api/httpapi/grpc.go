package httpapi

import (
	"net/http"
	"strings"
)

// HandleGRPC passes the gRPC calls among the requests to a handler. It must be called before the
// first connection arrives.
func (s *Server) HandleGRPC(calls http.Handler) {
	others := s.http.Handler
	s.http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") &&
			!isExcess(r) {
			calls.ServeHTTP(w, r)
		} else {
			others.ServeHTTP(w, r)
		}
	})
}
