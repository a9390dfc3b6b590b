package outbox

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

func file(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func send(t *testing.T, c Config, body string, handler http.HandlerFunc) Response {
	server := httptest.NewServer(handler)
	defer server.Close()
	c.URL = server.URL + "/path?token=secret"
	s, err := NewService(c)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	return s.Send(t.Context(), Request{Key: "key", Body: body})
}

func TestRequestHasKeyHeadersAndSignatures(t *testing.T) {
	secrets := []string{strings.Repeat("a", 24), strings.Repeat("b", 32)}
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	r := send(t, Config{
		Method: "put", Encoding: "form",
		HeadersFile: file(t, "\ufeff# mine\r\nAuthorization: Bearer x\r\n"),
		SecretFile:  file(t, "whsec_"+encode(secrets[0])+"\n"+encode(secrets[1])),
	}, `{"a":{"b":[9007199254740992,"x y"]},"c":true}`, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var want []string
		for _, secret := range secrets {
			mac := hmac.New(sha256.New, []byte(secret))
			mac.Write([]byte("key." + r.Header.Get("Webhook-Timestamp") + "." + string(body)))
			want = append(want, "v1,"+encode(string(mac.Sum(nil))))
		}
		if string(body) != "a%5Bb%5D%5B0%5D=9007199254740992&a%5Bb%5D%5B1%5D=x+y&c=true" ||
			r.Method != http.MethodPut || r.Header.Get("Authorization") != "Bearer x" ||
			r.Header.Get("Idempotency-Key") != "key" || r.Header.Get("Webhook-Id") != "key" ||
			r.Header.Get("Webhook-Signature") != strings.Join(want, " ") {
			t.Errorf("got %s %v %s", r.Method, r.Header, body)
		}
		_, _ = w.Write([]byte("done"))
	})
	if !scripting.IsFinalStatus(r.Status) || string(r.Body) != "done" {
		t.Errorf("got %+v", r)
	}
}

func TestResponsesOfABadService(t *testing.T) {
	r := send(t, Config{}, "1", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/path" {
			t.Error("the redirect was followed")
		}
		http.Redirect(w, r, "/other", http.StatusTemporaryRedirect)
	})
	if scripting.IsFinalStatus(r.Status) || r.Status != http.StatusTemporaryRedirect {
		t.Errorf("got %+v for a redirect", r)
	}
	r = send(t, Config{}, "1", func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 4096))
		}
	})
	if !scripting.IsFinalStatus(r.Status) || len(r.Body) != scripting.MaxAnswer+1 {
		t.Errorf("got %v and %d bytes for an endless body", r, len(r.Body))
	}
	for _, handler := range []http.HandlerFunc{
		func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "5") },
	} {
		r = send(t, Config{}, "1", handler)
		if scripting.IsFinalStatus(r.Status) || r.Err == nil || strings.Contains(r.String(), "secret") {
			t.Errorf("got %v for a broken connection", r)
		}
	}
}

func TestRetryAfterCountsIfTheBodyIsCutShort(t *testing.T) {
	r := send(t, Config{}, "1", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "3")
		w.Header().Set("Content-Length", "50")
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	if r.Err == nil || r.Status != 0 || r.Pause != 3*time.Second {
		t.Errorf("got %+v", r)
	}
}

func TestErrorsOfAConfigurationQuoteNothing(t *testing.T) {
	const url = "http://127.0.0.1/"
	for want, c := range map[string]Config{
		"must begin with http": {URL: "ftp://secret"},
		"url contains a user":  {URL: "http://a:secret@127.0.0.1"},
		"method is":            {URL: url, Method: "GET"},
		"encoding is":          {URL: url, Encoding: "xml"},
		":2: want Name: value": {URL: url, HeadersFile: file(t, "\nBearer secret")},
		":1: want whsec_":      {URL: url, SecretFile: file(t, "secret")},
		"holds no certificate": {URL: url, CAFile: file(t, "secret")},
	} {
		_, err := NewService(c)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// The meanings are those of RFC 9110, section 15, and for 425 of RFC 8470, section 5.2.
func TestStatusesThatEndACall(t *testing.T) {
	for status, want := range map[int]bool{
		200: true, 303: true, 304: true, 400: true, 402: true, 404: true, 422: true,
		301: false, 302: false, 307: false, 308: false, 407: false, 421: false, 425: false, 500: false,
	} {
		r := send(t, Config{}, "1", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/100%") // it is not followed, so it need not be a URL
			w.WriteHeader(status)
		})
		if r.Status != status || new(Policy).IsFinal(r.Status) != want {
			t.Errorf("%d: got %v, want it to be final: %v", status, r, want)
		}
	}
}

// After a 101, net/http returns the connection as the body, and no longer watches the context.
func TestSwitchOfProtocolsEndsTheAttempt(t *testing.T) {
	closed := make(chan error, 1)
	r := send(t, Config{}, "1", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		c, _, err := http.NewResponseController(w).Hijack()
		if err == nil {
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(10 * time.Second)) // ends a test that fails
			_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n"+
				"Connection: Upgrade\r\n\r\n")
			_, err = io.Copy(io.Discard, c)
		}
		closed <- err
	})
	if err := <-closed; err != nil || r.Status != http.StatusSwitchingProtocols {
		t.Errorf("got %v, and the service got %v; want status 101 and a closed connection", r, err)
	}
}

func TestNothingIsSentWhileTheHeadersFileIsEmpty(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	_, err := NewService(Config{URL: server.URL, HeadersFile: file(t, "# no key yet\n")})
	if err == nil || !strings.Contains(err.Error(), "has no headers") {
		t.Errorf("at the start: got %v, want a refusal", err)
	}
	path := file(t, "X-Key: a")
	s, err := NewService(Config{URL: server.URL, HeadersFile: path})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, text := range []string{"", "X-Key: b"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := s.Send(t.Context(), Request{Service: "a"}); got.IsUnsent != (text == "") {
			t.Errorf("with %q: got %+v", text, got)
		}
	}
}
