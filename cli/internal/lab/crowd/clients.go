package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// call is a call of the machine. Its arguments are strings, numbers, booleans, []any and
// map[string]any. Nothing checks their limits.
type call struct {
	kind core.RequestKind
	name string
	args []any
}

func command(name string, args ...any) call { return call{core.RequestCommand, name, args} }
func query(name string, args ...any) call   { return call{core.RequestQuery, name, args} }

// protocol is the client's side of an API. Libraries would read all replies, repeat requests, and
// keep copies of both. Here a request is encoded once for all clients, and values are discarded.
type protocol struct {
	name    string
	encode  func(call) []byte
	connect func(net.Conn) client
}

var protocols = []protocol{
	{"native", encodeNative, func(c net.Conn) client { return &nativeClient{stream: newStream(c)} }},
	{"http", encodeHTTP, func(c net.Conn) client { return httpClient{newStream(c)} }},
	{"grpc", encodeGRPC, newGRPCClient},
	{"redis", encodeRedis, func(c net.Conn) client { return redisClient{newStream(c)} }},
}

// client is one connection. receive may be called while send runs.
type client interface {
	send(request []byte) error
	// receive reads a reply. The Error of the body is empty for a value.
	receive() (api.Body, error)
}

// stream is a connection with a small buffer.
type stream struct {
	link net.Conn
	in   *bufio.Reader
}

func newStream(c net.Conn) stream { return stream{c, bufio.NewReaderSize(c, 4<<10)} }

func (s stream) send(request []byte) error {
	_, err := s.link.Write(request)
	return err
}

func (s stream) discard(n int) error {
	_, err := io.CopyN(io.Discard, s.in, int64(n))
	return err
}

func encodeNative(c call) []byte {
	r := wire.Request{
		ID: 1, Op: wire.OpOf(c.kind), Group: core.DefaultGroup,
		Data: appendAny(nil, append([]any{c.name}, c.args...)),
	}
	if c.kind == core.RequestQuery {
		r.Level = core.Linearizable
	}
	return r.AppendFrame(nil)
}

// appendAny is value.FromAny without a limit of depth for lists.
func appendAny(dst []byte, v any) []byte {
	list, ok := v.([]any)
	if !ok {
		dst, _ = value.FromAny(dst, v) // see call for the types
		return dst
	}
	dst = value.AppendArray(dst, len(list))
	for _, element := range list {
		dst = appendAny(dst, element)
	}
	return dst
}

type nativeClient struct {
	stream
	greeting sync.Once
	failure  error // the handshake error
}

func (c *nativeClient) greet() error {
	c.greeting.Do(func() { c.failure = c.handshake() })
	return c.failure
}

func (c *nativeClient) handshake() error {
	if err := c.stream.send(wire.Hello{Version: wire.VersionOrigin}.Append(nil)); err != nil {
		return err
	}
	var answer [wire.WelcomeBytes]byte
	if _, err := io.ReadFull(c.in, answer[:]); err != nil {
		return err
	}
	if welcome, err := wire.DecodeWelcome(answer[:]); err == nil && welcome.Refusal != 0 {
		return fmt.Errorf("refused: %v", welcome.Refusal)
	}
	_, err := wire.ReadOrigin(c.in)
	return err
}

func (c *nativeClient) send(request []byte) error {
	if err := c.greet(); err != nil {
		return err
	}
	return c.stream.send(request)
}

func (c *nativeClient) receive() (api.Body, error) {
	var size uint32
	if err := c.greet(); err != nil {
		return api.Body{}, err
	}
	if err := binary.Read(c.in, binary.BigEndian, &size); err != nil {
		return api.Body{}, err
	}
	head, err := c.in.Peek(min(int(size), c.in.Size()))
	d := msgpack.NewReader(head)
	d.Array(8)
	_, outcome, _, _, _ := d.Uint64(), wire.Outcome(d.Uint64()), d.Uint64(), d.String(256), d.Uint64()
	body := api.Body{Error: string(d.String(256)), Message: string(d.String(wire.MaxTextBytes))}
	if outcome > wire.OutcomeFailure {
		body.Error = strings.ReplaceAll(outcome.String(), " ", "_")
	}
	return body, cmp.Or(err, d.Err(), c.discard(int(size)))
}

func encodeHTTP(c call) []byte {
	body, _ := json.Marshal(append([]any{}, c.args...)) // see call for the types
	route := "/v1/commands/"
	if c.kind == core.RequestQuery {
		route = "/v1/queries/"
	}
	return httpRequest(route+c.name, body)
}

func httpRequest(path string, body []byte) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s",
		path, len(body), body)
}

type httpClient struct{ stream }

func (c httpClient) receive() (body api.Body, err error) {
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return body, err
	}
	if response.StatusCode != http.StatusOK {
		if json.NewDecoder(response.Body).Decode(&body) != nil {
			body.Error = strconv.Itoa(response.StatusCode)
		}
	}
	if response.ContentLength >= 0 {
		_, err = io.Copy(io.Discard, response.Body)
	}
	return body, err
}

func encodeRedis(c call) []byte {
	dst := fmt.Appendf(nil, "*%d\r\n", 1+len(c.args))
	for _, arg := range append([]any{c.name}, c.args...) {
		text, ok := arg.(string)
		if !ok {
			encoded, _ := json.Marshal(arg) // see call for the types
			text = string(encoded)
		}
		dst = fmt.Appendf(dst, "$%d\r\n%s\r\n", len(text), text)
	}
	return dst
}

type redisClient struct{ stream }

// redisErrors are the names of outcomes by the beginning of their text.
var redisErrors = [][2]string{
	{"TRYAGAIN", "busy"}, {"UNKNOWN", "unknown"},
	{"ERR the command was carried out", "reply_too_large"}, {"", "error"},
}

func (c redisClient) receive() (body api.Body, err error) {
	for left := 1; left > 0 && err == nil; left-- {
		var line []byte
		if line, err = c.in.ReadSlice('\n'); err != nil {
			break
		}
		text := string(bytes.TrimSpace(line[1:]))
		switch n, _ := strconv.Atoi(text); {
		case line[0] == '*':
			left += max(n, 0)
		case line[0] == '$' && n >= 0:
			err = c.discard(n + len("\r\n"))
		case line[0] == '-':
			for _, e := range redisErrors {
				if body.Error == "" && strings.HasPrefix(text, e[0]) {
					body = api.Body{Error: e[1], Message: text}
				}
			}
		}
	}
	return body, err
}
