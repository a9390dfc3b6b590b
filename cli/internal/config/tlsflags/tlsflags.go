// Package tlsflags has the flags for TLS between clients and nodes, and between nodes.
package tlsflags

import (
	"log/slog"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Server returns the flags of a command that serves clients.
func Server() []cli.Flag {
	return program.Flags("TLS",
		args.Input(text("api.tls.cert", "no TLS", "certificate `FILE` presented to clients")),
		args.Input(text("api.tls.key", "", "private key `FILE` of the certificate")),
		args.Input(text("api.tls.ca", "none", "CA `FILE` for verifying clients (mTLS)")),
		text("api.tls.mode", "required", "TLS `MODE`: required, mutual (mTLS: needs a client "+
			"certificate) or optional (also serves plain text)"),
		&cli.BoolFlag{
			Name: "insecure", EnvVars: []string{"RAFT_INSECURE"},
			Usage: "serve other hosts without TLS, and without a login while access control is off; " +
				"any of them may then read and change all data",
		},
	)
}

// API returns the values of the flags for TLS among those of Server.
func API(c *cli.Context) secure.API {
	return secure.API{Files: files(c, "api.tls"), Mode: mode(c, "api.tls")}
}

// Transport returns the flags of a node for TLS with its peers.
func Transport() []cli.Flag {
	return program.Flags("TLS",
		args.Input(text("transport.tls.cert", "no TLS",
			"certificate `FILE` for node-ID, for mTLS between nodes")),
		args.Input(text("transport.tls.key", "", "private key `FILE` of the certificate")),
		args.Input(text("transport.tls.ca", "", "CA `FILE` for verifying nodes")),
		text("transport.tls.mode", "required", "TLS `MODE`: required, optional (also accepts "+
			"plain text) or off (lets a node give up TLS)"),
	)
}

// Peers returns the values of the flags of Transport.
func Peers(c *cli.Context) secure.Peers {
	return secure.Peers{Files: files(c, "transport.tls"), Mode: mode(c, "transport.tls")}
}

// Client returns the flags of a command that connects to nodes.
func Client() []cli.Flag {
	return program.Flags(program.Connection+" over TLS",
		&cli.BoolFlag{
			Name: "tls", EnvVars: []string{"RAFT_TLS"},
			Usage: "connect over TLS; any --tls.* flag implies it",
		},
		args.Input(text("tls.ca", "system roots", "CA `FILE` for verifying nodes")),
		args.Input(text("tls.cert", "none", "certificate `FILE` of this client, for mTLS")),
		args.Input(text("tls.key", "", "private key `FILE` of the certificate")),
		text("tls.name", "that of the endpoint", "`HOST` name expected in node certificates"),
	)
}

// ClientFiles returns the files that the flags of Client name.
func ClientFiles(c *cli.Context) secure.Files { return files(c, "tls") }

// Dialer reads the files that the flags of Client name. It returns nil without TLS. log may be nil.
// The error is exit.ErrUsage.
func Dialer(c *cli.Context, log *slog.Logger) (*secure.Dialer, error) {
	f, name := ClientFiles(c), c.String("tls.name")
	if !c.Bool("tls") && !f.Enabled() && name == "" {
		return nil, nil
	}
	d, err := secure.NewDialer(f, name, log)
	if err != nil {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	return d, nil
}

func mode(c *cli.Context, prefix string) secure.Mode {
	return secure.Mode(strings.ToLower(strings.TrimSpace(c.String(prefix + ".mode"))))
}

func files(c *cli.Context, prefix string) secure.Files {
	return secure.Files{
		Cert: c.String(prefix + ".cert"), Key: c.String(prefix + ".key"), CA: c.String(prefix + ".ca"),
	}
}

func text(name, shown, usage string) *cli.StringFlag {
	variable := "RAFT_" + strings.ToUpper(strings.ReplaceAll(name, ".", "_"))
	return &cli.StringFlag{Name: name, DefaultText: shown, Usage: usage, EnvVars: []string{variable}}
}
