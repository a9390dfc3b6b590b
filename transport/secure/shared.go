package secure

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
)

// SharedName is the DNS name of a certificate that all nodes of a cluster share. It stands for any
// id.
const SharedName = "any-node.tidelock.invalid"

// ErrNotShared is returned for a certificate that lacks SharedName where that is required.
var ErrNotShared = errors.New("secure: certificate is not the shared one of the nodes")

// isShared reports whether a certificate has SharedName. A wildcard does not count.
func isShared(c *x509.Certificate) bool { return slices.Contains(c.DNSNames, SharedName) }

// checkShared returns an error unless any node can both accept and dial with the certificate.
func checkShared(c *x509.Certificate) error {
	if !isShared(c) {
		return fmt.Errorf("%w: got %q, want %s", ErrNotShared, c.DNSNames, SharedName)
	}
	return errors.Join(checkServer(c), CheckClient(c))
}

// Shared holds the credentials for connections on which both sides need SharedName, and reloads
// them when their files change. Its methods may be called from several goroutines.
type Shared struct{ identity Identity }

// LoadShared reads the files of a node. An error names the invalid option. It matches ErrNotShared
// for the certificate of a single node.
func LoadShared(f Files, log *slog.Logger) (*Shared, error) {
	if err := f.requireAll(); err != nil {
		return nil, err
	}
	source, err := newSource(f, checkShared, log)
	if err != nil {
		return nil, err
	}
	return &Shared{Identity{source}}, nil
}

// Server returns the configuration of the side that is dialled.
func (s *Shared) Server() *tls.Config { return s.identity.server(verifyShared, nil) }

// Client returns the configuration of the side that dials.
func (s *Shared) Client() *tls.Config { return s.identity.client(SharedName, verifyShared, nil) }

func verifyShared(state tls.ConnectionState) error { return checkShared(state.PeerCertificates[0]) }
