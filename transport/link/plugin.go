package link

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Options are the options of every transport of this package. The node sets the rest of Config.
type Options struct {
	TLSCert string `option:"tls.cert" help:"certificate file for node-ID"`
	TLSKey  string `option:"tls.key" help:"private key file of the certificate"`
	TLSCA   string `option:"tls.ca" help:"CA file for verifying nodes"`
	TLSMode string `option:"tls.mode" help:"as --transport.tls.mode, for this transport"`

	QueueMessages    int           `help:"messages in each of a peer's two queues" default:"16384"`
	QueueBytes       plugins.Bytes `help:"bytes in each of a peer's two queues" default:"32MiB"`
	MaxInbound       int           `help:"limit of inbound connections" default:"1024"`
	HandshakeTimeout time.Duration `help:"time limit for connecting" default:"5s"`
	WriteTimeout     time.Duration `help:"time limit for writing a batch" default:"10s"`
	IdleTimeout      time.Duration `help:"time limit for a peer's keep-alive" default:"15s"`
	RetryMin         time.Duration `help:"initial delay before reconnecting" default:"20ms"`
	RetryMax         time.Duration `help:"maximum delay before reconnecting" default:"1s"`
}

// DialsOnly declares that the transport honours plugins.Env.DialOnly and plugins.Env.Spares.
func (Options) DialsOnly() {}

func (o Options) tls() secure.Peers {
	return secure.Peers{
		Files: secure.Files{Cert: o.TLSCert, Key: o.TLSKey, CA: o.TLSCA}, Mode: secure.Mode(o.TLSMode),
	}
}

// Validate checks that all limits are positive, because Config takes zero for the default, and
// reads the TLS files, if any are named.
func (o Options) Validate() error {
	if n := min(int64(o.QueueMessages), int64(o.QueueBytes), int64(o.MaxInbound)); n < 1 {
		return fmt.Errorf("a limit must be at least 1, got %d", n)
	}
	if d := min(o.HandshakeTimeout, o.WriteTimeout, o.IdleTimeout, o.RetryMin, o.RetryMax); d <= 0 {
		return fmt.Errorf("a duration must be positive, got %v", d)
	}
	return o.tls().Validate()
}

// Plugin converts a transport's Open for plugins.RegisterTransport. If the options ask for TLS, it
// refuses a transport that has dropped Config.TLS, or has made it optional.
func Plugin(
	open func(Config, core.Inbox) (*Transport, error),
) func(plugins.Env, Options) (core.Transport, error) {
	return func(e plugins.Env, o Options) (core.Transport, error) {
		t, err := open(Config{
			Node: e.Node, Cluster: e.Cluster, Listen: string(e.Listen), Seed: e.Seed, Logger: e.Log,
			TLS: o.tls().Files, TLSMode: o.tls().Mode, Verifier: e.Verifier, APIAddr: e.Clients.APIAddr,
			QueueMessages: o.QueueMessages, QueueBytes: int(o.QueueBytes), MaxInbound: o.MaxInbound,
			HandshakeTimeout: o.HandshakeTimeout, WriteTimeout: o.WriteTimeout,
			IdleTimeout: o.IdleTimeout, RetryMin: o.RetryMin, RetryMax: o.RetryMax,
			ServeHTTP: e.Clients.ServeHTTP, Incarnation: e.Incarnation,
			Spares: e.Spares, DialOnly: e.DialOnly,
		}, e.Inbox)
		if err != nil {
			return nil, err
		}
		if e.DialOnly && t.listener != nil {
			return nil, errors.Join(errors.New("the plugin must pass Config.DialOnly on to link.Open"),
				t.Close())
		}
		isWeaker := t.identity == nil ||
			t.config.TLSMode == secure.Optional && o.tls().Mode != secure.Optional
		if o.tls().Enabled() && isWeaker {
			return nil, errors.Join(errors.New("TLS between nodes is set, but the plugin would accept "+
				"nodes without TLS: it must pass Config.TLS and Config.TLSMode on to link.Open"), t.Close())
		}
		return t, nil
	}
}
