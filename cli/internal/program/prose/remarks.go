package prose

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// remark is the reason for which a node has not served a request.
type remark struct {
	text   string // names the node, if its error does
	reason string // does not
}

// remarks has a remark for each node.
type remarks []remark

// String gives only the reason if several nodes agree and none differs.
func (list remarks) String() string {
	var texts, reasons []string
	for _, r := range list {
		texts, reasons = appendNew(texts, r.text), appendNew(reasons, r.reason)
	}
	if len(list) > 1 && len(reasons) == 1 {
		return reasons[0]
	}
	return strings.Join(texts, "; ")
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
		return retell(err.Error(), core.ErrBusy, "the node is busy"), ""
	}
	return err.Error(), ""
}

const askAuthority = "Give the certificate of the cluster's CA with --tls.ca FILE."
