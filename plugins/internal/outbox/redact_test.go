package outbox

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestErrorPagesLoseTheAddress(t *testing.T) {
	const hook = "https://k.hooks.test:8443/v1/pay?a=1&key=0123456789"
	for _, c := range [][3]string{
		{hook, "no " + hook + ".", "no REDACTED."},
		{hook, "Server at K.Hooks.Test Port 8443", "Server at REDACTED Port REDACTED"},
		{hook, "bank:8443, order 18443 or 84431", "bank:REDACTED, order 18443 or 84431"},
		{"http://bank/?key=s3cr", "bad key 's3cr', not xs3cr", "bad key 'REDACTED', not xs3cr"},
		{"http://bank/?to%2Fken", "no to/ken, to%2Fken", "no REDACTED, REDACTED"},
		{"http://bank/?a=1&0123456789", "no 0123456789", "no REDACTED"},
		{"http://bank/?a=1&k=01234+6789;%z", "no 01234+6789;%z", "no REDACTED"},
		{hook, "Cannot POST /v1/pay", "Cannot POST REDACTED"},
		{hook, `{"path":"\/v1\/pay","key":"0123456789"}`, `{"path":"REDACTED","key":"REDACTED"}`},
		{hook, "<a>/v1/pay?a=1&amp;key=0123456789</a>", "<a>REDACTED</a>"},
		{hook, "login?next=" + url.QueryEscape(hook), "login?next=REDACTED"},
		{hook, "to=" + url.QueryEscape(url.QueryEscape(hook)), "to=REDACTED"},
		{hook, "no &#x2F;v1&#47;pay, &sol;v1&amp;#x2f;pay", "no REDACTED, REDACTED"},
		{hook, `"\u002fv1\x2Fpay?a\u003d1\u0026key=0123456789"`, `"REDACTED"`},
		{"http://bank/gr%C3%BC%20n", "%2Fgr%C3%BC+n /gr\\u00fc n", "REDACTED REDACTED"},
		{hook, "see /v1/payments, 1 time", "see /v1/payments, 1 time"},
		{"http://bank", "the bank at http://bank says 1/2", "the bank at REDACTED says 1/2"},
		{"http://[::1]:80/%ff", "at ::1", "at REDACTED"},
	} {
		u, _ := url.Parse(c[0])
		if got := string(newRedactor(u).redact([]byte(c[1]))); got != c[2] {
			t.Errorf("got %q, want %q", got, c[2])
		}
	}
}

func TestOnlyASuccessMayQuoteTheAddress(t *testing.T) {
	for _, status := range []int{http.StatusCreated, http.StatusNotFound, http.StatusFound} {
		r := send(t, Config{}, "{}", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "http://"+r.Host+"/%zz")
			w.WriteHeader(status)
			fmt.Fprint(w, r.Host, r.URL)
		})
		got := r.String() + string(r.Body)
		if strings.Contains(got, "127.0.0.1") != (status == http.StatusCreated) {
			t.Errorf("got %s for the status %d", got, status)
		}
	}
}
