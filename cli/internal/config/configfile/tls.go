package configfile

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"io"
	"os"
	"strings"

	"github.com/tidelock-raft/tidelock/transport/secure"
)

// maxChainBytes bounds what is read of a file of certificates.
const maxChainBytes = 1 << 20

// useTLS sets what a client needs for the client port that the flags of a node describe.
func (c *Client) useTLS(flags map[string]string) {
	mode := secure.Mode(strings.ToLower(flags["api.tls.mode"]))
	own := secure.Files{Cert: flags["api.tls.cert"], Key: flags["api.tls.key"]}
	if own.Cert == "" || mode == secure.Optional {
		return
	}
	chain := readChain(own.Cert)
	c.TLS, c.CA = true, authorityOf(chain, flags["transport.tls.ca"], flags["api.tls.ca"])
	if len(chain) > 0 {
		c.Server = chain[0]
	}
	if mode != secure.Mutual {
		return
	}
	if pair, err := own.KeyPair(); err == nil && secure.CheckClient(pair.Leaf) == nil {
		c.Cert, c.Key = own.Cert, own.Key
	}
}

// authorityOf returns the file of the authority that has signed a chain, or "" if that is an
// authority of the system. If the files do not show which it is, it returns the first one.
func authorityOf(chain []*x509.Certificate, ofPeers, ofClients string) string {
	for _, path := range []string{ofPeers, ofClients} {
		if path != "" && isSigned(chain, path) {
			return path
		}
	}
	if isSigned(chain, "") {
		return ""
	}
	return cmp.Or(ofPeers, ofClients)
}

// isSigned reports whether a chain leads to an authority in a file, or of the system for an empty
// path. The chain may have expired.
func isSigned(chain []*x509.Certificate, path string) bool {
	roots, err := secure.ReadAuthorities(path)
	if err != nil || len(chain) == 0 {
		return false
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err = chain[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: between, CurrentTime: chain[0].NotBefore,
	})
	return err == nil
}

// readChain returns the certificates of a file. A client need not be able to read it.
func readChain(path string) (chain []*x509.Certificate) {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	text, _ := io.ReadAll(io.LimitReader(file, maxChainBytes))
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			chain = append(chain, c)
		}
	}
	return chain
}

// TLSFlags returns the values of a client's flags for TLS, without those that isSet reports or that
// do not go with them. A client that sets the flag tls has chosen its own authorities, or no TLS.
func (c Client) TLSFlags(isSet func(flag string) bool) map[string]string {
	if !c.TLS || isSet("tls") {
		return nil
	}
	flags := map[string]string{"tls": "true"}
	if c.CA != "" && !isSet("tls.ca") {
		flags["tls.ca"] = c.CA
	}
	if c.Cert != "" && !isSet("tls.cert") && !isSet("tls.key") {
		flags["tls.cert"], flags["tls.key"] = c.Cert, c.Key
	}
	return flags
}
