package devcluster

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// Responder returns the response of a service to a request; the status zero stands for none.
type Responder func(luatest.Received) luatest.Response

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
		return nil, fmt.Errorf("listen for outgoing requests: %w", err)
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

// configure returns the configuration of a node for some services. It allows every request.
func (s *services) configure(names []string, final map[string][]int) map[string]server.Service {
	all := map[string]server.Service{}
	for _, name := range names {
		all[name] = server.Service{
			URL: "http://" + s.address + "/" + name, Timeout: requestTime,
			Allow: []string{"*"}, Headers: []string{"*"}, Final: final[name],
		}
	}
	return all
}

func (s *services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	request, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
	name, path, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), "/"), "/")
	path = strings.ReplaceAll(path, ":", "%3A") // as the machine has stored it
	call := luatest.Received{
		Key: r.Header.Get("Idempotency-Key"), Body: string(request), Request: partsOf(r, path),
	}
	for err == nil {
		response, changed := s.respond(name, call)
		if changed == nil && response.Status < http.StatusOK {
			break
		}
		if changed == nil {
			w.Header()["Date"], w.Header()["Content-Type"] = nil, nil // the server adds none
			for name, text := range response.Headers.All() {
				w.Header().Set(name, text)
			}
			w.WriteHeader(response.Status)
			_, _ = w.Write(response.Body) // otherwise the node sends the request again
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

// partsOf returns what the script has set in a request. A call of service:call looks like a POST
// of JSON without a path.
func partsOf(r *http.Request, path string) scripting.OutsideRequest {
	headers := map[string]string{}
	for name := range r.Header {
		headers[strings.ToLower(name)] = r.Header.Get(name)
	}
	for own := range strings.FieldsSeq("accept-encoding content-length idempotency-key user-agent " +
		"raft-key-age raft-key-since") {
		delete(headers, own)
	}
	return scripting.OutsideRequest{
		Method: r.Method, Path: path, Query: r.URL.RawQuery, Headers: scripting.JoinHeaders(headers),
	}
}

// respond calls the Responder of a service. If there is none, it returns a channel to wait for.
func (s *services) respond(
	name string, c luatest.Received,
) (luatest.Response, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.responders[name] == nil {
		return luatest.Response{}, s.changed
	}
	return s.responders[name](c), nil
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
	if len(c.config.Services) == had {
		return false, nil
	}
	return c.restartRunning()
}

// UseFinal sets the further statuses that end a call, by service. If they differ from those in use,
// it restarts the nodes that run, and returns true.
func (c *Cluster) UseFinal(final map[string][]int) (restarted bool, err error) {
	if maps.EqualFunc(final, c.final, slices.Equal) {
		return false, nil
	}
	c.final = final
	return c.restartRunning()
}

// restartRunning restarts the nodes that run, and reports whether there are any.
func (c *Cluster) restartRunning() (restarted bool, err error) {
	for id := core.NodeID(1); id <= Size && err == nil; id++ {
		if c.members[id].node != nil {
			restarted, err = true, c.Restart(id)
		}
	}
	return restarted, err
}
