package prose

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// remark is a reason for which nodes have not served a request.
type remark struct {
	reason    string
	endpoints []string // of those nodes, as far as their errors name them
}

// remarks has each reason once.
type remarks []remark

func (list *remarks) add(endpoint, reason string) {
	i := slices.IndexFunc(*list, func(r remark) bool { return r.reason == reason })
	if i < 0 {
		i, *list = len(*list), append(*list, remark{reason: reason})
	}
	if r := &(*list)[i]; endpoint != "" {
		r.endpoints = appendNew(r.endpoints, endpoint)
	}
}

// String names the endpoints before each reason, unless several nodes agree and none differs.
func (list remarks) String() string {
	if len(list) == 1 && len(list[0].endpoints) > 1 {
		return list[0].reason
	}
	var parts []string
	for _, r := range list {
		part := r.reason
		if len(r.endpoints) > 0 {
			part = strings.Join(r.endpoints, ", ") + ": " + part
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "; ")
}

// cutEndpoint unwraps an error that only puts an address before another. Otherwise the endpoint is
// empty.
func cutEndpoint(err error) (endpoint string, rest error) {
	inner := errors.Unwrap(err)
	if inner == nil {
		return "", err
	}
	prefix, isPrefix := strings.CutSuffix(err.Error(), ": "+inner.Error())
	_, _, malformed := net.SplitHostPort(prefix)
	if isAddress := malformed == nil && !strings.Contains(prefix, " "); isPrefix && isAddress {
		return prefix, inner
	}
	return "", err
}

// describeRefusal returns why a node that answers has not served a request, and the next step or
// "".
func describeRefusal(err error) (reason, step string) {
	wrongHost, isWrongHost := errors.AsType[x509.HostnameError](err)
	unverified, isUnverified := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case errors.Is(err, client.ErrNeedsTLS):
		return "the node requires TLS", askAuthority
	case errors.Is(err, client.ErrNoTLS):
		return "the node does not use TLS", "Connect without --tls and the --tls.* settings."
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "the node's certificate is signed by an unknown authority", askAuthority
	case isWrongHost:
		return "the node's certificate is not valid for " + wrongHost.Host,
			"Give a name of the certificate with --tls.name."
	case isUnverified:
		return unverified.Error(), ""
	case errors.Is(err, core.ErrBusy):
		return strings.Replace(err.Error(), core.ErrBusy.Error(), "the node is busy", 1), ""
	}
	return err.Error(), ""
}

const askAuthority = "Give the certificate of the cluster's CA with --tls.ca FILE."
