package whole

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The protocols of a route.
const byHTTP, byGRPC, byNative, byRedis = "HTTP", "gRPC", "native", "Redis"

// route says how a user reaches a machine.
type route struct{ protocol, address, machine, token string }

// newRoute returns a route. Redis clients reach only the default machine.
func newRoute(protocol, address, machine, token string) route {
	if protocol == byRedis {
		machine = core.DefaultMachine
	}
	return route{protocol, address, machine, token}
}

func (r route) String() string {
	return fmt.Sprintf("by %s at %s on %s", r.protocol, r.address, r.machine)
}

// invocation is a request to greedy.lua.
type invocation struct {
	function, argument      string // the argument is in JSON; empty: none
	isQuery, follows, waits bool
	topic                   string // to watch, in place of a function
	key                     string
	session, sequence       uint64
	atLeast                 core.Index
	timeout                 time.Duration // default 3 s
}

// within returns the context of a call, which outlasts its timeout at the server.
func (c invocation) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, cmp.Or(c.timeout, 3*time.Second)+time.Second)
}

// options returns the headers of a call, which are its metadata in gRPC.
func (c invocation) options(token string) map[string]string {
	o := map[string]string{"raft-timeout": cmp.Or(c.timeout, 3*time.Second).String()}
	if token != "" {
		o["authorization"] = "Bearer " + token
	}
	if c.key != "" {
		o["idempotency-key"] = c.key
	}
	if c.atLeast != 0 {
		o["raft-at-least"] = fmt.Sprint(c.atLeast)
	}
	if c.waits {
		o["raft-wait"] = c.timeout.String()
	}
	return o
}

// arguments returns the decoded argument, if there is one.
func (c invocation) arguments() (list []any) {
	_ = json.Unmarshal([]byte("["+c.argument+"]"), &list) // the harness has written it
	return list
}

// answer is the result of a call.
type answer struct {
	value      string // or the message of an error
	code       string // of the error; empty: none
	retryAfter time.Duration
}

func (a answer) String() string { return fmt.Sprintf("%.300s", a.code+" "+a.value) }

func broken(err error) answer { return answer{code: "broken", value: err.Error()} }

// link is a client of one protocol, which repeats nothing that a server has refused. Except for
// Redis, calls may overlap.
type link interface {
	do(context.Context, invocation) answer
	close()
}

type dialer = func(context.Context, string) (net.Conn, error)

