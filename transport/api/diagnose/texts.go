package diagnose

import (
	"cmp"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Only this file reads the texts of errors. It does so for a status without causes: that of a node
// up to 0.3, or of a transport that reports none. The texts are those of 0.3, and must not follow
// later changes of wording.

// signs are the parts of a transport's error that show a cause.
var signs = []struct{ text, cause string }{
	{"connection refused", trouble.ClosedPort},
	{"does not look like a TLS handshake", trouble.NoTLS},
	{"x509: certificate signed by unknown authority", trouble.UnknownAuthority},
	{"x509: ", trouble.TLS},
	{"tls: ", trouble.TLS},
	{"secure: certificate", trouble.TLS},
	{"another protocol version", trouble.WrongVersion},
	{"another cluster", trouble.WrongCluster},
	{"another node has this address", trouble.WrongNode},
	{"both have the same node id", trouble.SameNode},
	{"identity not verified", trouble.NotVerified},
	{"the logs have different histories", trouble.OtherHistory},
	{"the disk was set back", trouble.SetBack},
	{"another process runs", trouble.RunsTwice},
	{"the nodes run different machines", trouble.OtherMachine},
}

// parseSendError returns all that the text of a transport's error shows.
func parseSendError(text string) sendError {
	e := sendError{text: text}
	if strings.Contains(text, "x509: certificate is valid for node-") {
		return sendError{text: text, causes: []string{trouble.WrongNode}}
	}
	for _, sign := range signs {
		if strings.Contains(text, sign.text) {
			e.causes = append(e.causes, sign.cause)
		}
	}
	_, rest, found := strings.Cut(text, "lookup ")
	if end := strings.IndexAny(rest, " :"); found && end > 0 {
		e.unresolved = rest[:end]
	}
	return e
}

// unsignedBy returns the file of the authorities, if the error of c is that none has signed it.
func unsignedBy(c core.CertificateStatus) (file string, ok bool) {
	file, hasPrefix := strings.CutPrefix(c.Error, "none of the authorities in ")
	file, hasSuffix := strings.CutSuffix(file, " has signed it")
	return cmp.Or(c.UnsignedBy, file), c.UnsignedBy != "" || hasPrefix && hasSuffix
}

// hasOtherCertificate reports whether TLS has failed at an address of discovery. Nodes up to 0.8 do
// not mark such an error.
func hasOtherCertificate(s core.DiscoveredNode) bool {
	isOfOldNode := parseSendError(s.Error).has(trouble.TLS) ||
		strings.HasPrefix(s.Error, "the port requires TLS with the shared certificate")
	return strings.HasPrefix(s.Error, secure.SharedFailure) || isOfOldNode
}
