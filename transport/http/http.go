package http

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/browser"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/link"
)

// Config configures a Transport. A body may have twice the bytes of Limits.MaxFrameBytes.
type Config = link.Config

// Transport is a core.Transport over HTTP.
type Transport = link.Transport

// Open opens a transport and listens for peers. It may call the inbox before it returns.
func Open(c Config, inbox core.Inbox) (*Transport, error) {
	return link.Open(link.Protocol{
		Name: "http", ALPN: []string{"http/1.1"}, Connect: connect, Serve: serve,
	}, c, inbox)
}

// maxBody returns the limit of a body in bytes.
func maxBody(c *link.Config) int { return 2 * c.Limits.MaxFrameBytes }

const (
	maxHeaderBytes = 8 << 10
	maxReplyBytes  = 8 << 10 // of a response

	// maxShapedPosts is the number of requests in a batch after which all messages go to messagePath.
	// Each request takes a round trip, and the messages of several groups alternate between shapes.
	maxShapedPosts = 2
)

// session sends messages to one node, one request at a time.
type session struct {
	t      *Transport
	to     core.NodeID
	config link.Config
	client http.Client
	base   url.URL
	header http.Header
	ctx    context.Context
	cancel context.CancelFunc
	posts  []post // the batch
	size   int

	withCommands bool // the node accepts commandField
}

// post is one request with messages of one shape.
type post struct {
	path string
	body bytes.Buffer
}

// connect makes the handshake.
func connect(ctx context.Context, t *Transport, to link.Target) (link.Session, error) {
	s := &session{
		t: t, to: to.Node,
		config: t.Config(), base: url.URL{Scheme: "http", Host: string(to.Addr)},
		header: identityHeaders(t.Hello(to.Node)),
	}
	var dialErr atomic.Pointer[error]
	s.client.Transport = &http.Transport{
		// Package link makes and encrypts the connections.
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := t.Dial(ctx, to)
			if err != nil {
				dialErr.Store(&err)
			}
			return conn, err
		},
		MaxConnsPerHost: 1, DisableCompression: true, MaxResponseHeaderBytes: maxReplyBytes,
	}
	s.client.CheckRedirect = func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // peers do not redirect
	}
	s.ctx, s.cancel = context.WithCancel(t.Context())
	if err := s.do(ctx, http.MethodGet, helloPath, nil); err != nil {
		_ = s.Close() // the handshake error is returned
		if failed := dialErr.Load(); failed != nil {
			return nil, *failed
		}
		return nil, &trouble.HandshakeError{Err: err}
	}
	return s, nil
}

// do makes a request. It returns an error for any status but 200.
func (s *session) do(
	ctx context.Context, method, path string, body *bytes.Buffer,
) error {
	u := s.base
	u.Path = path
	var content io.Reader = http.NoBody
	if body != nil {
		content = body
	}
	request, err := http.NewRequestWithContext(ctx, method, u.String(), content)
	if err != nil {
		return err
	}
	request.Header = s.header
	if body != nil {
		request.Header = s.header.Clone()
		request.Header.Set(headerChecksum, checksum(crc32.Checksum(body.Bytes(), castagnoli)))
	}
	response, err := s.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxReplyBytes))
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusForbidden, path == helloPath:
		var a link.Answer
		if err := json.Unmarshal(text, &a); err != nil || a.Version == 0 {
			return fmt.Errorf("%s: peer does not speak the tidelock protocol", response.Status)
		}
		s.withCommands = response.Header.Get(headerAccepts) == commandField
		return s.t.Check(a, s.to)
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(text))
	}
	return nil
}

// Add implements link.Session.
func (s *session) Add(m *core.Message) error {
	if _, err := s.config.Limits.Check(m); err != nil {
		return err
	}
	encode := encode
	if len(s.posts) >= maxShapedPosts {
		encode = encodeAny
	}
	path, text, err := encode(m, s.withCommands)
	if s.withCommands && (err != nil || len(text) > maxBody(&s.config)-2) {
		path, text, err = encode(m, false) // commands must not keep a message from being sent
	}
	if err == nil && len(text) > maxBody(&s.config)-2 {
		err = fmt.Errorf("%w: %d bytes, limit %d", core.ErrTooLarge, len(text), maxBody(&s.config)-2)
	}
	if err != nil {
		return err
	}
	if n := len(s.posts); n == 0 || s.posts[n-1].path != path ||
		s.posts[n-1].body.Len()+len(text) > maxBody(&s.config)-2 {
		s.posts = append(s.posts, post{path: path})
	}
	body := &s.posts[len(s.posts)-1].body
	if body.Len() == 0 {
		body.WriteByte('[')
	} else {
		body.WriteByte(',')
	}
	body.Write(text)
	s.size += len(text)
	return nil
}

