package repair

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/cli/internal/process/container"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

const maxAnswerBytes = 64 << 10

// ReadyOptions are the options of the command.
type ReadyOptions struct {
	program.Streams
	Address   string
	Cert, Key string       // the files of the server; empty: no TLS
	Client    secure.Files // a certificate to present if the server's own is not accepted
	Timeout   time.Duration
	Live      bool // ask only whether the server runs
	Safe      bool // ask also whether any one node may be destroyed

	inContainer bool // the server of this container supplies Address, Cert and Key
}

// NewReady returns the command that asks a node or gateway whether it is ready for requests. It is
// the health check of the container image, which contains no other program.
func NewReady(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "ready", ArgsUsage: "[ADDRESS]", Usage: "check that a local node or gateway is ready",
		Description: "Requests /readyz. The exit code is 0 if the server is ready, 5 if it is not,\n" +
			"and 2 without an answer. The command takes the flags, the environment and the\n" +
			"configuration file of a node, and derives the address and the certificate from them;\n" +
			"--id is 1 by default. With mutual TLS, a server whose certificate is not valid for\n" +
			"clients needs --tls.cert and --tls.key.\n\n" +
			"  tidelock ready --config /etc/tidelock/tidelock.ini\n" +
			"  tidelock ready 127.0.0.1:8001\n" +
			"  tidelock ready --container    (the health check of the image)",
		Flags: append(flags(), &cli.DurationFlag{
			Name: "timeout", Value: client.DefaultTimeout, EnvVars: []string{"RAFT_TIMEOUT"},
			Usage: "`TIME` limit of the request, which is not retried",
		}, &cli.BoolFlag{
			Name: "live", Usage: "request /livez, which a node also passes while it waits for its cluster",
		}, &cli.BoolFlag{
			Name: "safe", Usage: "request /safez, which passes only if every machine tolerates a failure",
		}, &cli.BoolFlag{
			Name:  "container",
			Usage: "in the image: ask the running node or gateway for its address and certificate",
		}),
		Action: func(c *cli.Context) error {
			o, err := parseReady(s, c)
			if err != nil {
				return err
			}
			return runReady(c.Context, o)
		},
	}
}

// flags returns the flags of a node, and those for the certificate of a client.
func flags() []cli.Flag {
	return append(node.Flags(), slices.DeleteFunc(tlsflags.Client(), func(f cli.Flag) bool {
		return f.Names()[0] != "tls.cert" && f.Names()[0] != "tls.key"
	})...)
}

func parseReady(s program.Streams, c *cli.Context) (ReadyOptions, error) {
	o := ReadyOptions{
		Streams: s, Timeout: c.Duration("timeout"), Live: c.Bool("live"), Safe: c.Bool("safe"),
		Client:      secure.Files{Cert: c.String("tls.cert"), Key: c.String("tls.key")},
		inContainer: c.Bool("container"),
	}
	if o.Live && o.Safe {
		return o, exit.Usagef("--live and --safe exclude each other")
	}
	if c.NArg() > 1 {
		return o, exit.Usagef("ready: wrong number of arguments: got %d, want [ADDRESS]", c.NArg())
	}
	if o.Timeout <= 0 {
		return o, exit.Usagef("--timeout must be positive, got %v", o.Timeout)
	}
	if o.inContainer && c.NArg() > 0 {
		return o, exit.Usagef("--container and ADDRESS exclude each other")
	}
	if o.inContainer {
		return o, nil
	}
	config, err := node.Options{Streams: s}.Config(c) // sets the flags that the file has
	if err != nil {
		return o, err
	}
	address := cmp.Or(c.Args().First(), c.String("api.http.listen"), config.APIListen)
	if address == "" {
		if len(config.Discovery.Names) == 0 {
			config.ID = cmp.Or(config.ID, 1)
		}
		config.Services, config.Webhooks = nil, nil // a node outlives a fault in their files
		if config, err = config.Complete(); err != nil {
			return o, node.ExitError(err)
		}
		address = config.APIListen
	}
	o.Cert, o.Key = c.String("api.tls.cert"), c.String("api.tls.key")
	o.Address, err = local(address)
	return o, err
}

// local returns the address at which this host reaches a server that listens on address.
func local(address string) (string, error) {
	host, port, err := net.SplitHostPort(args.Address(address))
	if err != nil {
		return "", exit.Usagef("ready: %q is not host:port", address)
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port), nil
}

