package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"

	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
)

// endpointsKey is the key of the value of WithEndpoints.
type endpointsKey struct{}

// WithEndpoints returns a context for Dialer.Dial and Handshake that has the addresses, host:port,
// which a client was given. It has learned any other address from the cluster, whose members may
// advertise names that no certificate has. There, a certificate for the host of an endpoint is
// accepted too, unless a name to verify is configured.
func WithEndpoints(ctx context.Context, endpoints []string) context.Context {
	return context.WithValue(ctx, endpointsKey{}, endpoints)
}

// vouchingHosts returns the hosts of the endpoints, unless the address is one of them.
func vouchingHosts(ctx context.Context, address string) (hosts []string) {
	endpoints, _ := ctx.Value(endpointsKey{}).([]string)
	for _, endpoint := range endpoints {
		name, _ := lookup.Split(endpoint)
		if name == address {
			return nil
		}
		if host, _, _ := net.SplitHostPort(name); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// acceptHosts makes c accept a certificate for one of the hosts, beside one for its ServerName. All
// else is verified as package tls does it, and the callbacks of c receive the verified chains.
func acceptHosts(c *tls.Config, hosts []string) {
	if len(hosts) == 0 || c.InsecureSkipVerify || c.ServerName == "" {
		return
	}
	verifyPeer, verifyConnection := c.VerifyPeerCertificate, c.VerifyConnection
	c.InsecureSkipVerify, c.VerifyPeerCertificate = true, nil // VerifyConnection replaces both
	c.VerifyConnection = func(state tls.ConnectionState) (err error) {
		if state.VerifiedChains, err = verifyHosts(c, state.PeerCertificates, hosts); err != nil {
			return &tls.CertificateVerificationError{
				UnverifiedCertificates: state.PeerCertificates, Err: err,
			}
		}
		if verifyPeer != nil {
			var raw [][]byte
			for _, certificate := range state.PeerCertificates {
				raw = append(raw, certificate.Raw)
			}
			err = verifyPeer(raw, state.VerifiedChains)
		}
		if err == nil && verifyConnection != nil {
			err = verifyConnection(state)
		}
		return err
	}
}

// verifyHosts verifies the certificates of a server for one of the hosts, or else c.ServerName.
func verifyHosts(
	c *tls.Config, chain []*x509.Certificate, hosts []string,
) ([][]*x509.Certificate, error) {
	options := verifyOptions(chain, c.RootCAs, c.ServerName)
	if c.Time != nil {
		options.CurrentTime = c.Time()
	}
	for _, host := range hosts {
		if chain[0].VerifyHostname(host) == nil {
			options.DNSName = host
		}
	}
	return chain[0].Verify(options)
}