// Size implements link.Session.
func (s *session) Size() int { return s.size }

// Flush implements link.Session. It makes a request for each run of messages of one shape, in
// order.
func (s *session) Flush() error {
	ctx, cancel := context.WithTimeout(s.ctx, s.config.WriteTimeout)
	defer cancel()
	posts := s.posts
	s.posts, s.size = nil, 0
	if len(posts) == 0 {
		posts = []post{{path: messagePath}}
		posts[0].body.WriteByte('[')
	}
	for i := range posts {
		posts[i].body.WriteByte(']')
		if err := s.do(ctx, http.MethodPost, posts[i].path, &posts[i].body); err != nil {
			return err
		}
	}
	return nil
}

// Watch implements link.Session. The responses to requests are the keep-alives.
func (s *session) Watch() error {
	<-s.ctx.Done()
	return s.ctx.Err()
}

// Close implements link.Session.
func (s *session) Close() error {
	s.cancel()
	s.client.CloseIdleConnections()
	return nil
}

// The headers of a request.
const (
	headerVersion     = "Tidelock-Version"
	headerCluster     = "Tidelock-Cluster"
	headerFrom        = "Tidelock-From"
	headerTo          = "Tidelock-To"
	headerIncarnation = "Tidelock-Incarnation"
	headerIdentity    = "Tidelock-Identity" // optional, as the next two
	headerAsk         = "Tidelock-Ask"
	headerChecksum    = "Tidelock-Checksum" // of the body
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(sum uint32) string { return fmt.Sprintf("%08x", sum) }

func identityHeaders(h link.Hello) http.Header {
	header := http.Header{"Content-Type": {"application/json"}}
	for name, v := range map[string]uint64{
		headerVersion: uint64(h.Version), headerCluster: uint64(h.Cluster),
		headerFrom: uint64(h.From), headerTo: uint64(h.To), headerIncarnation: h.Incarnation,
	} {
		header.Set(name, strconv.FormatUint(v, 10))
	}
	if h.Identity != (core.PeerIdentity{}) {
		text, err := json.Marshal(h.Identity)
		if err != nil {
			panic(err) // numbers and text always encode
		}
		header.Set(headerIdentity, string(text))
	}
	if h.Ask {
		header.Set(headerAsk, "1")
	}
	return header
}

// parseIdentity decodes the headers of identityHeaders.
func parseIdentity(header http.Header) (link.Hello, error) {
	var err error
	number := func(name string, bits int) uint64 {
		v, failed := strconv.ParseUint(header.Get(name), 10, bits)
		if failed != nil && err == nil {
			err = fmt.Errorf("header %s: got %q, want a number of %d bits", name, header.Get(name), bits)
		}
		return v
	}
	h := link.Hello{
		Version: uint16(number(headerVersion, 16)), Cluster: core.ClusterID(number(headerCluster, 64)),
		From: core.NodeID(number(headerFrom, 64)), To: core.NodeID(number(headerTo, 64)),
		Incarnation: number(headerIncarnation, 64), Ask: header.Get(headerAsk) != "",
	}
	if text := header.Get(headerIdentity); text != "" && err == nil {
		if err = json.Unmarshal([]byte(text), &h.Identity); err != nil {
			err = fmt.Errorf("header %s: %w", headerIdentity, err)
		}
	}
	return h, err
}

// server handles the requests of peers.
type server struct {
	config link.Config

	mu      sync.Mutex
	ended   bool           // new requests are refused
	running sync.WaitGroup // requests under way
}

// connKey is the key of a request's *link.Conn.
type connKey struct{}

// serve serves connections until the listener is closed.
func serve(t *Transport, l net.Listener) {
	s := &server{config: t.Config()}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+helloPath, s.counted(s.hello))
	mux.HandleFunc("POST "+appendPath, s.deliver(decodeAppend))
	mux.HandleFunc("POST "+votePath, s.deliver(decodeVote))
	mux.HandleFunc("POST "+messagePath, s.deliver(decodeMessage))
	c := &s.config
	h := &http.Server{
		Handler: withHint(mux, t), ReadHeaderTimeout: c.HandshakeTimeout, ReadTimeout: c.IdleTimeout,
		WriteTimeout: c.IdleTimeout + c.WriteTimeout, IdleTimeout: c.IdleTimeout,
		MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(c.Logger.Handler(), slog.LevelWarn),
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, conn.(*requestConn).Conn)
		},
	}
	_ = h.Serve(requestListener{l}) // returns when the listener is closed
	_ = h.Close()
	s.end()
}

