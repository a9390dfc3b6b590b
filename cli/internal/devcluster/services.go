package devcluster

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Responder returns the response of a service to a request; the status zero stands for none.
type Responder func(key, request string) (status int, body []byte)

// services is a server on the loopback interface that stands in for all outside services. A request
// waits until its service has a Responder, so that nodes do not back off meanwhile.
type services struct {
	server  *http.Server
	address string
	serving sync.WaitGroup

	mu         sync.Mutex // also held while a Responder runs
	responders map[string]Responder
	changed    chan struct{} // closed when responders is replaced
}

// The limits of a request.
const (
	maxRequest  = 1 << 20 // bytes; more than a script can send
	requestTime = 24 * time.Hour
)

func startServices() (*services, error) {
	l, err := net.Listen("tcp", net.JoinHostPort(defaults.Bind, "0"))
	if err != nil {
		return nil, fmt.Errorf("listen for calls to services: %w", err)
	}
	s := &services{address: l.Addr().String(), changed: make(chan struct{})}
	s.server = &http.Server{Handler: s, ReadHeaderTimeout: time.Minute}
	s.serving.Go(func() { _ = s.server.Serve(l) }) // ended by close
	return s, nil
}

func (s *services) close() {
	_ = s.server.Close() // the nodes have stopped, so no request matters
	s.serving.Wait()
}

// configure returns the configuration of a node for some services.
func (s *services) configure(names []string) map[string]server.Service {
	all := map[string]server.Service{}
	for _, name := range names {
		all[name] = server.Service{URL: "http://" + s.address + "/" + name, Timeout: requestTime}
	}
	return all
}

func (s *services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	request, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
	for err == nil {
		status, body, changed := s.respond(strings.TrimPrefix(r.URL.Path, "/"),
			r.Header.Get("Idempotency-Key"), string(request))
		if changed == nil && status < http.StatusOK {
			break
		}
		if changed == nil {
			w.WriteHeader(status)
			_, _ = w.Write(body) // otherwise the node sends the request again
			return
		}
		select {
		case <-changed:
		case <-r.Context().Done():
			err = r.Context().Err()
		}
	}
	w.WriteHeader(http.StatusGatewayTimeout)
}

// respond calls the Responder of a service. If there is none, it returns a channel to wait for.
func (s *services) respond(name, key, request string) (int, []byte, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.responders[name] == nil {
		return 0, nil, s.changed
	}
	status, body := s.responders[name](key, request)
	return status, body, nil
}

// Respond replaces the functions that answer for services, by name. Calls of them do not overlap.
// The calls to other services stay pending.
func (c *Cluster) Respond(responders map[string]Responder) {
	s := c.services
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.responders, s.changed = responders, make(chan struct{})
}

// AddServices adds services to the configuration of the nodes. If any is new, it restarts those
// that run, and returns true.
func (c *Cluster) AddServices(names []string) (restarted bool, err error) {
	had := len(c.config.Services)
	for _, name := range names {
		if !slices.Contains(c.config.Services, name) {
			c.config.Services = append(slices.Clip(c.config.Services), name)
		}
	}
	for id := core.NodeID(1); id <= Size && err == nil && len(c.config.Services) > had; id++ {
		if c.members[id].node != nil {
			restarted, err = true, c.Restart(id)
		}
	}
	return restarted, err
}
