package api

import (
	"net/http"
	"time"
)

// StreamBytes is the memory for a request of HTTP/2, mostly its stack.
const StreamBytes = 16 << 10

const (
	// The windows bound what net/http buffers before it is counted. That of a stream is smaller, so
	// that a body that is not being read does not stop the other requests of a proxy.
	connWindow, streamWindow = 256 << 10, 64 << 10
	// pingTime is the time without a frame after which the server sends a ping, which keeps proxies
	// from closing an idle stream. A client may be slow to answer; the port finds dead ones.
	pingTime, pongTime = time.Minute, 30 * time.Minute
)

// EnableHTTP2 makes a server speak HTTP/2 beside HTTP/1, with and without TLS. maxStreams bounds
// the requests that one connection has under way.
func EnableHTTP2(s *http.Server, maxStreams int) {
	s.Protocols = new(http.Protocols)
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	s.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams: maxStreams, MaxReadFrameSize: 16 << 10, WriteByteTimeout: StallTime,
		MaxReceiveBufferPerConnection: connWindow, MaxReceiveBufferPerStream: streamWindow,
		SendPingTimeout: pingTime, PingTimeout: pongTime,
	}
}