// withHint returns a handler that tells clients their port if they request any path but /raft/.
func withHint(peers http.Handler, t *Transport) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/raft/") {
			peers.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close")
		fail(w, http.StatusNotFound, errors.New(t.ClientHint()))
	})
}

// begin registers a request, or returns false if the server has ended. After http.Server.Close a
// request that was just read may still begin.
func (s *server) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.running.Add(1)
	}
	return !s.ended
}

// end refuses new requests and waits for those under way.
func (s *server) end() {
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()
	s.running.Wait()
}

// counted returns a handler for whose requests end waits.
func (s *server) counted(do http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.begin() {
			fail(w, http.StatusServiceUnavailable, core.ErrClosed)
			return
		}
		defer s.running.Done()
		do(w, r)
	}
}

// handshake checks the headers of a request. If it refuses them, it writes the response and
// returns false.
func (s *server) handshake(w http.ResponseWriter, r *http.Request) (*link.Conn, link.Answer, bool) {
	conn := r.Context().Value(connKey{}).(*link.Conn)
	h, err := parseIdentity(r.Header)
	if browser.MayHaveSent(r) { // after DNS rebinding, a page can set the headers of a node
		err = errors.New("this port is for nodes, not for browsers")
	}
	if err != nil {
		w.Header().Set("Connection", "close")
		fail(w, http.StatusBadRequest, err)
		return nil, link.Answer{}, false
	}
	a, err := conn.Welcome(h)
	if err != nil {
		w.Header().Set("Connection", "close")
		reply(w, http.StatusForbidden, refusal{a, a.Status.String()})
		return nil, a, false
	}
	return conn, a, true
}

// refusal is an answer with a description of the reason.
type refusal struct {
	link.Answer
	Error string `json:"error"`
}

func (s *server) hello(w http.ResponseWriter, r *http.Request) {
	if _, a, ok := s.handshake(w, r); ok {
		w.Header().Set(headerAccepts, commandField)
		reply(w, http.StatusOK, a)
	}
}

// deliver returns the handler of messages of one shape.
func (s *server) deliver(decode decoder) http.HandlerFunc {
	return s.counted(func(w http.ResponseWriter, r *http.Request) {
		conn, _, ok := s.handshake(w, r)
		if !ok {
			return
		}
		if r.ContentLength > int64(maxBody(&s.config)) {
			s.closeWithError(w, conn, http.StatusRequestEntityTooLarge, fmt.Errorf("%w: %d bytes, limit %d",
				core.ErrTooLarge, r.ContentLength, maxBody(&s.config)))
			return
		}
		sum := crc32.New(castagnoli)
		body := http.MaxBytesReader(w, r.Body, int64(maxBody(&s.config)))
		msgs, err := readBody(io.TeeReader(body, sum), s.config.Limits, decode)
		got, want := checksum(sum.Sum32()), r.Header.Get(headerChecksum)
		if err == nil && want != "" && got != want {
			err = fmt.Errorf("%w: checksum: got %s, want %s", errMalformed, got, want)
		}
		if err != nil {
			s.closeWithError(w, conn, http.StatusBadRequest, err)
			return
		}
		n := 0
		if len(msgs) > 0 {
			if n, err = conn.Deliver(msgs); err != nil {
				s.closeWithError(w, conn, http.StatusBadRequest, err)
				return
			}
		}
		reply(w, http.StatusOK, outcome{Delivered: n, Refused: len(msgs) - n})
	})
}

// outcome is the response to messages: how many the inbox accepted.
type outcome struct {
	Delivered int `json:"delivered"`
	Refused   int `json:"refused"`
}

// closeWithError closes a connection after a request that no node sends.
func (s *server) closeWithError(w http.ResponseWriter, conn *link.Conn, status int, err error) {
	if !errors.Is(err, net.ErrClosed) && !errors.Is(err, io.ErrUnexpectedEOF) {
		conn.Ended(err)
	}
	w.Header().Set("Connection", "close")
	fail(w, status, err)
}

func fail(w http.ResponseWriter, status int, err error) {
	reply(w, status, map[string]string{"error": err.Error()})
}

func reply(w http.ResponseWriter, status int, v any) {
	text, err := json.Marshal(v)
	if err != nil {
		status, text = http.StatusInternalServerError, []byte("{}")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(text, '\n')) // the client may have disconnected
}
