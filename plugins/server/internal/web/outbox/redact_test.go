package outbox

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
)

func TestErrorPagesLoseTheAddress(t *testing.T) {
	const hook = "https://k.hooks.test:8443/v1/pay?a=1&key=0123456789"
	for _, c := range [][3]string{
		{hook, "no " + hook + ".", "no REDACTED."},
		{hook, "Server at K.Hooks.Test Port 8443", "Server at REDACTED Port 8443"},
		{"http://bank:80/pay", "order 80 is unknown", "order 80 is unknown"},
		{"http://bank:8080/pay", `{"cents":8080,"at":"bank:8080"}`, `{"cents":8080,"at":"REDACTED"}`},
		{"http://bank/?k=1234", `{"k":1234,"a":["\" 1234",-1234.5,7]}`,
			`{"k":"REDACTED","a":["\" REDACTED","REDACTED",7]}`},
		{"http://bank/?k=true", ` [true, false]`, ` ["REDACTED", false]`},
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
		{"http://bank/v1/T0KEN123/x", "bad key T0KEN123 for v1", "bad key REDACTED for v1"},
		{"http://bank/abcdefghijklmnopqrst", "no abcdefghijklmnopqrst", "no REDACTED"},
		{"http://bank/v1/transfers", "transfers_not_allowed", "transfers_not_allowed"},
		{"http://[::1]:80/%ff", "at ::1", "at REDACTED"},
	} {
		u, _ := url.Parse(c[0])
		r, err := newRedactor(u, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := string(r.redact([]byte(c[1]))); got != c[2] {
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

func TestAnswersLoseTheCurrentValuesOfTheHeadersFile(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := r.Header
		w.Header().Set("Content-Type", h.Get("Content-Type"))
		w.Header().Set("Echo", h.Get("X-Key"))
		w.WriteHeader(http.StatusBadRequest)
		_, token, _ := strings.Cut(h.Get("Authorization"), " ")
		fmt.Fprintf(w, "%s, %s, %s, %s", h.Get("Authorization"), url.QueryEscape(token),
			h.Get("Api-Version"), h.Get("Echo"))
	}))
	defer server.Close()
	path := file(t, "X-Key: none")
	s, err := NewService(Config{
		URL: server.URL, HeadersFile: path, Allow: []string{"*"}, Headers: []string{"echo"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, key := range []string{"first/key", "second+key="} {
		text := fmt.Sprintf("Authorization: Bearer %s\nX-Key: x%[1]sx\nApi-Version: 2020-01-01\n"+
			"Content-Type: application/json\n", key)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		r := s.Send(t.Context(), Request{Parts: parts{Method: "GET", Headers: "echo: of the script\n"}})
		if string(r.Body) != "REDACTED, REDACTED, 2020-01-01, of the script" ||
			r.Headers != "content-type: application/json\necho: REDACTED\n" {
			t.Errorf("got %v with %q and %q", r, r.Headers, r.Body)
		}
	}
}
