package server

import (
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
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

// inspection remembers the valid certificates of a node. Every watch asks for the status, and
// reading certificates costs far more than the rest of it.
type inspection struct {
	mu    sync.Mutex
	files []os.FileInfo // as they were before list was read; an element is nil for a missing file
	list  []core.CertificateStatus
}

// certificates is Config.certificates. It reads the files again only if one has changed, or if a
// certificate is not valid.
func (i *inspection) certificates(c *Config, now time.Time) []core.CertificateStatus {
	all := []secure.Files{c.APITLS.Files, c.Routes.TLS.Files}
	for _, transport := range c.Transports {
		all = append(all, c.tlsOf(transport).Files)
	}
	var files []os.FileInfo
	for _, f := range all {
		for _, path := range [...]string{f.Cert, f.Key, f.CA} {
			if path != "" {
				info, _ := os.Stat(path) // Config.certificates reports the error
				files = append(files, info)
			}
		}
	}
	isInvalid := func(s core.CertificateStatus) bool {
		ends, _ := time.Parse(time.RFC3339, s.Ends) // unknown: long ago
		return s.Error != "" || now.After(ends)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if !slices.EqualFunc(files, i.files, isUnchanged) || slices.ContainsFunc(i.list, isInvalid) {
		i.files, i.list = files, c.certificates(now)
	}
	return slices.Clone(i.list)
}

func isUnchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() &&
		a.Mode() == b.Mode()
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