func runReady(ctx context.Context, o ReadyOptions) error {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if o.inContainer {
		return probeContainer(ctx, o)
	}
	return probe(ctx, o)
}

// probeContainer probes the server of this container. It never tries a default address, at which
// another node may answer.
func probeContainer(ctx context.Context, o ReadyOptions) error {
	server, err := container.Ask(ctx)
	switch {
	case err != nil:
		err = fmt.Errorf("no node or gateway with %s=1 answers in this container: %w",
			container.Variable, err)
		return exit.Mark(err, client.ErrUnavailable)
	case server.Address == "" && o.Live: // as /livez does while a node loads its state
		_, err = fmt.Fprintln(o.Out, "OK the server of this container is live, and is starting")
		return err
	case server.Address == "":
		return exit.Mark(errors.New("the server of this container is starting"), exit.ErrUnhealthy)
	}
	o.Cert, o.Key, o.Client = server.TLS.Cert, server.TLS.Key, cmp.Or(o.Client, server.Client)
	if o.Address, err = local(server.Address); err != nil {
		return err
	}
	return probe(ctx, o)
}

// probe requests the health check at o.Address.
func probe(ctx context.Context, o ReadyOptions) (err error) {
	transport, url := &http.Transport{DisableKeepAlives: true}, "http://"+o.Address
	if o.Cert != "" {
		if transport.TLSClientConfig, err = pinned(o); err != nil {
			return err
		}
		url = "https://" + o.Address
	}
	path, state := "/readyz", "ready"
	if o.Live {
		path, state = "/livez", "live"
	} else if o.Safe {
		path, state = "/safez", "safe"
	}
	var hasAnswered atomic.Bool
	trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { hasAnswered.Store(true) }}
	request, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), http.MethodGet,
		url+path, nil)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	response, err := transport.RoundTrip(request)
	if err != nil && hasAnswered.Load() && ctx.Err() == nil {
		return exit.Mark(fmt.Errorf("%s answers, but not in HTTP: ready needs the address of a server "+
			"that runs the API http; see --api", o.Address), client.ErrUnavailable)
	}
	if err != nil {
		return exit.Mark(fmt.Errorf("%s does not answer: %w", url, err), client.ErrUnavailable)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s is not %s: %s", url, state, reasons(response))
		if response.StatusCode == http.StatusBadRequest && o.Cert == "" {
			err = fmt.Errorf("%w; if the server has TLS, pass its --config", err)
		}
		return exit.Mark(err, exit.ErrUnhealthy)
	}
	_, err = quote.Fprintf(o.Out, "OK %s is %s\n", url, state)
	return err
}

// pinned returns a configuration that trusts only the certificate of the server itself. If the
// server asks for a certificate, it presents the first whose authority the server accepts: the
// server's own, if that is valid for clients, or o.Client.
func pinned(o ReadyOptions) (*tls.Config, error) {
	pair, err := secure.Files{Cert: o.Cert, Key: o.Key}.KeyPair()
	if err != nil {
		return nil, exit.Usagef("--api.tls.cert: %w", err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	if secure.CheckClient(pair.Leaf) == nil {
		config.Certificates = append(config.Certificates, pair)
	}
	if o.Client.Cert != "" {
		other, err := o.Client.KeyPair()
		if err != nil {
			return nil, exit.Mark(err, exit.ErrUsage)
		}
		config.Certificates = append(config.Certificates, other)
	}
	config.RootCAs.AddCert(pair.Leaf)
	if names := pair.Leaf.DNSNames; len(names) > 0 {
		config.ServerName = names[0]
	} else if ips := pair.Leaf.IPAddresses; len(ips) > 0 {
		config.ServerName = ips[0].String()
	}
	return config, nil
}

// reasons returns the checks of an answer that have failed, or else its status.
func reasons(response *http.Response) string {
	var answer struct{ Checks []api.Check }
	if json.NewDecoder(io.LimitReader(response.Body, maxAnswerBytes)).Decode(&answer) != nil {
		return response.Status
	}
	var failed []string
	for _, check := range answer.Checks {
		if !check.OK {
			failed = append(failed, check.Message)
		}
	}
	return cmp.Or(strings.Join(failed, "; "), response.Status)
}
