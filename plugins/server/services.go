package server

import (
	"crypto/tls"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Service describes an outside service that the script may call; see docs/scripts/services.md. Only
// URL is required. Its other fields are Method, Encoding, HeadersFile, SecretFile, CAFile, Timeout,
// KeepsKeys, Allow, Headers, Machines, Parallel, Rate, Final and Dial.
type Service = outbox.Config

// openServices checks the services and reads their files.
func (c Config) openServices() (map[string]*outbox.Service, error) {
	all := map[string]*outbox.Service{}
	for _, name := range slices.Sorted(maps.Keys(c.Services)) {
		s, err := outbox.NewServiceWith(c.Services[name], c.serviceCertificate)
		if err != nil {
			return nil, mismatch("Services", "service %s: %w", name, err)
		}
		all[name] = s
	}
	return all, nil
}

// serviceCertificate returns the certificate of the client port to a service that asks for one of
// its authority, as the nodes do under secure.Mutual. Otherwise it returns an empty one.
//
// A server may ask without requiring a certificate, and then takes the common name for a user. So a
// certificate other than the shared one is presented only if this node requires certificates too.
func (c Config) serviceCertificate(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	own, err := c.APITLS.KeyPair()
	if err != nil || own.Leaf == nil { // most services need none, and cluster why reports bad files
		return new(tls.Certificate), nil
	}
	isAnonymous := slices.Contains(own.Leaf.DNSNames, secure.SharedName)
	mayPresent := isAnonymous || c.APITLS.Mode == secure.Mutual
	isAskedFor := len(asked.AcceptableCAs) > 0 && asked.SupportsCertificate(&own) == nil
	if !mayPresent || !isAskedFor || secure.CheckClient(own.Leaf) != nil {
		return new(tls.Certificate), nil
	}
	return &own, nil
}
