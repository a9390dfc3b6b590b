package whole

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Year is how long a certificate lasts unless it is meant to expire.
const Year = 365 * 24 * time.Hour

// DialFunc connects to an address.
type DialFunc = func(ctx context.Context, address string) (net.Conn, error)

// Authority issues the certificates of nodes, for peers and clients, in virtual time.
type Authority struct {
	cluster *Cluster
	own     *x509.Certificate
	key     *ecdsa.PrivateKey
}

// NewAuthority returns an authority with a new key.
func NewAuthority(c *Cluster, name string) *Authority {
	a := &Authority{cluster: c}
	a.own, a.key = a.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotAfter: time.Now().Add(Year),
	})
	return a
}

// sign signs a new key. The first certificate signs itself.
func (a *Authority) sign(template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	a.cluster.Check(err)
	parent, signer := a.own, a.key
	if parent == nil {
		parent, signer = template, key
	}
	template.NotBefore = time.Now().Add(-time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	a.cluster.Check(err)
	signed, err := x509.ParseCertificate(der)
	a.cluster.Check(err)
	return signed, key
}

// tlsFiles returns the paths of the credentials of a host.
func (h *Host) tlsFiles() secure.Files {
	base := filepath.Join(h.cluster.Dir, fmt.Sprint("host-", h.IP))
	return secure.Files{Cert: base + ".pem", Key: base + ".key", CA: base + "-ca.pem"}
}

// Issue replaces the certificate and the key of a host. In a Site, it has the shared name.
func (a *Authority) Issue(h *Host, lasts time.Duration) {
	name := secure.Name(h.ID)
	if h.names != nil {
		name = secure.SharedName
	}
	signed, key := a.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		IPAddresses: []net.IP{h.IP.AsSlice()}, NotAfter: time.Now().Add(lasts),
	})
	der, err := x509.MarshalPKCS8PrivateKey(key)
	a.cluster.Check(err)
	a.write(h.tlsFiles().Key, "PRIVATE KEY", der)
	a.write(h.tlsFiles().Cert, "CERTIFICATE", signed.Raw)
}

// Install makes a host trust this authority, and no other.
func (a *Authority) Install(h *Host) { a.write(h.tlsFiles().CA, "CERTIFICATE", a.own.Raw) }

func (a *Authority) write(path, kind string, der []byte) {
	a.cluster.Check(os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
}

// Configure gives a node TLS for peers and clients, with the files of Issue and Install.
func (a *Authority) Configure(c *server.Config) {
	files := a.cluster.Host(c.ID).tlsFiles()
	c.PeerTLS, c.APITLS = secure.Peers{Files: files}, secure.API{Files: files}
	c.APITLS.CA, c.DialAPI = "", a.cluster.Secure(c.DialAPI)
}

// Secure returns a function that dials the client ports of nodes by TLS, if the cluster has an
// Authority, and all other addresses without.
func (c *Cluster) Secure(dial DialFunc) DialFunc {
	if c.Authority == nil {
		return dial
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), CurvePreferences: []tls.CurveID{tls.X25519}}
	config.RootCAs.AddCert(c.Authority.own)
	return func(ctx context.Context, address string) (net.Conn, error) {
		raw, err := dial(ctx, address)
		if err != nil || address != c.apiAddr(netip.MustParseAddrPort(address).Addr()) {
			return raw, err
		}
		return secure.Handshake(ctx, raw, address, config)
	}
}
