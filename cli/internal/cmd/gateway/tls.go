package gateway

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// security has the credentials of both sides of the gateway.
type security struct {
	api    secure.API
	server *secure.Server // for clients; nil: no TLS
	dialer *secure.Dialer // for connections to nodes; nil: no TLS
	log    *slog.Logger
}

// loadSecurity reads the files that the flags name.
func loadSecurity(c *cli.Context, log *slog.Logger) (s security, err error) {
	s = security{api: tlsflags.API(c), log: log}
	if s.server, err = s.api.Load(log); err != nil {
		return s, exit.Usagef("TLS for clients: %w", err)
	}
	s.dialer, err = tlsflags.Dialer(c, log)
	return s, err
}

// clientConfig returns a configuration for connections to the nodes, without endpoints.
func (s security) clientConfig() (c client.Config) {
	if s.dialer != nil {
		c.Dial = s.dialer.Dial
	}
	return c
}

// watch handles SIGHUP, and warns of certificates, until ctx ends. wait waits for that.
func (s security) watch(ctx context.Context) (wait func()) {
	var running sync.WaitGroup
	hangups := program.Hangups()
	running.Go(func() { secure.Watch(ctx, s.log, hangups, s.reload) })
	return running.Wait
}

// reload reads all files and describes them.
func (s security) reload(now time.Time) []core.CertificateStatus {
	list := s.api.Inspect(now)
	if s.server != nil {
		s.server.Reload()
	}
	if s.dialer != nil {
		s.dialer.Reload()
		list = append(list, s.dialer.Inspect(now)...)
	}
	return list
}
