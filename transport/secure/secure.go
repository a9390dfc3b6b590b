// Package secure authenticates nodes by mutual TLS, for all transports. An authority signs the
// certificates of one cluster. For TLS between clients and nodes, see API and Dialer.
//
// The certificate of node N has the DNS name node-N among its subject alternative names. Other
// names and the host are not checked, so a node may move to another host. A dialler accepts only
// the certificate of the node that it dials. The other side requires a certificate that names a
// node; the transport then checks with Verify that it is the node of the hello. A certificate
// whose key usage is for clients only is never that of a node, whatever its names. A certificate
// with SharedName is that of every node.
//
// The files are read for each new connection, and used when their content has changed, because the
// time and the size of a file do not show every change. Open connections are not affected. Invalid
// files, such as a new certificate with an old key, are logged, and the previous credentials stay
// in use.
package secure

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Name returns the DNS name in a node's certificate.
func Name(node core.NodeID) string { return fmt.Sprintf("node-%d", node) }

// ErrStranger is returned for the certificate of another node.
var ErrStranger = errors.New("secure: certificate is for another node")

// Verify returns an error unless the other side's verified certificate names the node.
func Verify(state tls.ConnectionState, node core.NodeID) error {
	if len(state.PeerCertificates) == 0 {
		return fmt.Errorf("%w: got none, want %s", ErrStranger, Name(node))
	}
	return names(state.PeerCertificates[0], node)
}

func names(certificate *x509.Certificate, node core.NodeID) error {
	for _, name := range certificate.DNSNames {
		if name == Name(node) || name == SharedName {
			return checkServer(certificate)
		}
	}
	return fmt.Errorf("%w: got %q, want %s", ErrStranger, certificate.DNSNames, Name(node))
}

// namesNode returns an error unless the certificate names a node.
func namesNode(state tls.ConnectionState) error {
	if err := checkServer(state.PeerCertificates[0]); err != nil {
		return fmt.Errorf("%w: %w", ErrStranger, err)
	}
	for _, name := range state.PeerCertificates[0].DNSNames {
		if strings.HasPrefix(name, "node-") || name == SharedName {
			return nil
		}
	}
	return fmt.Errorf("%w: got %q, want node-N", ErrStranger, state.PeerCertificates[0].DNSNames)
}

// Identity holds a node's credentials and reloads them when their files change. Its methods may be
// called from several goroutines.
type Identity struct{ *source }

// Load reads the files of a node. An error names the invalid option.
func Load(f Files, node core.NodeID, log *slog.Logger) (*Identity, error) {
	if err := f.requireAll(); err != nil {
		return nil, err
	}
	source, err := newSource(f, func(c *x509.Certificate) error { return names(c, node) }, log)
	if err != nil {
		return nil, err
	}
	// A node without peers runs with a server's certificate; Inspect reports it. It must not replace
	// one with which the node can dial.
	if CheckClient(source.creds.certificate.Leaf) == nil {
		source.fits = func(c *x509.Certificate) error { return checkPeer(c, node) }
	}
	return &Identity{source}, nil
}

// IsShared reports whether the certificate in use has SharedName.
func (d *Identity) IsShared() bool { return isShared(d.current().certificate.Leaf) }

// checkPeer returns an error unless a node can both accept and dial with the certificate.
func checkPeer(c *x509.Certificate, node core.NodeID) error {
	return cmp.Or(names(c, node), CheckClient(c))
}

// Server returns the configuration of the side that is dialled. It disables the resumption of
// sessions, so that each connection is authenticated.
func (d *Identity) Server(protocols ...string) *tls.Config { return d.server(namesNode, protocols) }

// verifyFunc checks the names of the other side, whose chain of certificates is verified.
type verifyFunc = func(tls.ConnectionState) error

func (d *Identity) server(verify verifyFunc, protocols []string) *tls.Config {
	base := &tls.Config{MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true}
	base.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		creds := d.current()
		c := base.Clone()
		c.GetConfigForClient = nil
		c.Certificates, c.ClientCAs = []tls.Certificate{creds.certificate}, creds.authorities
		c.ClientAuth, c.VerifyConnection = tls.RequireAndVerifyClientCert, verify
		c.NextProtos = protocols
		return c, nil
	}
	return base
}

// Client returns the configuration of the side that dials a node.
func (d *Identity) Client(to core.NodeID, protocols ...string) *tls.Config {
	return d.client(Name(to), func(s tls.ConnectionState) error { return Verify(s, to) }, protocols)
}

// client returns a configuration that accepts a certificate for the name, or the shared one, if
// verify accepts it too. Package tls alone would accept only the name. Both callbacks make the
// whole check, so that a transport may replace one of them with its own.
func (d *Identity) client(name string, verify verifyFunc, protocols []string) *tls.Config {
	creds := d.current()
	check := func(state tls.ConnectionState) error {
		host := name
		if name == SharedName || isShared(state.PeerCertificates[0]) {
			host = "" // left to verify
		}
		if err := verifyChain(state, creds.authorities, host); err != nil {
			return &tls.CertificateVerificationError{
				UnverifiedCertificates: state.PeerCertificates, Err: err,
			}
		}
		return verify(state)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: name, RootCAs: creds.authorities,
		Certificates: []tls.Certificate{creds.certificate}, NextProtos: protocols,
		InsecureSkipVerify: true, VerifyConnection: check,
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error {
			chain, err := x509.ParseCertificates(slices.Concat(raw...))
			if err != nil {
				return err
			}
			return check(tls.ConnectionState{PeerCertificates: chain})
		},
	}
}
