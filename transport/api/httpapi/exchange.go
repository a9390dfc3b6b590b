package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// partBytes is written within api.StallTime.
	partBytes = 64 << 10
	// maxIDBytes bounds the id of a request.
	maxIDBytes = 255
	// fieldBytes is the memory for a header or a parameter, beside its text.
	fieldBytes = 64
)

// exchange is a request and its answer.
type exchange struct {
	server  *Server
	w       http.ResponseWriter
	control *http.ResponseController
	request *http.Request
	params  url.Values // the URL's query parameters
	options api.Options
	machine *api.Machine // set for the handler of a route, like path
	path    string       // in the pattern of the route, without the name of a machine
	form    commandForm  // only a call of a batch has one

	lineMachine string // the machine that the line of a stream names; see named

	hold      core.Hold // counted in Node.Budget
	hasUnread bool      // the body was refused before it was fully read
	isShared  bool      // the request has batches of several users, which have their own holds
	isHurried bool      // the body's deadline is api.SlowTime
}

// serve runs handle and writes its error, if any.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, handle func(*exchange) error) {
	x := &exchange{server: s, w: w, control: http.NewResponseController(w), request: r}
	if r.ContentLength != 0 { // the handler may not read the body
		_ = x.control.SetReadDeadline(time.Now().Add(api.StallTime))
	}
	s.stateHistory(w)
	s.stateNode(w)
	x.hold.Budget = s.node.Budget
	defer x.hold.Release()
	err := x.admit()
	if err == nil {
		err = x.readHeaders()
	}
	if err == nil {
		err = handle(x)
	}
	if err == nil {
		return
	}
	if x.hasUnread { // or net/http would not send the answer before the body is discarded
		_ = x.control.EnableFullDuplex()
		if r.ProtoMajor == 1 {
			x.w.Header().Set("Connection", "close")
		}
		x.hold.Release()
	}
	x.fail(err)
	if x.hasUnread {
		x.discardBody()
	}
}

// admit counts what net/http and readHeaders keep of a request. A connection of HTTP/1.1 has one
// request, whose goroutine is part of it.
func (x *exchange) admit() error {
	r := x.request
	size := len(r.Method) + len(r.RequestURI) + len(r.Host) + len("  HTTP/1.1\r\nHost: \r\n\r\n")
	fields := strings.Count(r.URL.RawQuery, "&")
	for name, values := range r.Header {
		for _, v := range values {
			size, fields = size+len(name)+len(v)+len(": \r\n"), fields+1
		}
	}
	if size > api.MaxHeaderBytes { // net/http takes 4 KiB more
		return problem(http.StatusRequestHeaderFieldsTooLarge, "too_large",
			"the headers have %d bytes, at most %d", size, api.MaxHeaderBytes)
	}
	n := size + len(r.RequestURI) + fields*fieldBytes
	if r.ProtoMajor > 1 && r.URL.Path != livePath && r.URL.Path != readyPath {
		n += api.StreamBytes
	}
	return x.hold.Take(n, size)
}

// patience returns the time for the next part of a body or an answer: the usual one, or less for a
// request that holds memory while that is short.
func (x *exchange) patience(usual time.Duration) time.Duration {
	holdsMuch := x.isShared || x.request.ProtoMajor > 1 || x.hold.Bytes() > 2*api.StreamBytes
	if holdsMuch && x.hold.Budget.IsShort() {
		return api.SlowTime
	}
	return usual
}

// readHeaders reads what the client says beside its arguments: headers, and parameters of the URL
// that begin with @.
func (x *exchange) readHeaders() error {
	header := x.request.Header
	if id := header.Get("X-Request-Id"); id != "" && len(id) <= maxIDBytes {
		x.w.Header().Set("X-Request-Id", id)
	}
	if err := x.checkHistory(); err != nil {
		return err
	}
	if err := x.checkMachineHeader(); err != nil {
		return err
	}
	if err := x.readKey(); err != nil {
		return err
	}
	x.options.SetTrace(header[api.TraceName])
	if err := x.readURL(); err != nil {
		return err
	}
	for _, name := range api.OptionNames {
		given := x.params["@"+name]
		if len(given) == 0 || given[0] == "" {
			given = header.Values(optionPrefix + name)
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
	if err := x.checkSize(data); err != nil {
		return core.Reply{}, err
	}
	ctx := x.counted(x.request.Context())
	if x.options.Wait > 0 && kind == core.RequestCommand {
		return x.machine.Streams.Wait(ctx, x.options.Waiting(x.machine.Service, data))
	}
	ctx, cancel := x.options.Context(ctx)
	defer cancel()
	kind, data = x.form.wrap(kind, data)
	return x.options.Do(ctx, x.machine.Service, kind, data)
}

// checkSize refuses an encoded call that is too large.
func (x *exchange) checkSize(data []byte) error {
	if most := x.server.node.MaxRequestBytes; most > 0 && len(data) > most {
		return fmt.Errorf("%w: the call has %d bytes, at most %d", core.ErrTooLarge, len(data), most)
	}
	return nil
}

// branch returns an exchange for one of the many calls of a request, which runs on a goroutine of
// its own and writes nothing. The caller releases its hold.
func (x *exchange) branch(ctx context.Context, options api.Options) *exchange {
	return &exchange{
		server: x.server, request: x.request.WithContext(ctx), options: options, machine: x.machine,
		hold: x.hold.Sibling(),
	}
}

// counted returns a context with which the replies of the service count in the budget.
func (x *exchange) counted(ctx context.Context) context.Context {
	return api.WithHold(ctx, &x.hold)
}

// send writes a whole answer in JSON.
func (x *exchange) send(status int, body []byte) { x.sendAs(status, jsonType, body) }

// sendDocument is sendAs for the answer to a request that has changed nothing, if the budget has
// room for it. Such documents are small, or their size does not depend on the client.
func (x *exchange) sendDocument(contentType string, body []byte) error {
	if err := x.hold.Overdraw(cap(body), len(body)); err != nil { // they matter most under load
		return err
	}
	x.sendAs(http.StatusOK, contentType, body)
	return nil
}

// sendAs writes a whole answer. An error of writing ends the connection by itself.
func (x *exchange) sendAs(status int, contentType string, body []byte) {
	x.hold.Set(min(x.hold.Bytes(), 2*api.StreamBytes) + cap(body)) // arguments and reply are garbage
	x.writeAs(status, contentType, body)
}

// writeAs is sendAs for a body that is counted.
func (x *exchange) writeAs(status int, contentType string, body []byte) {
	header := x.w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Content-Length", strconv.Itoa(len(body)))
	x.w.WriteHeader(status)
	for part := range slices.Chunk(body, partBytes) {
		// If the handler has not read the body, net/http does before it writes: another StallTime.
		_ = x.control.SetWriteDeadline(time.Now().Add(x.patience(2 * api.StallTime)))
		if _, err := x.w.Write(part); err != nil {
			return
		}
	}
	if x.request.ProtoMajor > 1 { // or it would wait for the client when it no longer counts
		_ = x.control.Flush()
	}
}
