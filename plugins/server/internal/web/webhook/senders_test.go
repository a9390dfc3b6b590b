package webhook

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"
)

// logged makes a webhook log into the result.
func logged(w *Webhook) *strings.Builder {
	log := new(strings.Builder)
	w.log = slog.New(slog.NewTextHandler(log, nil))
	return log
}

// TestSvixHeadersAreAccepted has the example of https://docs.svix.com/receiving/verifying-payloads.
func TestSvixHeadersAreAccepted(t *testing.T) {
	const id = "msg_p5jXN8AQM9LWM0D4loKWxJek"
	w, now := open(t, schemeStandard, "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	now.passed = (1614265330 - start) * time.Second
	h := http.Header{
		"Svix-Id": {id}, "Svix-Timestamp": {"1614265330"}, "Webhook-Id": {"unsigned"},
		"Svix-Signature": {"v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="},
	}
	if got, err := w.Verify(h, []byte(`{"test": 2432232314}`)); got != id {
		t.Errorf("got %q and %v", got, err)
	}
	if _, err := w.Verify(h, []byte(`{}`)); !errors.Is(err, ErrSignature) {
		t.Errorf("another body: got %v", err)
	}
}

func TestIDComesFromTheConfiguredHeader(t *testing.T) {
	w, _ := open(t, schemeBody, "key")
	w.config.IDHeader = "x-github-delivery"
	long := strings.Repeat("x", 257)
	for id, want := range map[string]error{"a.1": nil, "": ErrNoID, long: ErrNoID} {
		h := signed("key", start)
		h.Set("X-GitHub-Delivery", id)
		if got, err := w.Verify(h, []byte(body)); !errors.Is(err, want) || err == nil && got != id {
			t.Errorf("%.9q: got %q and %v, want %v", id, got, err, want)
		}
	}
	for _, c := range []Config{
		{Scheme: schemeStripe, IDHeader: "x-id"}, {Scheme: schemeBody, Header: "a", IDHeader: "x id"},
		{Scheme: schemeBody, Header: "x-mac", IDHeader: "X-Mac"}, {Scheme: schemeBody, Header: "x-mac"},
	} {
		c.SecretFile = "file"
		if err := c.validate(); err == nil || !strings.HasPrefix(err.Error(), "id_header") {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestAppliedDeliveriesAreForgotten(t *testing.T) {
	w, _ := open(t, schemeBody, "key")
	w.config.IDHeader = "x-id"
	for i := range 3 * maxApplied {
		w.RecordApplied(Delivery{ID: fmt.Sprint(i)}, nil)
	}
	if got := len(w.repeats.newer) + len(w.repeats.old); got != 2*maxApplied {
		t.Errorf("got %d deliveries, want %d", got, 2*maxApplied)
	}
}

func TestPastedSecretIsReportedButNotShown(t *testing.T) {
	const quotes, named = "is in quotes", "NAME=value"
	for line, want := range map[string]string{
		`"hidden"`: quotes, `'hidden';`: quotes, "“hidden”": quotes, "`hidden`": quotes,
		"SECRET=hidden": named, `export A_1="hidden"`: named, "secret = hidden": named,
		"hidden": "", "hidden==": "", "hidden1=": "", `hid"den"`: "", "whsec_hidden": "",
	} {
		w, now := open(t, schemeStripe, "first")
		log := logged(w)
		write(t, w.config.SecretFile, line)
		for range 2 {
			now.passed += rereadTime
			w.secrets()
		}
		got := log.String()
		if !strings.Contains(got, want) || strings.Count(got, "WARN") != min(len(want), 1) {
			t.Errorf("%s: got %q, want %q once", line, got, want)
		}
		_, err := parseSecrets(line, schemeStandard)
		if want != "" && (!strings.Contains(fmt.Sprint(err), want) ||
			strings.Contains(got+err.Error(), "hidden")) {
			t.Errorf("%s: got %v and %q", line, err, got)
		}
	}
}
