package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"io"
	"net"
	"net/url"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	_ "google.golang.org/grpc/encoding/gzip" // as in raft-node, for servers in this process
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// The sizes of a window and of a frame of HTTP/2 unless a side says otherwise.
const firstWindow, frameBytes = 1<<16 - 1, 1 << 14

// encodeGRPC returns the name of the method, a line break, and the message with its prefix.
func encodeGRPC(c call) []byte {
	method := "Call"
	if c.kind == core.RequestQuery {
		method = "Query"
	}
	return grpcRequest(method, messageOf(c), false)
}

func messageOf(c call) []byte {
	list, _ := structpb.NewList(c.args) // see call for the types
	message, _ := proto.Marshal(&apipb.Request{Name: c.name, Args: list.GetValues()})
	return message
}

func grpcRequest(method string, message []byte, isCompressed bool) []byte {
	dst := []byte(method + "\n\x00")
	if isCompressed {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(message) // a buffer takes everything
		_ = w.Close()
		message, dst[len(dst)-1] = packed.Bytes(), 1
	}
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(message))), message...)
}

// grpcClient keeps to the flow control of the server. It grants no window for replies until receive
// is called.
type grpcClient struct {
	token   string // empty: none
	frames  *http2.Framer
	ready   chan struct{} // closed after the preface
	writing chan struct{} // holds an element while a frame is written

	mu       sync.Mutex
	changed  sync.Cond
	last     uint32 // the newest stream
	window   [2]int // flow control windows of the connection and of that stream
	isOver   bool   // the server has ended that stream
	outcomes []api.Body
	failure  error
	opening  sync.Once
}

func newGRPCClient(link net.Conn) client {
	c := &grpcClient{
		frames: http2.NewFramer(link, link), ready: make(chan struct{}), writing: make(chan struct{}, 1),
		window: [2]int{firstWindow},
	}
	c.changed.L, c.frames.ReadMetaHeaders = &c.mu, hpack.NewDecoder(4096, nil)
	go c.read() // ends with the connection, like the next
	go func() {
		defer close(c.ready)
		_, _ = io.WriteString(link, http2.ClientPreface) // read sees the error
		_ = c.frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize})
		_ = c.frames.WriteWindowUpdate(0, 1<<30)
	}()
	return c
}

func (c *grpcClient) write(frame func() error) error {
	<-c.ready
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	return frame()
}

func (c *grpcClient) send(request []byte) error {
	method, rest, _ := bytes.Cut(request, []byte("\n"))
	var block bytes.Buffer
	fields := hpack.NewEncoder(&block)
	headers := [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", "/tidelock.v1.Machine/" + string(method)},
		{":authority", "localhost"}, {"content-type", "application/grpc"}, {"grpc-encoding", "gzip"},
		{"user-agent", "grpc-crowd"}, // as a library, so that it gets the server of gRPC
	}
	if c.token != "" {
		headers = append(headers, [2]string{"authorization", "Bearer " + c.token})
	}
	for _, f := range headers {
		_ = fields.WriteField(hpack.HeaderField{Name: f[0], Value: f[1], Sensitive: true}) // no table
	}
	c.mu.Lock()
	c.last, c.window[1], c.isOver = (c.last+1)|1, firstWindow, false
	id := c.last
	c.mu.Unlock()
	err := c.write(func() error {
		return c.frames.WriteHeaders(http2.HeadersFrameParam{
			StreamID: id, BlockFragment: block.Bytes(), EndHeaders: true,
		})
	})
	for err == nil && len(rest) > 0 {
		n := c.awaitWindow(min(len(rest), frameBytes))
		if n == 0 {
			break
		}
		err = c.write(func() error { return c.frames.WriteData(id, n == len(rest), rest[:n]) })
		rest = rest[n:]
	}
	return err
}

// awaitWindow returns how many of n bytes may be sent, or zero if the call has ended.
func (c *grpcClient) awaitWindow(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	for min(c.window[0], c.window[1]) == 0 && !c.isOver && c.failure == nil {
		c.changed.Wait()
	}
	if c.isOver || c.failure != nil {
		return 0
	}
	n = min(n, c.window[0], c.window[1])
	c.window[0], c.window[1] = c.window[0]-n, c.window[1]-n
	return n
}

func (c *grpcClient) receive() (api.Body, error) {
	c.opening.Do(func() {
		_ = c.write(func() error { // read sees the error
			return c.frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		})
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.outcomes) == 0 && c.failure == nil {
		c.changed.Wait()
	}
	if len(c.outcomes) == 0 {
		return api.Body{}, c.failure
	}
	first := c.outcomes[0]
	c.outcomes = c.outcomes[1:]
	return first, nil
}

// read reads frames until the connection ends.
func (c *grpcClient) read() {
	for err := error(nil); err == nil; c.changed.Broadcast() {
		var frame http2.Frame
		frame, err = c.frames.ReadFrame()
		c.mu.Lock()
		switch f := frame.(type) {
		case *http2.WindowUpdateFrame:
			if f.StreamID == 0 || f.StreamID == c.last {
				c.window[min(f.StreamID, 1)] += int(f.Increment)
			}
		case *http2.MetaHeadersFrame:
			if f.StreamEnded() {
				c.outcomes, c.isOver = append(c.outcomes, outcomeOf(f)), c.isOver || f.StreamID == c.last
			}
		}
		c.failure = err
		c.mu.Unlock()
	}
}

func outcomeOf(trailers *http2.MetaHeadersFrame) (body api.Body) {
	fields := map[string]string{}
	for _, f := range trailers.Fields {
		fields[f.Name] = f.Value
	}
	if code := fields["grpc-status"]; code != "0" {
		body.Error = cmp.Or(fields["raft-error"], map[string]string{"14": "busy"}[code], code)
		body.Message, _ = url.PathUnescape(fields["grpc-message"])
	}
	return body
}
