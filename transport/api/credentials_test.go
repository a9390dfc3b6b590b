package api

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestHeaderTakesPrecedenceOverCertificate(t *testing.T) {
	chain := []*x509.Certificate{{Subject: pkix.Name{CommonName: "root"}}}
	invalid, ann := core.Credentials{Token: invalidToken}, core.Credentials{User: "a", Password: ":é"}
	for _, c := range []struct {
		header []string
		want   core.Credentials
	}{
		{nil, core.Credentials{Certificate: "root"}},
		{[]string{"bearer  t"}, core.Credentials{Token: "t"}}, {[]string{Authorization(&ann)}, ann},
		{[]string{""}, invalid}, {[]string{"Basic !"}, invalid}, {[]string{"Digest x"}, invalid},
		{[]string{"Bearer a", "Bearer b"}, invalid},
		{[]string{"Bearer " + strings.Repeat("t", 256)}, core.Credentials{Token: "too-long:256:255"}},
		{[]string{Authorization(&core.Credentials{User: "a", Password: strings.Repeat("p", 256)})},
			core.Credentials{User: invalidUser, Password: invalidUser}},
	} {
		got := Credentials(c.header, &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}})
		if *got != c.want {
			t.Errorf("%q: got %#v", c.header, got)
		}
	}
	if got := Credentials(nil, &tls.ConnectionState{PeerCertificates: chain}); got != nil {
		t.Errorf("a certificate that was not verified: got %#v", got)
	}
}

func TestRouteWithoutRuleIsRefused(t *testing.T) {
	if Guarded(t.Context(), nil, "GET /new", func() error { return nil }) == nil {
		t.Error("the handler has run")
	}
}
