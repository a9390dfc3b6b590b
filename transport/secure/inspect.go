package secure

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Inspect reads the files of a node and returns when the certificates expire, and why other nodes
// would refuse them. It returns nil if no file is named.
func (f Files) Inspect(node core.NodeID, now time.Time) []core.CertificateStatus {
	if !f.Enabled() {
		return nil
	}
	own := core.CertificateStatus{File: absolute(f.Cert)}
	authority := core.CertificateStatus{File: absolute(f.CA)}
	c, err := f.readValid(func(c *x509.Certificate) error { return checkPeer(c, node) })
	if err = cmp.Or(f.requireAll(), err); err != nil {
		own.Error = err.Error()
		return []core.CertificateStatus{own}
	}
	chain := certificates([]byte(c[0]))
	describe(&own, chain, now)
	signer := signerOf(chain[len(chain)-1], certificates([]byte(c[2])))
	if signer == nil {
		own.Error = fmt.Sprintf("none of the authorities in %s has signed it", authority.File)
		own.UnsignedBy = authority.File
		return []core.CertificateStatus{own}
	}
	describe(&authority, []*x509.Certificate{signer}, now)
	return []core.CertificateStatus{own, authority}
}

// ReadCertificates returns the certificates in a PEM file.
func ReadCertificates(path string) ([]*x509.Certificate, error) {
	text, err := readFile(path)
	return certificates([]byte(text)), err
}

// readValid reads the files, and checks that they can be parsed and that a certificate fits.
func (f Files) readValid(fits func(*x509.Certificate) error) (contents, error) {
	c, err := f.read()
	if err != nil {
		return c, err
	}
	creds, err := f.parse(c)
	if err != nil || f.Cert == "" {
		return c, err
	}
	return c, fits(creds.certificate.Leaf)
}

// certificates returns the certificates in a PEM file. It ignores everything else.
func certificates(text []byte) (list []*x509.Certificate) {
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return list
		}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			list = append(list, c)
		}
	}
}

// signerOf returns the authority that has signed c or is equal to c, or nil. If there are several,
// as after a renewal with the old key, it returns the one that expires last.
func signerOf(c *x509.Certificate, authorities []*x509.Certificate) (last *x509.Certificate) {
	for _, a := range authorities {
		if (c.Equal(a) || c.CheckSignatureFrom(a) == nil) &&
			(last == nil || a.NotAfter.After(last.NotAfter)) {
			last = a
		}
	}
	return last
}

// describe sets when the first of the certificates expires, and an error if one is not valid now.
func describe(s *core.CertificateStatus, list []*x509.Certificate, now time.Time) {
	first := list[0]
	for _, c := range list {
		if c.NotAfter.Before(first.NotAfter) {
			first = c
		}
		if now.Before(c.NotBefore) {
			s.Error = "is not valid before " + c.NotBefore.UTC().Format(time.RFC3339)
		}
	}
	s.Begins = first.NotBefore.UTC().Format(time.RFC3339)
	s.Ends = first.NotAfter.UTC().Format(time.RFC3339)
	if now.After(first.NotAfter) {
		s.Error = "expired at " + s.Ends
	}
}

// absolute returns the absolute path, if possible.
func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}
