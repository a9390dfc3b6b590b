package connect

import (
	"context"
	"net"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// parseTLS reads the flags for TLS. If any is set, all clients of Connect use TLS.
func (o *Options) parseTLS(c *cli.Context) error {
	dialer, err := tlsflags.Dialer(c, nil)
	if dialer == nil {
		return err
	}
	connect, dial := o.Connect, dialer.Dial
	seen := new(commonCertificate)
	o.advice.files, o.advice.serverName = tlsflags.ClientFiles(c), c.String("tls.name")
	if o.advice.serverName == "" {
		o.advice.certificate = seen
	}
	if given := o.Addresses(); len(given) > 0 { // a command may make a client for a learned address
		dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dialer.Dial(secure.WithEndpoints(ctx, given), address)
			if err == nil {
				seen.add(conn, address, given)
			}
			return conn, err
		}
	}
	o.TLS, o.Connect = dialer, func(config client.Config) (Client, error) {
		config.Dial = dial
		return connect(config)
	}
	return nil
}
