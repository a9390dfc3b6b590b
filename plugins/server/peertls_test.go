package server

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
	_ "github.com/tidelock-raft/tidelock/transport/memory"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
	_ "github.com/tidelock-raft/tidelock/transport/tcp"
)

// hasText reports whether err has a text; an empty text stands for no error.
func hasText(err error, text string) bool {
	return err == nil && text == "" || err != nil && text != "" && strings.Contains(err.Error(), text)
}

func TestPeerTLSIsUsedOrRefused(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files, err := authority.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	tcp := Plugin{Name: "tcp"}
	own := Plugin{"tcp", Config{PeerTLS: secure.Peers{Files: files}}.sharedOptions()}
	for _, c := range []struct {
		transport Plugin
		tls       secure.Peers
		want      string
	}{
		{tcp, secure.Peers{Files: files}, ""},
		{own, secure.Peers{Mode: secure.Optional}, ""},
		{tcp, secure.Peers{Mode: secure.Off}, ""},
		{Plugin{Name: "memory"}, secure.Peers{Files: files}, "transport memory cannot use it"},
		{Plugin{Name: "memory"}, secure.Peers{Mode: secure.Required}, "required needs tls.cert"},
		{tcp, secure.Peers{Mode: secure.Optional}, "optional needs tls.cert"},
		{tcp, secure.Peers{Files: files, Mode: secure.Off}, "off contradicts"},
		{own, secure.Peers{Mode: secure.Off}, "off contradicts"},
		{tcp, secure.Peers{Files: files, Mode: secure.Mutual}, "required, optional or off"},
		{tcp, secure.Peers{Files: secure.Files{Cert: files.Cert}}, "tls.key: is required"},
	} {
		config := Config{Transports: []Plugin{c.transport}, PeerTLS: c.tls}
		if err := config.checkPeerTLS(); !hasText(err, c.want) {
			t.Errorf("%v, %v: got %v, want %q", c.transport, c.tls, err, c.want)
		}
	}
}

func TestOptionOfATransportWinsOverPeerTLS(t *testing.T) {
	c := Config{
		Transports: []Plugin{{"tcp", map[string]string{"tls.ca": "own"}}},
		PeerTLS:    secure.Peers{Files: secure.Files{Cert: "c", Key: "k", CA: "a"}},
	}
	want := secure.Files{Cert: "c", Key: "k", CA: "own"}
	if got := c.tlsOf(c.Transports[0]).Files; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := c.sharedFlags(); got["transport.tls.ca"] != "a" || got["transport.tcp.tls.ca"] != "own" {
		t.Errorf("a joining node is told %v", got)
	}
}

func TestTLSIsNotLostSilently(t *testing.T) {
	plain, encrypted := Plugin{Name: "http"}, Plugin{"tcp", map[string]string{"tls.cert": "c"}}
	const refused = "transport http would run without"
	for _, c := range []struct {
		had    nodedir.Coverage
		config Config
		want   string
	}{
		{"", Config{Transports: []Plugin{plain}}, ""},
		{"", Config{Transports: []Plugin{plain, encrypted}}, ""},
		{nodedir.SomeTransports, Config{Transports: []Plugin{plain, encrypted}}, ""},
		{nodedir.SomeTransports, Config{Transports: []Plugin{encrypted}}, ""},
		{nodedir.SomeTransports, Config{Transports: []Plugin{plain}}, refused},
		{nodedir.AllTransports, Config{Transports: []Plugin{encrypted, plain}}, refused},
		{nodedir.AllTransports, Config{Transports: []Plugin{plain}, Insecure: true}, refused},
		{nodedir.AllTransports,
			Config{Transports: []Plugin{plain}, PeerTLS: secure.Peers{Mode: secure.Off}}, ""},
	} {
		if err := c.config.checkTLSKept(c.had); !hasText(err, c.want) {
			t.Errorf("%q, then %v: got %v, want %q", c.had, c.config.Transports, err, c.want)
		}
	}
}
