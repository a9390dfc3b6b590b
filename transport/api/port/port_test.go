package port_test

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

// open returns a port of loopback with a server for each protocol: it sends its name, and then what
// it receives.
func open(t *testing.T, c port.Config, protocols ...core.Protocol) *port.Port {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := port.New(l, c)
	for _, protocol := range protocols {
		share := p.Share(protocol)
		go func() { // ends with the port
			for {
				link, err := share.Accept()
				if err != nil {
					return
				}
				go func() {
					defer link.Close()
					_, _ = io.WriteString(link, protocol.Name+" ")
					_, _ = io.Copy(link, link)
				}()
			}
		}()
	}
	p.Start()
	t.Cleanup(func() { _ = p.Close() })
	return p
}

// say sends text, closes the sending side, and returns the whole answer.
func say(t *testing.T, p *port.Port, text string) string {
	t.Helper()
	link := dial(t, p)
	if _, err := io.WriteString(link, text); err != nil {
		t.Fatal(err)
	}
	if err := link.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	return answer(t, link)
}

func dial(t *testing.T, p *port.Port) net.Conn {
	t.Helper()
	link, err := net.Dial("tcp", p.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = link.Close() })
	_ = link.SetDeadline(time.Now().Add(20 * time.Second))
	return link
}

func answer(t *testing.T, link net.Conn) string {
	t.Helper()
	got, err := io.ReadAll(link)
	if err != nil {
		t.Errorf("got %q and %v, want the end", got, err)
	}
	return string(got)
}

var (
	native = core.Protocol{Name: "native", First: []string{"TL"}, Full: []byte("TLfull")}
	web    = core.Protocol{Name: "HTTP/1.1", First: []string{"GE", "PO"}, Full: []byte("503")}
)

func TestFirstBytesDecideWhoServes(t *testing.T) {
	p := open(t, port.Config{}, native, web)
	long := "GET " + strings.Repeat("x", 5000)
	for text, want := range map[string]string{
		"TLK\xa1": "native TLK\xa1", "POST /": "HTTP/1.1 POST /", long: "HTTP/1.1 " + long,
		"TRACE /":       "this port speaks: native, HTTP/1.1\r\n",
		"\x16\x03\x01a": "this port speaks: native, HTTP/1.1\r\n",
		"get x":         "this port speaks: native, HTTP/1.1\r\n",
		"T":             "",
	} {
		if got := say(t, p, text); got != want {
			t.Errorf("%.20q: got %.60q, want %.60q", text, got, want)
		}
	}
}

func TestLongestMatchServes(t *testing.T) {
	inline := core.Protocol{Name: "inline", First: []string{"G", "T"}}
	p := open(t, port.Config{}, inline, native, core.Protocol{Name: "web", First: []string{"GET /"}})
	for text, want := range map[string]string{
		"GET /a": "web", "GET a": "inline", "GETDEL a": "inline", "TTL a": "inline", "TLK": "native",
	} {
		link := dial(t, p)
		for _, b := range []byte(text) {
			if _, err := link.Write([]byte{b}); err != nil {
				t.Fatal(err)
			}
		}
		_ = link.(*net.TCPConn).CloseWrite()
		if got := answer(t, link); got != want+" "+text {
			t.Errorf("%q: got %q, want it from %s", text, got, want)
		}
	}
}

func TestFirstBytesMayComeOneByOne(t *testing.T) {
	p := open(t, port.Config{}, native)
	link := dial(t, p)
	for _, b := range []byte("TLK") {
		if _, err := link.Write([]byte{b}); err != nil {
			t.Fatal(err)
		}
	}
	_ = link.(*net.TCPConn).CloseWrite()
	if got := answer(t, link); got != "native TLK" {
		t.Errorf("got %q", got)
	}
}

func TestConnectionsOfAllProtocolsAreCounted(t *testing.T) {
	p := open(t, port.Config{MaxConns: 2}, native, web)
	first, second := dial(t, p), dial(t, p)
	for _, link := range []net.Conn{first, second} {
		if _, err := io.WriteString(link, "TLK"); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(link, make([]byte, len("native "))); err != nil {
			t.Fatal(err)
		}
	}
	for text, want := range map[string]string{"TLK\xa1": "TLfull", "GET /": "503"} {
		refused := dial(t, p) // stays open, and must not take a place
		if _, err := io.WriteString(refused, text); err != nil {
			t.Fatal(err)
		}
		if got := answer(t, refused); got != want {
			t.Errorf("%q as the third of two: got %q, want %q", text, got, want)
		}
	}
	_ = first.(*net.TCPConn).CloseWrite()
	answer(t, first) // its end follows the close, which frees the place
	if got := say(t, p, "GET /"); got != "HTTP/1.1 GET /" {
		t.Errorf("got %q once there is room", got)
	}
}

func TestCloseEndsConnectionsWithoutAProtocolOnly(t *testing.T) {
	p := open(t, port.Config{}, native)
	served, silent := dial(t, p), dial(t, p)
	if _, err := io.WriteString(served, "TLK"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(served, make([]byte, len("native "))); err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if n, err := silent.Read(make([]byte, 1)); n > 0 || errors.Is(err, net.ErrClosed) {
		t.Errorf("a connection without a protocol: got %d bytes, %v", n, err)
	}
	_ = served.(*net.TCPConn).CloseWrite()
	if got := answer(t, served); got != "TLK" {
		t.Errorf("a connection with a protocol: got %q", got)
	}
}
