package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	start = 1_800_000_000 // the Unix time at which a clock begins
	body  = `{"id":"evt_1"}`
)

type clock struct{ passed time.Duration }

func (c *clock) Now() core.Instant { return core.Instant(c.passed) }
func (c *clock) Wall() int64       { return start*int64(time.Second) + int64(c.passed) }

// open returns a webhook whose file has a text.
func open(t testing.TB, scheme, text string) (*Webhook, *clock) {
	c := Config{Scheme: scheme, SecretFile: filepath.Join(t.TempDir(), "secret")}
	if scheme == schemeBody {
		c.Header, c.Prefix, c.IDHeader = "x-mac", "sha256=", noIDHeader
	}
	write(t, c.SecretFile, text)
	now := new(clock)
	w, err := New("pay", c, now, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return w, now
}

func write(t testing.TB, path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// secretOf returns a key as the file of a scheme has it.
func secretOf(scheme, key string) string {
	if scheme == schemeStandard {
		return "whsec_" + base64.StdEncoding.EncodeToString([]byte(key))
	}
	return key
}

// signed returns the headers of all schemes for body.
func signed(key string, seconds int64) http.Header {
	mac := func(prefix string) []byte {
		h := hmac.New(sha256.New, []byte(key))
		h.Write([]byte(prefix + body))
		return h.Sum(nil)
	}
	at := fmt.Sprint(seconds)
	return http.Header{
		"Webhook-Id": {"evt_1"}, "Webhook-Timestamp": {at},
		"Webhook-Signature": {"v2,x v1," + base64.StdEncoding.EncodeToString(mac("evt_1."+at+"."))},
		"Stripe-Signature":  {"t=" + at + ",v0=x,v1=00,v1=" + hex.EncodeToString(mac(at+"."))},
		"X-Mac":             {"sha256=" + hex.EncodeToString(mac(""))},
	}
}

func TestSignatureAndTimestampAreChecked(t *testing.T) {
	for scheme := range schemes {
		w, _ := open(t, scheme, secretOf(scheme, "old")+"\n"+secretOf(scheme, "new"))
		id, late := "evt_1", ErrTimestamp
		if scheme == schemeBody {
			id, late = hashOf([]byte(body)), nil
		}
		for i, c := range []struct {
			header http.Header
			body   string
			want   error
		}{
			{signed("old", start), body, nil}, {signed("new", start), body, nil},
			{signed("new", start-300), body, nil}, {signed("new", start+300), body, nil},
			{signed("new", start-301), body, late}, {signed("new", start+301), body, late},
			{signed("new", 1<<63-1), body, late}, {signed("other", start), body, ErrSignature},
			{signed("", start), body, ErrSignature}, {signed("new", start), body + " ", ErrSignature},
			{http.Header{}, body, ErrUnsigned},
		} {
			got, err := w.Verify(c.header, []byte(c.body))
			if !errors.Is(err, c.want) || (err == nil) != (got == id) {
				t.Errorf("%s, case %d: got %q and %v, want %v", scheme, i, got, err, c.want)
			}
		}
	}
}

func TestFileOfSecretsMayBeWrittenByAnyEditor(t *testing.T) {
	for _, format := range []string{
		"%s", "%s\n", "%s\r\n", "%s\r", "\ufeff%s\r\n", " %s \t\n", "\n\n%s\n\n", "%s\u00a0\n",
		"b3RoZXI=\r\n\ufeff%s",
	} {
		for scheme := range schemes {
			w, _ := open(t, scheme, fmt.Sprintf(format, secretOf(scheme, "key")))
			if _, err := w.Verify(signed("key", start), []byte(body)); err != nil {
				t.Errorf("%s, %q: %v", scheme, format, err)
			}
		}
	}
	for text, want := range map[string]string{
		"": "0 secrets", "\ufeff\r\n": "0 secrets", "aGlk\naGlk\naGlk": "3 secrets",
		"whsec_": "not base64", `"aGlk"`: "not base64", "\xff\xfea\x00G\x00": "UTF-8",
		strings.Repeat("aGlk", 2000): "4096 bytes",
	} {
		_, err := parseSecrets(text, schemeStandard)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "aGlk") {
			t.Errorf("%.20q: got %v, want %s", text, err, want)
		}
	}
}

func TestSecretsAreReadAgainAndFailuresReported(t *testing.T) {
	w, now := open(t, schemeStripe, "old")
	verify := func(key string, want error) {
		t.Helper()
		if _, err := w.Verify(signed(key, start), []byte(body)); !errors.Is(err, want) {
			t.Errorf("key %s: got %v, want %v", key, err, want)
		}
	}
	verify("new", ErrSignature)
	write(t, w.config.SecretFile, "new")
	now.passed += rereadTime
	verify("old", ErrSignature)
	if s := w.Status(); s.Failures != 2 || s.FailingMS != 1000 {
		t.Errorf("after two failures: got %+v", s)
	}
	write(t, w.config.SecretFile, "")
	now.passed += rereadTime
	verify("new", nil)
	if s := w.Status(); s.Failures != 0 || s.SecretError == "" {
		t.Errorf("with an empty file: got %+v", s)
	}
	verify("old", ErrSignature)
	now.passed += forgetTime + 1
	if w.Status().Failures != 0 {
		t.Error("a failure is reported after an hour")
	}
}

func TestSignedTextCannotBeSplitElsewhere(t *testing.T) {
	w, _ := open(t, schemeStandard, secretOf(schemeStandard, "key"))
	at := fmt.Sprint(start)
	mac := hmac.New(sha256.New, []byte("key"))
	mac.Write([]byte("a." + at + "." + at + "." + body))
	h := http.Header{
		"Webhook-Id": {"a"}, "Webhook-Timestamp": {at},
		"Webhook-Signature": {"v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))},
	}
	if id, err := w.Verify(h, []byte(at+"."+body)); id != "a" {
		t.Errorf("as it was signed: got %q and %v", id, err)
	}
	h.Set("Webhook-Id", "a."+at)
	if id, err := w.Verify(h, []byte(body)); !errors.Is(err, ErrNoID) {
		t.Errorf("split at the next dot: got %q and %v", id, err)
	}
}

func TestIDInABodyHasExactlyThatKey(t *testing.T) {
	for text, want := range map[string]string{
		`{"id":"a.b","ID":"c"}`: "a.b", `{"Id":"a"}`: "", `{"id":1}`: "", `{"id":"\ud800"}`: "",
		`{"data":{"id":"a"}}`: "", `null`: "",
	} {
		if got := idInBody([]byte(text)); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestCommentIsNoSecret(t *testing.T) {
	for scheme := range schemes {
		w, _ := open(t, scheme, "\ufeff # GitHub\n"+secretOf(scheme, "k#y"))
		for key, want := range map[string]error{"# GitHub": ErrSignature, "k#y": nil} {
			if _, err := w.Verify(signed(key, start), []byte(body)); !errors.Is(err, want) {
				t.Errorf("%s, key %q: got %v, want %v", scheme, key, err, want)
			}
		}
		if _, err := parseSecrets("#key\n", scheme); err == nil {
			t.Errorf("%s: a file with only a comment is accepted", scheme)
		}
	}
}

func TestMissingSignatureCountsOnlyUntilOneIsSeen(t *testing.T) {
	for scheme := range schemes {
		w, _ := open(t, scheme, secretOf(scheme, "key"))
		for i, c := range []struct {
			header     http.Header
			failures   int
			isUnsigned bool
		}{
			{nil, 1, true}, {nil, 2, true}, {signed("other", start), 3, false}, {nil, 3, false},
			{signed("key", start), 0, false}, {nil, 0, false}, {signed("other", start), 1, false},
		} {
			_, _ = w.Verify(c.header, []byte(body))
			if s := w.Status(); s.Failures != c.failures || s.IsUnsigned != c.isUnsigned {
				t.Errorf("%s, request %d: got %+v", scheme, i, s)
			}
		}
	}
}

func TestSuccessEndsRefusalsUnlessTheRateIsExceeded(t *testing.T) {
	w, now := open(t, schemeStripe, "key")
	for i, c := range []struct{ status, want int }{
		{500, 1}, {422, 2}, {204, 0}, {429, 1}, {200, 1}, {429, 2}, {200, 2}, {200, 2}, {200, 0},
	} {
		now.passed += 2 * time.Second
		w.RecordResponse(c.status, "why")
		if w.Status().Refusals != c.want {
			t.Errorf("response %d: got %+v, want %d refusals", i, w.Status(), c.want)
		}
	}
}

// FuzzVerify checks that no header passes without the key, and that no secret breaks the parser.
func FuzzVerify(f *testing.F) {
	for _, list := range signed("other", start) {
		f.Add(list[0], "1800000000", body)
	}
	var all []*Webhook
	for scheme := range schemes {
		w, _ := open(f, scheme, secretOf(scheme, "key"))
		all = append(all, w)
	}
	f.Fuzz(func(t *testing.T, signature, timestamp, body string) {
		for _, w := range all {
			h := http.Header{"Webhook-Id": {"a"}, "Webhook-Timestamp": {timestamp}}
			h.Set(w.SignatureHeader(), signature)
			if _, err := w.Verify(h, []byte(body)); err == nil || errors.Is(err, ErrNoID) {
				t.Errorf("%s has accepted the signature", w.config.Scheme)
			}
			keys, _ := parseSecrets(signature, w.config.Scheme)
			for _, key := range keys {
				if len(key) == 0 {
					t.Errorf("%s has an empty key", w.config.Scheme)
				}
			}
		}
		idInBody([]byte(body))
	})
}
