package link_test

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/link"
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
