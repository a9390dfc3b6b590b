package link_test

import (
	"net"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestPluginThatDropsTLSDoesNotOpen(t *testing.T) {
	var opened *link.Transport
	open := link.Plugin(func(c link.Config, inbox core.Inbox) (_ *link.Transport, err error) {
		opened, err = openLines(link.Config{Node: c.Node, Cluster: c.Cluster, Listen: c.Listen}, inbox)
		return opened, err
	})
	env := plugins.Env{
		Node: 1, Cluster: 7, Listen: "127.0.0.1:0", Inbox: recorder{}, Clients: new(plugins.Clients),
	}
	plain, err := open(env, link.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	_, err = open(env, link.Options{TLSCert: "node.pem", TLSKey: "node.key", TLSCA: "ca.pem"})
	if err == nil || !strings.Contains(err.Error(), "without TLS") {
		t.Errorf("got %v, want a refusal", err)
	}
	if opened.Context().Err() == nil {
		t.Error("the transport still listens")
	}
}

func TestPluginThatListensIsNoSpare(t *testing.T) {
	open := link.Plugin(func(c link.Config, inbox core.Inbox) (*link.Transport, error) {
		return openLines(link.Config{Node: c.Node, Cluster: c.Cluster, Listen: c.Listen}, inbox)
	})
	_, err := open(plugins.Env{
		Node: 1, Cluster: 7, Listen: "127.0.0.1:0", DialOnly: true, Clients: new(plugins.Clients),
	}, link.Options{})
	if err == nil || !strings.Contains(err.Error(), "Config.DialOnly") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestPluginThatWeakensTLSDoesNotOpen(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files, err := authority.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		asked, passed secure.Mode
		files         secure.Files
		isRefused     bool
	}{
		"dropped":   {isRefused: true},
		"weakened":  {"", secure.Optional, files, true},
		"unchanged": {files: files},
		"optional":  {secure.Optional, secure.Optional, files, false},
		"stricter":  {secure.Optional, "", files, false},
	} {
		open := link.Plugin(func(config link.Config, inbox core.Inbox) (_ *link.Transport, err error) {
			if config.Listener, err = net.Listen("tcp", config.Listen); err != nil {
				return nil, err
			}
			config.TLS, config.TLSMode, config.Logger = c.files, c.passed, nil
			return openLines(config, inbox)
		})
		opened, err := open(plugins.Env{
			Node: 1, Cluster: 7, Listen: "127.0.0.1:0", Inbox: recorder{}, Clients: new(plugins.Clients),
		}, link.Options{
			TLSCert: files.Cert, TLSKey: files.Key, TLSCA: files.CA, TLSMode: string(c.asked),
		})
		if err == nil {
			opened.Close()
		}
		if (err != nil) != c.isRefused || err != nil && !strings.Contains(err.Error(), "without TLS") {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, c.isRefused)
		}
	}
}
