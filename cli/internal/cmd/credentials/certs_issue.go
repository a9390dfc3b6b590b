package credentials

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

const (
	// authorityName is the name of the authority's files.
	authorityName = "ca"
	// clockSkew is how long a new certificate has been valid, for machines whose clocks are behind.
	clockSkew = time.Hour
)

// request asks for a certificate in the files name.pem and name.key.
type request struct {
	name     string
	template *x509.Certificate
}

// issued describes a certificate that was written. It is the result in JSON.
type issued struct {
	Cert    string `json:"cert"`
	Key     string `json:"key"`
	Expires string `json:"expires"`
}

func (o options) files(name string) secure.Files {
	path := filepath.Join(o.dir, name)
	return secure.Files{Cert: path + ".pem", Key: path + ".key"}
}

// authority makes the authority. It never replaces one.
func (o options) authority() ([]issued, error) {
	f := o.files(authorityName)
	for _, path := range []string{f.Cert, f.Key} {
		if _, err := os.Lstat(path); err == nil {
			return nil, exit.Usagef("%s exists; use another --dir for a new CA", path)
		}
	}
	if err := vfs.OS().MkdirAll(o.dir); err != nil {
		return nil, err
	}
	done, err := o.sign(request{authorityName, &x509.Certificate{
		Subject: pkix.Name{CommonName: "Tidelock authority " + rand.Text()[:8]},
		IsCA:    true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign,
	}}, nil)
	return []issued{done}, err
}

// issue signs certificates with the authority of the directory.
func (o options) issue(requests ...request) (list []issued, err error) {
	f := o.files(authorityName)
	authority, err := f.KeyPair()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, exit.Usagef("no CA in %s and %s; run tidelock certs init", f.Cert, f.Key)
	case err != nil:
		return nil, exit.Usagef("read CA: %w", errors.Unwrap(err))
	case !authority.Leaf.IsCA:
		return nil, exit.Usagef("%s is not a CA certificate", f.Cert)
	case time.Now().After(authority.Leaf.NotAfter):
		return nil, exit.Usagef("%s expired at %v", f.Cert, authority.Leaf.NotAfter)
	}
	for _, r := range requests {
		r.template.KeyUsage = x509.KeyUsageDigitalSignature
		done, err := o.sign(r, &authority)
		if err != nil {
			return nil, err
		}
		list = append(list, done)
	}
	return list, nil
}

// sign writes a certificate, which does not outlast its authority. Without one it is self-signed.
func (o options) sign(r request, authority *tls.Certificate) (issued, error) {
	f, c, now := o.files(r.name), r.template, time.Now()
	key, err := keyOf(f)
	if err != nil {
		return issued{}, err
	}
	c.NotBefore, c.NotAfter = now.Add(-clockSkew), now.AddDate(0, 0, o.days)
	if authority == nil {
		authority = &tls.Certificate{Leaf: c, PrivateKey: key}
	} else if c.NotAfter.After(authority.Leaf.NotAfter) {
		c.NotAfter = authority.Leaf.NotAfter
	}
	der, err := x509.CreateCertificate(rand.Reader, c, authority.Leaf, key.Public(),
		authority.PrivateKey)
	if err != nil {
		return issued{}, fmt.Errorf("sign %s: %w", f.Cert, err)
	}
	done := issued{f.Cert, f.Key, c.NotAfter.UTC().Format(time.RFC3339)}
	return done, write(f.Cert, "CERTIFICATE", der)
}

// keyOf returns the key of an existing certificate, so that a renewal replaces only one file. If
// there is no such pair, it writes a new key.
func keyOf(f secure.Files) (crypto.Signer, error) {
	old, _ := f.KeyPair()
	if key, ok := old.PrivateKey.(crypto.Signer); ok {
		return key, nil
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return key, write(f.Key, "PRIVATE KEY", der)
}

// hostsOf returns the names and addresses of the certificate in a file, if there is one.
func hostsOf(path string) []string {
	list, _ := secure.ReadCertificates(path)
	if len(list) == 0 {
		return nil
	}
	hosts := list[0].DNSNames
	for _, ip := range list[0].IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// write replaces a file atomically.
func write(path, kind string, der []byte) error {
	return vfs.WriteFile(vfs.OS(), path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
