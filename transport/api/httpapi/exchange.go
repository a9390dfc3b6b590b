package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// partBytes is written within api.StallTime.
	partBytes = 64 << 10
	// maxIDBytes bounds the id of a request.
	maxIDBytes = 255
)

// exchange is a request and its answer.
type exchange struct {
	server  *Server
	w       http.ResponseWriter
	control *http.ResponseController
	request *http.Request
	params  url.Values // of the URL
	options api.Options
	held    int // bytes counted in Node.Budget
}

// serve runs handle and writes its error, if any.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, handle func(*exchange) error) {
	x := &exchange{server: s, w: w, control: http.NewResponseController(w), request: r}
	if r.ContentLength != 0 { // the handler may not read the body
		_ = x.control.SetReadDeadline(time.Now().Add(api.StallTime))
	}
	defer func() { x.hold(-x.held) }()
	err := x.readHeaders()
	if err == nil {
		err = handle(x)
	}
	if err != nil {
		x.fail(err)
	}
}

// hold counts memory that the request needs until it ends.
func (x *exchange) hold(bytes int) {
	x.held += bytes
	x.server.node.Budget.Add(bytes)
}

// readHeaders reads what the client says beside its arguments: headers, and parameters of the URL
// that begin with @.
func (x *exchange) readHeaders() error {
	header := x.request.Header
	if id := header.Get("X-Request-Id"); id != "" && len(id) <= maxIDBytes {
		x.w.Header().Set("X-Request-Id", id)
	}
	if err := x.options.SetKey(header.Values(api.KeyName)); err != nil {
		return err
	}
	x.options.SetTrace(header[api.TraceName])
	if err := x.readURL(); err != nil {
		return err
	}
	for _, name := range api.OptionNames {
		given := x.params["@"+name]
		if len(given) == 0 || given[0] == "" {
			given = header.Values("Raft-" + name)
		}
		if len(given) == 1 && given[0] == "" {
			continue
		}
		if err := x.options.SetOnce(name, given); err != nil {
			return err
		}
	}
	return x.options.CheckTarget(x.server.id)
}

// do carries a request out within the client's time.
func (x *exchange) do(kind core.RequestKind, data []byte) (core.Reply, error) {
	ctx, cancel := x.options.Context(x.request.Context())
	defer cancel()
	if most := x.server.node.MaxRequestBytes; most > 0 && len(data) > most {
		return core.Reply{}, fmt.Errorf("%w: the call has %d bytes, at most %d", core.ErrTooLarge,
			len(data), most)
	}
	reply, err := x.options.Do(ctx, x.server.service, kind, data)
	return reply, cmp.Or(err, api.CheckReply(x.server.node.Budget, kind, reply))
}

// body reads the whole body. Each read may take api.StallTime.
func (x *exchange) body() ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(bodyReader{x}, api.MaxBodyBytes+1))
	var late net.Error
	switch {
	case errors.As(err, &late) && late.Timeout():
		x.w.Header().Set("Connection", "close")
		return nil, problem(http.StatusRequestTimeout, "stalled", "no byte of the body came for %v",
			api.StallTime)
	case errors.Is(err, core.ErrBusy):
		return nil, err
	case err != nil:
		return nil, api.Malformed("read body: %v", err)
	case len(data) > api.MaxBodyBytes:
		return nil, fmt.Errorf("%w: a body has at most %d bytes", core.ErrTooLarge, api.MaxBodyBytes)
	}
	return data, x.control.SetReadDeadline(time.Time{}) // or the context would end by it
}

// bodyReader reads the body with a deadline for each read.
type bodyReader struct{ x *exchange }

// Read implements io.Reader.
func (r bodyReader) Read(p []byte) (int, error) {
	if r.x.request.ContentLength != 0 {
		if err := r.x.control.SetReadDeadline(time.Now().Add(api.StallTime)); err != nil {
			return 0, err
		}
	}
	n, err := r.x.request.Body.Read(p)
	r.x.hold(n)
	return n, cmp.Or(api.CheckBudget(r.x.server.node.Budget, r.x.held), err)
}

// send writes a whole answer in JSON.
func (x *exchange) send(status int, body []byte) { x.sendAs(status, jsonType, body) }

// sendAs writes a whole answer. An error of writing ends the connection by itself.
func (x *exchange) sendAs(status int, contentType string, body []byte) {
	x.hold(cap(body))
	header := x.w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Content-Length", strconv.Itoa(len(body)))
	x.w.WriteHeader(status)
	for part := range slices.Chunk(body, partBytes) {
		// If the handler has not read the body, net/http does before it writes: another StallTime.
		_ = x.control.SetWriteDeadline(time.Now().Add(2 * api.StallTime))
		if _, err := x.w.Write(part); err != nil {
			return
		}
	}
}
