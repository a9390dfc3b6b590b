package server

import (
	"context"
	"net"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/background"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// DialNodes returns the function that this node uses to connect to the APIs of other nodes, for the
// Dial field of a client's Config. It returns DialAPI if that is set or APITLS is not.
func (c Config) DialNodes() func(ctx context.Context, address string) (net.Conn, error) {
	if c.DialAPI != nil || !c.APITLS.Enabled() {
		return c.DialAPI
	}
	var authorities []string
	for _, transport := range c.Transports {
		authorities = append(authorities, c.tlsOf(transport).CA)
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		return c.APITLS.DialNode(ctx, address, authorities)
	}
}

// watchCertificates logs certificates that expire, and handles Config.Reload, until stop is called.
func (p *parts) watchCertificates() (stop func()) {
	return background.Go(func(ctx context.Context) {
		secure.Watch(ctx, p.config.Log, p.config.Reload, func(now time.Time) []core.CertificateStatus {
			if p.tls != nil {
				p.tls.Reload()
			}
			if s := p.routes.Load(); s != nil {
				s.Reload()
			}
			return p.config.certificates(now)
		})
	})
}