// open returns a link. Its configuration is constant, so an error is one of the harness.
func (r route) open(dial dialer) (l link) {
	var err error
	switch r.protocol {
	case byHTTP:
		l = &httpLink{r, &http.Transport{DisableCompression: true,
			DialContext: func(ctx context.Context, _, at string) (net.Conn, error) { return dial(ctx, at) },
		}}
	case byGRPC:
		g := &grpcLink{route: r}
		g.conn, err = grpc.NewClient("passthrough:///"+r.address, grpc.WithNoProxy(),
			grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
		l = g
	case byNative:
		n := &nativeLink{route: r}
		n.client, err = client.New(client.Config{
			Endpoints: []string{r.address}, Dial: dial, Machine: r.machine, Timeout: time.Minute,
			Credentials: &core.Credentials{Token: r.token},
		})
		l = n
	default:
		l = &redisLink{route: r, dial: dial}
	}
	if err != nil {
		panic(err)
	}
	return l
}

// encode returns the bytes of a call over a new connection, for HTTP or Redis.
func (r route) encode(c invocation) []byte {
	if r.protocol == byRedis {
		return append(encodeRESP("AUTH", r.token), encodeRESP(c.words()...)...)
	}
	var text strings.Builder
	_ = r.request(context.Background(), c).Write(&text) // a builder takes everything
	return []byte(text.String())
}

func (r route) request(ctx context.Context, c invocation) *http.Request {
	method, path, body := http.MethodPost, "/commands/"+c.function, "["+c.argument+"]"
	switch {
	case c.topic != "":
		method, path, body = http.MethodGet, "/watch/"+c.topic, ""
	case c.follows:
		method, body = http.MethodGet, ""
		parameter := map[string]string{"counted": "name", "large": "size"}[c.function]
		path = "/queries/" + c.function + "?follow&" + parameter + ":=" + url.QueryEscape(c.argument)
	case c.isQuery:
		path = "/queries/" + c.function
	}
	request, _ := http.NewRequestWithContext(ctx, method, // the URL is valid
		"http://"+r.address+"/v1/machines/"+r.machine+path, strings.NewReader(body))
	request.GetBody = nil // or the transport repeats a request with a key
	for name, text := range c.options(r.token) {
		request.Header.Set(name, text)
	}
	return request
}

type httpLink struct {
	route
	transport *http.Transport
}

func (l *httpLink) close() { l.transport.CloseIdleConnections() }

func (l *httpLink) do(ctx context.Context, c invocation) answer {
	ctx, cancel := c.within(ctx)
	defer cancel()
	response, err := l.transport.RoundTrip(l.request(ctx, c))
	if err != nil {
		return broken(err)
	}
	defer response.Body.Close()
	in := bufio.NewReader(response.Body)
	line, err := in.ReadString('\n')
	for c.follows && response.StatusCode == http.StatusOK && err == nil &&
		!strings.HasPrefix(line, "data: ") {
		line, err = in.ReadString('\n')
	}
	var body struct {
		api.Body
		Value any
	}
	if err := json.Unmarshal([]byte(strings.TrimPrefix(line, "data: ")), &body); err != nil {
		return broken(fmt.Errorf("%s %q: %w", response.Status, line, err))
	}
	if body.Error != "" {
		seconds, _ := strconv.Atoi(response.Header.Get("Retry-After")) // zero: none
		return answer{body.Message, body.Error, time.Duration(seconds) * time.Second}
	}
	if !c.follows {
		_, _ = in.Peek(1) // the end of the body keeps the connection
	}
	return answer{value: fmt.Sprint(body.Value)}
}

// get returns the body of a page, or an error.
func (l *httpLink) get(path string) string {
	ctx, cancel := invocation{}.within(context.Background())
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+l.address+path, nil)
	request.Header.Set("Authorization", "Bearer "+l.token)
	response, err := l.transport.RoundTrip(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // the caller misses what is cut off
	return string(body)
}

type grpcLink struct {
	route
	conn *grpc.ClientConn
}

func (l *grpcLink) close() { _ = l.conn.Close() } // fails only if it is closed

func (l *grpcLink) do(ctx context.Context, c invocation) answer {
	ctx, cancel := c.within(ctx)
	defer cancel()
	list, err := structpb.NewList(c.arguments())
	if err != nil {
		return broken(err)
	}
	method := apipb.NewMachineClient(l.conn).Call
	if c.isQuery {
		method = apipb.NewMachineClient(l.conn).Query
	}
	var trailer metadata.MD
	reply, err := method(metadata.NewOutgoingContext(ctx, metadata.New(c.options(l.token))),
		&apipb.Request{Name: c.function, Machine: l.machine, Args: list.Values}, grpc.Trailer(&trailer))
	if err != nil {
		ms, _ := strconv.Atoi(strings.Join(trailer["grpc-retry-pushback-ms"], "")) // zero: none
		code := cmp.Or(strings.Join(trailer["raft-error"], ""), "broken")
		return answer{err.Error(), code, time.Duration(ms) * time.Millisecond}
	}
	return answer{value: fmt.Sprint(reply.GetValue().AsInterface())}
}

type nativeLink struct {
	route
	client *client.Client
}

func (l *nativeLink) close() { _ = l.client.Close() } // its sessions expire otherwise

func (l *nativeLink) do(ctx context.Context, c invocation) answer {
	r := client.Request{AtLeast: c.atLeast}
	switch {
	case c.isQuery:
		r.Kind = core.RequestQuery
	case c.key != "":
		r.Kind = core.RequestKeyed
		r.Data, _ = core.CommandKey{Key: c.key}.AppendBinary(nil) // the key is valid
	case c.session != 0:
		h := session.Header{Op: session.OpCommand, Session: c.session, Sequence: c.sequence}
		r.Kind = core.RequestSession
		r.Data, _ = h.AppendBinary(nil) // only a key can be invalid
	}
	data, err := scripting.EncodeCall(c.function, c.arguments()...)
	if err != nil {
		return broken(err)
	}
	r.Data = append(r.Data, data...)
	encoded, a := l.send(ctx, c, r)
	if a.code != "" {
		return a
	}
	value, err := scripting.DecodeValue(encoded)
	if err != nil {
		return broken(err)
	}
	return answer{value: fmt.Sprint(value)}
}

func (l *nativeLink) send(ctx context.Context, c invocation, r client.Request) ([]byte, answer) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	r.Target = l.address
	reply, err := l.carryOut(ctx, r)
	if err != nil {
		return nil, answer{err.Error(), api.OutcomeOf(err).Name, core.RetryAfter(err)}
	}
	return reply, answer{}
}

