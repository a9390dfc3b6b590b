package port

import (
	"crypto/tls"
	"io"
	"net"
	"slices"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// The HTTP API and gRPC both speak HTTP/2. The server of the HTTP API takes every request, and
// passes gRPC calls on. That of gRPC is faster, but takes nothing else, and a connection cannot
// change its server. So gRPC gets only the connections that a gRPC library has opened itself:
//
//	SETTINGS of the client               who sends them                   server
//	with settingOfCore                   gRPC for C++, Python, Ruby, PHP  gRPC
//	with ENABLE_PUSH, unless it also     proxies, curl, general clients   HTTP
//	  has MAX_CONCURRENT_STREAMS = 0
//	others                               gRPC for Go, Java, Node; Node    by isOwnCall
//
// The first request alone would not do: a proxy passes on the call of a library unchanged.
const (
	firstOfHTTP2 = "PRI "
	// settingOfCore is a private setting of gRPC's core library (gRFC G1).
	settingOfCore http2.SettingID = 0xfe03
	// The defaults of HTTP/2, which hold until a server has sent other SETTINGS.
	maxFrameBytes, tableBytes = 16 << 10, 4 << 10
	// maxPeekBytes bounds what the port reads up to the end of the first headers.
	maxPeekBytes = 64 << 10
	// firstStreams is the limit of streams that the port announces, until the server does.
	firstStreams = 100
)

// GoAway returns the frames of HTTP/2 by which a server refuses a connection (RFC 9113 §6.5, §6.8):
//
//	length 3 | type 1 | flags 1 | stream 4 |
//	       0 |      4 |       0 |        0 |                           SETTINGS, the defaults
//	   8 + n |      7 |       0 |        0 | last stream 4 | error 4 | n bytes of text: GOAWAY
func GoAway(text string) []byte {
	const enhanceYourCalm = 0xb
	frames := []byte{0, 0, 0, 4, 0, 0, 0, 0, 0}
	frames = append(frames, 0, 0, byte(8+len(text)), 7, 0, 0, 0, 0, 0)
	frames = append(frames, 0, 0, 0, 0, 0, 0, 0, enhanceYourCalm)
	return append(frames, text...)
}

// TLSOf returns the state of TLS of a connection that a share has accepted, or nil without TLS.
// In HTTP/2, net/http does not set http.Request.TLS for such a connection.
func TLSOf(link net.Conn) *tls.ConnectionState {
	if c, ok := link.(*http2Conn); ok {
		link = c.Conn
	}
	if encrypted, ok := link.(interface{ ConnectionState() tls.ConnectionState }); ok {
		return new(encrypted.ConnectionState())
	}
	return nil
}

// isHTTP2 reports whether a connection that open has returned speaks HTTP/2. s may be nil.
func isHTTP2(link net.Conn, s *share) bool {
	if s != nil && !slices.Contains(s.protocol.ALPN, "h2") {
		return false
	}
	if h := headOf(link); h != nil {
		return strings.HasPrefix(firstOfHTTP2, string((*h)[:min(len(*h), len(firstOfHTTP2))]))
	}
	return TLSOf(link).NegotiatedProtocol == "h2"
}

// headOf returns the head of a connection that open has returned, or nil if none was read.
func headOf(link net.Conn) *head {
	switch c := link.(type) {
	case *conn:
		return &c.head
	case *tlsConn:
		return &c.head
	}
	return nil
}

// webShare returns the share that speaks both versions of HTTP, or nil.
func (p *Port) webShare() *share {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.shares {
		if slices.Contains(s.protocol.ALPN, "h2") && slices.Contains(s.protocol.ALPN, "http/1.1") {
			return s
		}
	}
	return nil
}

// openHTTP2 continues open for a connection of HTTP/2, and has the same results.
func (p *Port) openHTTP2(c *conn, link net.Conn, s *share) (net.Conn, *share, error) {
	web := p.webShare()
	encrypted, isNamed := link.(*tls.Conn)
	switch {
	case web == nil:
		return link, s, nil
	case s == web, s == nil:
		return newHTTP2Conn(c, link, false), web, nil
	case isNamed:
		h, err := p.readHead(c, encrypted)
		if err != nil {
			return nil, nil, err
		}
		link = &tlsConn{Conn: encrypted, head: h}
	}
	k := newPeek(c, link)
	isLibrary := k.isLibrary()
	if k.err != nil {
		return nil, nil, k.err
	}
	h := headOf(link)
	*h = append(k.seen, *h...)
	if isLibrary {
		return link, s, nil // gRPC ignores acknowledgements of SETTINGS
	}
	return newHTTP2Conn(c, link, k.hasGreeted), web, nil
}

// peek reads the first frames of a connection, and keeps them for its server.
type peek struct {
	conn   *conn
	link   net.Conn
	frames *http2.Framer

	seen       head
	hasGreeted bool  // the port has sent SETTINGS
	err        error // of the connection; errors of the protocol are left to the HTTP server
}

func newPeek(c *conn, link net.Conn) *peek {
	k := &peek{conn: c, link: link}
	k.frames = http2.NewFramer(link, io.LimitReader(k, maxPeekBytes))
	k.frames.SetMaxReadFrameSize(maxFrameBytes)
	k.frames.ReadMetaHeaders = hpack.NewDecoder(tableBytes, nil)
	k.frames.MaxHeaderListSize = maxPeekBytes
	return k
}

// Read implements io.Reader.
func (k *peek) Read(b []byte) (n int, err error) {
	n, k.err = k.link.Read(b)
	k.seen = append(k.seen, b[:n]...)
	return n, k.err
}

// isLibrary reports whether the client is a gRPC library, by the table above.
func (k *peek) isLibrary() bool {
	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(k, preface); err != nil || string(preface) != http2.ClientPreface {
		return false
	}
	first, _ := k.frames.ReadFrame()
	settings, ok := first.(*http2.SettingsFrame)
	if !ok {
		return false
	}
	if _, ok := settings.Value(settingOfCore); ok {
		return true
	}
	_, namesPush := settings.Value(http2.SettingEnablePush)
	if streams, ok := settings.Value(http2.SettingMaxConcurrentStreams); namesPush &&
		(!ok || streams > 0) {
		return false
	}
	// A library sends no call until it has SETTINGS.
	k.hasGreeted = true
	k.err = k.frames.WriteSettings(
		http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: firstStreams})
	request := k.firstRequest()
	return request != nil && isOwnCall(request.Fields)
}

