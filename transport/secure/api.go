package secure

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Mode determines which clients a server accepts.
type Mode string

// The modes. In all of them, a certificate that a client presents has to be valid.
const (
	Required Mode = "required" // clients use TLS; the default
	Mutual   Mode = "mutual"   // clients use TLS and present a certificate
	Optional Mode = "optional" // clients without TLS are served as well
)

// API configures TLS for the clients of a node or a gateway. The zero value means no TLS. CA is
// optional: without it, clients are not asked for certificates.
type API struct {
	Files
	Mode Mode
}

// Validate checks the mode and the files.
func (a API) Validate() error {
	_, err := a.Load(slog.New(slog.DiscardHandler))
	return err
}

// Load reads the files. It returns nil for the zero API.
func (a API) Load(log *slog.Logger) (*Server, error) {
	switch {
	case a == API{}:
		return nil, nil
	case !slices.Contains([]Mode{"", Required, Mutual, Optional}, a.Mode):
		return nil, fmt.Errorf("option tls.mode: must be required, mutual or optional, got %q", a.Mode)
	case a.Cert == "" || a.Key == "":
		return nil, errors.New("options tls.cert and tls.key: both are required for TLS")
	case a.Mode == Mutual && a.CA == "":
		return nil, errors.New("option tls.ca: is required in mode mutual")
	}
	source, err := newSource(a.Files, checkServer, log)
	if err != nil {
		return nil, err
	}
	return &Server{source: source, mode: a.Mode}, nil
}

// Inspect reads the files and returns when the certificates expire, and why they are invalid. It
// returns nil if no file is named.
func (a API) Inspect(now time.Time) []core.CertificateStatus { return a.inspect(checkServer, now) }

// inspect describes the files that are named, on either side of a client's connection.
func (f Files) inspect(
	fits func(*x509.Certificate) error, now time.Time,
) (list []core.CertificateStatus) {
	if !f.Enabled() {
		return nil
	}
	own := core.CertificateStatus{File: absolute(cmp.Or(f.Cert, f.CA)), Clients: true}
	c, err := f.readValid(fits)
	if err != nil {
		own.Error = err.Error()
		return append(list, own)
	}
	if f.Cert != "" {
		describe(&own, certificates([]byte(c[0])), now)
		list = append(list, own)
	}
	if f.CA == "" {
		return list
	}
	// An expired authority beside a valid one is taken for one that has been replaced.
	all := certificates([]byte(c[2]))
	valid := slices.DeleteFunc(slices.Clone(all), func(c *x509.Certificate) bool {
		return now.After(c.NotAfter)
	})
	if len(valid) > 0 {
		all = valid
	}
	authority := core.CertificateStatus{File: absolute(f.CA), Clients: true}
	describe(&authority, all, now)
	return append(list, authority)
}

// Server holds the credentials that a server uses with its clients. Its methods may be called from
// several goroutines.
type Server struct {
	source *source
	mode   Mode
}

// Mode returns the mode.
func (s *Server) Mode() Mode { return cmp.Or(s.mode, Required) }

// AllowsPlain reports whether clients without TLS are served.
func (s *Server) AllowsPlain() bool { return s.mode == Optional }

// Reload reads the files without waiting for the next connection.
func (s *Server) Reload() { s.source.current() }

// Config reads the files and returns the configuration for one connection. Sessions are not
// resumed, so that each connection is verified with the current authorities.
func (s *Server) Config() *tls.Config {
	creds := s.source.current()
	c := &tls.Config{
		MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{creds.certificate}, ClientCAs: creds.authorities,
	}
	if s.mode == Mutual {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	} else if creds.authorities != nil {
		c.ClientAuth = tls.VerifyClientCertIfGiven
	}
	return c
}

// User returns the common name of the client's verified certificate, or "" if there is none. The
// certificate that the nodes share names no user, whatever its common name.
func User(state tls.ConnectionState) string {
	if len(state.VerifiedChains) == 0 || isShared(state.VerifiedChains[0][0]) {
		return ""
	}
	return state.VerifiedChains[0][0].Subject.CommonName
}

// checkServer returns an error unless a server may use the certificate.
func checkServer(c *x509.Certificate) error {
	if !allows(c, x509.ExtKeyUsageServerAuth) {
		return errors.New("it is a client's certificate: its key usage lacks serverAuth")
	}
	return nil
}

// allows reports whether a certificate may be used for a purpose.
func allows(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 ||
		slices.Contains(c.ExtKeyUsage, usage) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}
