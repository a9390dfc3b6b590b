package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// Dialer connects to the APIs of nodes by TLS. Its methods may be called from several goroutines.
type Dialer struct {
	source *source
	name   string
}

// NewDialer reads the files of a client. Without CA it trusts the authorities of the system;
// without Cert and Key it presents no certificate. A server's certificate has to be valid for name
// or, if that is empty, for the host of its address. log may be nil.
func NewDialer(f Files, name string, log *slog.Logger) (*Dialer, error) {
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("options tls.cert and tls.key: set both or neither")
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	source, err := newSource(f, CheckClient, log)
	if err != nil {
		return nil, err
	}
	return &Dialer{source: source, name: name}, nil
}

// CheckClient returns an error unless a client may use the certificate.
func CheckClient(c *x509.Certificate) error {
	if !allows(c, x509.ExtKeyUsageClientAuth) {
		return errors.New("it is a server's certificate: its key usage lacks clientAuth")
	}
	return nil
}

// Reload reads the files without waiting for the next connection.
func (d *Dialer) Reload() { d.source.current() }

// Inspect is API.Inspect for the files of a client.
func (d *Dialer) Inspect(now time.Time) []core.CertificateStatus {
	return d.source.files.inspect(CheckClient, now)
}

// Config reads the files and returns a configuration with their content.
func (d *Dialer) Config() *tls.Config {
	creds := d.source.current()
	return &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: d.name, RootCAs: creds.authorities,
		// Config.Certificates would silently withhold a certificate of an unknown authority.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &creds.certificate, nil
		},
	}
}

// Dial connects to host:port, or to one address of a host, host@ip:port. It fits the field Dial of
// a client's Config.
func (d *Dialer) Dial(ctx context.Context, address string) (net.Conn, error) {
	return dial(ctx, address, d.Config())
}

func dial(ctx context.Context, address string, c *tls.Config) (net.Conn, error) {
	raw, err := lookup.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return Handshake(ctx, raw, address, c)
}

// errPlain is returned for a server that answers a handshake with something else.
var errPlain = trouble.ErrNoTLS

// Handshake begins TLS as a client on a connection to host:port. The default of c.ServerName is the
// host; see also WithEndpoints. After an error the connection is closed.
func Handshake(ctx context.Context, raw net.Conn, address string, c *tls.Config) (net.Conn, error) {
	if c.ServerName == "" {
		c = c.Clone()
		name := lookup.ServerName(ctx, address)
		c.ServerName, _, _ = net.SplitHostPort(name) // without a name the handshake fails
		acceptHosts(c, vouchingHosts(ctx, name))
	}
	conn := tls.Client(raw, c)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		if errors.As(err, new(tls.RecordHeaderError)) {
			err = errPlain
		}
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
	}
	return clientConn{conn}, nil
}

// clientConn is a connection whose Close does not block.
type clientConn struct{ *tls.Conn }

// Close omits the closing alert, which waits for seconds if the server does not read.
func (c clientConn) Close() error { return c.NetConn().Close() }

// DialNode connects a node to the API of another, and presents the node's certificate. It accepts
// a certificate for the host from the authorities of the system, of a.CA or of the files peerCAs,
// and that of any node from peerCAs. The node's own certificate needs no authority, so nodes that
// share one reach each other without a.CA. In the mode Optional the other node may have no TLS yet.
func (a API) DialNode(ctx context.Context, address string, peerCAs []string) (net.Conn, error) {
	own, err := a.credentials()
	if err != nil {
		return nil, err
	}
	all, err := x509.SystemCertPool()
	if err != nil {
		all = x509.NewCertPool()
	}
	addAuthorities(all, append([]string{a.CA}, peerCAs...))
	all.AddCert(own.certificate.Leaf)
	peers := x509.NewCertPool()
	addAuthorities(peers, peerCAs)
	host, _, _ := net.SplitHostPort(lookup.ServerName(ctx, address)) // dial reports an invalid address
	c := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}
	c.VerifyConnection = func(state tls.ConnectionState) error { // replaces the skipped verification
		if namesNode(state) == nil && verifyChain(state, peers, "") == nil {
			return nil
		}
		return verifyChain(state, all, host)
	}
	if CheckClient(own.certificate.Leaf) == nil {
		c.Certificates = []tls.Certificate{own.certificate}
	}
	conn, err := dial(ctx, address, c)
	if a.Mode == Optional && errors.Is(err, errPlain) {
		return lookup.Dial(ctx, address)
	}
	return conn, err
}

// addAuthorities adds the certificates of those files that can be read.
func addAuthorities(pool *x509.CertPool, paths []string) {
	for _, path := range paths {
		if text, err := readFile(path); err == nil {
			pool.AppendCertsFromPEM([]byte(text))
		}
	}
}

// verifyChain verifies the certificate of a server, and its host unless that is empty.
func verifyChain(state tls.ConnectionState, roots *x509.CertPool, host string) error {
	_, err := state.PeerCertificates[0].Verify(verifyOptions(state.PeerCertificates, roots, host))
	return err
}

// verifyOptions returns the options that verify the first certificate of a chain by the others.
func verifyOptions(
	chain []*x509.Certificate, roots *x509.CertPool, host string,
) x509.VerifyOptions {
	options := x509.VerifyOptions{Roots: roots, DNSName: host, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	return options
}