// firstRequest returns the first headers, or nil. Until then the connection counts as silent, and
// the port answers its pings.
func (k *peek) firstRequest() *http2.MetaHeadersFrame {
	for c := k.conn; k.err == nil; {
		before := len(k.seen)
		if k.err = c.port.setSilent(c, !c.isExcess); k.err != nil {
			break
		}
		header, err := k.frames.ReadFrameHeader()
		if k.err == nil {
			k.err = c.port.setSilent(c, false)
		}
		if err != nil || k.err != nil {
			break
		}
		frame, err := k.frames.ReadFrameForHeader(header)
		if err != nil {
			break
		}
		switch f := frame.(type) {
		case *http2.MetaHeadersFrame:
			return f
		case *http2.PingFrame:
			if !f.IsAck() {
				k.seen, k.err = k.seen[:before], k.frames.WritePing(true, f.Data)
			}
		}
	}
	return nil
}

// isOwnCall reports whether a request is the call of a gRPC library, with no mark of a proxy.
func isOwnCall(fields []hpack.HeaderField) bool {
	var isCall, isOfLibrary bool
	for _, f := range fields {
		switch f.Name {
		case "content-type":
			isCall = strings.HasPrefix(f.Value, "application/grpc")
		case "user-agent":
			isOfLibrary = strings.Contains(f.Value, "grpc-")
		case "via", "forwarded", "x-forwarded-for":
			return false
		}
	}
	return isCall && isOfLibrary
}