// carryOut sends a request. The client passes on those of a session only as a service.
func (l *nativeLink) carryOut(ctx context.Context, r client.Request) ([]byte, error) {
	if r.Kind != core.RequestSession {
		reply, err := l.client.Do(ctx, r)
		return reply.Value, err
	}
	reply, err := new(api.Sender).Do(ctx, l.client.Service(), core.Request{
		Group: core.DefaultGroup, Kind: r.Kind, Data: r.Data,
		Credentials: &core.Credentials{Token: l.token},
	}, api.Retry{})
	return reply.Result.Value, err
}

func (l *nativeLink) openSession(ctx context.Context) (uint64, answer) {
	data, _ := session.Header{Op: session.OpOpen}.AppendBinary(nil) // only a key can be invalid
	value, a := l.send(ctx, invocation{}, client.Request{Kind: core.RequestSession, Data: data})
	id, err := session.DecodeID(value)
	if a.code == "" && err != nil {
		return 0, broken(err)
	}
	return id, a
}

// redisLink understands only replies of one line, such as numbers and errors.
type redisLink struct {
	route
	dial dialer
	conn net.Conn // nil: none
	in   *bufio.Reader
}

func (l *redisLink) close() {
	if l.conn != nil {
		_ = l.conn.Close() // nothing is left to send
		l.conn = nil
	}
}

func (l *redisLink) do(ctx context.Context, c invocation) answer {
	ctx, cancel := c.within(ctx)
	defer cancel()
	if l.conn == nil {
		conn, err := l.dial(ctx, l.address)
		if err != nil {
			return broken(err)
		}
		l.conn, l.in = conn, bufio.NewReader(conn)
		if a := l.exchange(ctx, "AUTH", l.token); a.code != "" {
			return a
		}
	}
	return l.exchange(ctx, c.words()...)
}

func (l *redisLink) exchange(ctx context.Context, words ...string) answer {
	conn := l.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = conn.Write(encodeRESP(words...)) // the read fails too
	line, err := l.in.ReadString('\n')
	switch line = strings.TrimSpace(line); {
	case err != nil:
		l.close()
		return broken(err)
	case line[0] == '-':
		l.close()
		return answer{code: "error", value: line[1:]}
	}
	return answer{value: line[1:]}
}

// words returns a call as a command of Redis.
func (c invocation) words() []string {
	if c.topic != "" {
		return []string{"SUBSCRIBE", c.topic}
	}
	return strings.Fields(c.function + " " + c.argument)
}

func encodeRESP(words ...string) []byte {
	text := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		text = fmt.Appendf(text, "$%d\r\n%s\r\n", len(word), word)
	}
	return text
}
