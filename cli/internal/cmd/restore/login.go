package restore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

const (
	// requestTime bounds a request to the node, whose cluster may be busy or electing a leader.
	requestTime = 30 * time.Second
	// renewPeriod is the time between two renewals of the recovery token.
	renewPeriod = nodedir.RecoveryTokenTime / 5
)

// withLogin calls do with a client that is an admin by the recovery token of a data directory.
func (r online) withLogin(
	ctx context.Context, dir string, do func(connect.Options, *client.Client) error,
) error {
	token, release, err := keepToken(ctx, dir, func(err error) {
		quote.Fprintf(r.Err, "warning: the recovery token was not renewed: %v\n", err)
	})
	if err != nil {
		return err
	}
	defer release()
	o := r.connection(&core.Credentials{Token: token})
	return o.WithDirectory(func(to *client.Client) error { return do(o, to) })
}

// keepToken writes a recovery token, and renews it until release deletes it.
func keepToken(
	ctx context.Context, dir string, warn func(error),
) (token string, release func(), err error) {
	fsys := vfs.OS()
	if _, err = nodedir.WriteRecoveryToken(fsys, dir, time.Now().UnixNano()); err == nil {
		token, err = nodedir.ReadRecoveryToken(fsys, dir, time.Now().UnixNano())
	}
	if err != nil {
		return "", nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() { // ended by release
		for sleep.For(ctx, renewPeriod) == nil {
			if err := nodedir.RenewRecoveryToken(fsys, dir, token, time.Now().UnixNano()); err != nil {
				warn(err)
			}
		}
	})
	return token, func() {
		cancel()
		renewing.Wait()
		_ = fsys.Remove(filepath.Join(dir, nodedir.RecoveryTokenName)) // otherwise it expires
	}, nil
}

// checkLogin returns an error if this process cannot connect to the client port of the node.
func (r online) checkLogin(ctx context.Context) error {
	return r.connection(nil).WithDirectory(func(to *client.Client) error {
		var err error
		failure := poll(ctx, startTime, func() (bool, error) { // the port opens after that of discovery
			_, err = to.Status(ctx, r.localAPI())
			return err == nil, nil
		})
		if err != nil && ctx.Err() == nil {
			return exit.Mark(fmt.Errorf("cannot connect to the node on this host (with TLS, this "+
				"command needs the same [api.tls] as the node): %w", err), client.ErrUnavailable)
		}
		return cmp.Or(failure, ctx.Err())
	})
}

// connection returns the way to the node on this host. Only that node knows its recovery token, so
// every address leads there, and the node forwards the requests.
func (r online) connection(credentials *core.Credentials) connect.Options {
	o := connect.Options{
		Env: r.env, Endpoints: []connect.Endpoint{{Address: r.localAPI()}}, Timeout: requestTime,
	}
	o.Connect = func(c client.Config) (connect.Client, error) {
		c.Credentials, c.Dial = credentials, func(ctx context.Context, _ string) (net.Conn, error) {
			return r.dialNode(ctx, r.localAPI(), r.APITLS)
		}
		return r.env.Connect(c)
	}
	return o
}

// localAPI returns the client address of the node on this host.
func (r online) localAPI() string {
	host, port, _ := net.SplitHostPort(r.APIListen) // Complete has checked it
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = defaults.Bind
	}
	return net.JoinHostPort(host, port)
}

// dialNode connects to a node that has these files. Its certificate need not name the address, so
// the certificate itself is compared. It is also that of the client, unless RAFT_TLS_CERT is set.
func (r online) dialNode(ctx context.Context, address string, files secure.API) (net.Conn, error) {
	if files.Cert == "" {
		return r.dial(ctx, address)
	}
	own, err := files.KeyPair()
	if err != nil {
		return nil, err
	}
	config := &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: "localhost", InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if !bytes.Equal(s.PeerCertificates[0].Raw, own.Certificate[0]) {
				return errors.New("the node presents another certificate than " + files.Cert)
			}
			return nil
		},
	}
	if files.Mode == secure.Mutual {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := secure.Files{
				Cert: cmp.Or(os.Getenv("RAFT_TLS_CERT"), files.Cert),
				Key:  cmp.Or(os.Getenv("RAFT_TLS_KEY"), files.Key),
			}.KeyPair()
			return &pair, err
		}
	}
	conn, err := r.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return secure.Handshake(ctx, conn, address, config)
}

// dial connects to an address on the network of the nodes.
func (r online) dial(ctx context.Context, address string) (net.Conn, error) {
	if r.Discovery.Dial != nil {
		return r.Discovery.Dial(ctx, address)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
