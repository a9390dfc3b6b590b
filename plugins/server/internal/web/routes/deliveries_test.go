package routes

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestWebhookStatesHowLongItKeepsKeys(t *testing.T) {
	s := newStub(t, Config{})
	_, mac := s.addWebhook("pay")
	h := s.want(204, "POST /hook", nil, "X-Mac", mac, "Idempotency-Key", "k")
	if got := h.Get("Raft-Keeps-Keys"); got != "604800" {
		t.Errorf("got %q, want the seconds of 7 days", got)
	}
	h = s.want(404, "POST /no/such/route", nil, "Idempotency-Key", "k")
	if got := h.Get("Raft-Keeps-Keys"); got != "" {
		t.Errorf("got %q without a route, want none", got)
	}
}

func TestOtherBodyWithAnEqualIDIsReported(t *testing.T) {
	var log strings.Builder
	s := newStub(t, Config{})
	s.node.Log, s.idHeader = slog.New(slog.NewTextHandler(&log, nil)), "x-id"
	hook, _ := s.addWebhook("pay")
	for i, c := range []struct {
		id, body         string
		status, refusals int
	}{
		{"here", "a", 204, 0}, {"here", "b", 200, 1}, {"here", "c", 200, 2}, {"here", "a", 200, 0},
		{"elsewhere", "a", 200, 0}, {"elsewhere", "a", 200, 0}, {"elsewhere", "b", 200, 1},
	} {
		mac := hmac.New(sha256.New, []byte("pay"))
		mac.Write([]byte(c.body))
		s.want(c.status, "POST /hook", strings.NewReader(c.body), "X-Id", c.id,
			"X-Mac", hex.EncodeToString(mac.Sum(nil)))
		if got := hook.Status(); got.Refusals != c.refusals {
			t.Errorf("delivery %d: got %+v, want %d refusals", i, got, c.refusals)
		}
		s.reply.Result.Value = value.AppendNil(nil)
	}
	got := log.String()
	if strings.Count(got, "WARN") != 1 || !strings.Contains(got, "id_header=x-id id=here") {
		t.Errorf("got the log %s", got)
	}
}

func TestDeliveriesWithoutRoomAreReported(t *testing.T) {
	for _, code := range []string{"machine-full", core.CodeDiskFull, core.CodeMemoryFull} {
		var log strings.Builder
		s := newStub(t, Config{})
		s.node.Log = slog.New(slog.NewTextHandler(&log, nil))
		hook, mac := s.addWebhook("pay")
		s.reply.Result.Failure = &core.Failure{Code: code, Message: "private"}
		for range 3 {
			s.want(503, "POST /hook", nil, "X-Mac", mac)
		}
		want := "status 503: " + code + " in the machine default"
		if got := hook.Status(); got.Refusals != 3 || got.Refusal != want {
			t.Errorf("%s: got %+v", code, got)
		}
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("%s: got the log %s", code, &log)
		}
	}
}

func TestAuthorizationIsWithheldOnlyWhereItIsASignature(t *testing.T) {
	s := newStub(t, Config{})
	_, mac := s.addWebhook("pay")
	s.signatures = []string{"Authorization"}
	s.headers = map[string][]string{"POST /a": {"authorization"}, "POST /hook": {"authorization"}}
	for route, want := range map[string]bool{"POST /a": true, "POST /hook": false} {
		s.want(204, route, nil, "X-Mac", mac, "Authorization", "Bearer hidden")
		if bytes.Contains(s.last, []byte("Bearer")) != want || bytes.Contains(s.last, []byte("hidden")) {
			t.Errorf("%s: got the call %q", route, s.last)
		}
	}
}
