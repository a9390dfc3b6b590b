package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

// recorder is a response with deadlines.
type recorder struct{ *httptest.ResponseRecorder }

func (recorder) SetWriteDeadline(time.Time) error { return nil }

func isStream(w recorder) bool {
	return w.Code == http.StatusOK && w.Header().Get("Content-Type") == streamType
}

func TestOnlyWhatCannotPassEndsAnEventSource(t *testing.T) {
	s, _ := New(Config{}, Node{Log: discard()})
	s.id = 1
	answer := func(path, accept string, err error) recorder {
		w, r := recorder{httptest.NewRecorder()}, httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Accept", accept)
		s.serve(w, r, func(*exchange) error { return err })
		return w
	}
	passes := map[error]bool{
		login.UnknownKey.Failure(): true, login.WrongSignature.Failure(): true,
		login.NotValidYet.Failure(): true, core.ErrNoGroup: true, core.ErrNotLeader: true,
		&core.Failure{Code: core.CodeUnauthenticated}: false,
		&core.Failure{Code: core.CodeForbidden}:       false,
	}
	for _, o := range api.Outcomes {
		passes[o.Err] = passes[o.Err] || o.HTTP >= 500
	}
	for err, mayPass := range passes {
		status := api.OutcomeOf(err).HTTP
		for path, isForStream := range map[string]bool{
			"/v1/watch": true, "/v1/watch-keys/a": true, "/v1/machines/m/watch/t": true,
			"/v1/queries/q?a=1&follow": true, "/v1/machines/m/queries/q?follow": true,
			"/v1/queries/q": false, "/get?follow": false,
		} {
			w := answer(path, streamType, err)
			if want := mayPass && isForStream; isStream(w) != want || !want && w.Code != status ||
				want && !strings.HasPrefix(w.Body.String(), "retry: ") {
				t.Errorf("%s, %v: got %d %s", path, err, w.Code, w.Body)
			}
			if w := answer(path, "*/*", err); w.Code != status {
				t.Errorf("%s, %v: another client gets %d, want %d", path, err, w.Code, status)
			}
		}
	}
}

func TestStreamThatTheServerEndsAtOnceHasItsType(t *testing.T) {
	s, _ := New(Config{}, Node{Log: discard()})
	w := recorder{httptest.NewRecorder()}
	s.serve(w, httptest.NewRequest(http.MethodGet, "/v1/watch", nil), func(x *exchange) error {
		return (&stream{exchange: x}).end(context.Canceled)
	})
	if !isStream(w) {
		t.Errorf("got %d %v", w.Code, w.Header())
	}
}

func TestPageOfAnotherOriginCanReadThatTheNodeIsFull(t *testing.T) {
	s, _ := New(Config{Origins: []string{"*"}}, Node{Log: discard()})
	ctx := context.WithValue(t.Context(), excessKey{}, true)
	for method, want := range map[string]int{"GET": http.StatusOK, "OPTIONS": http.StatusNoContent} {
		w := recorder{httptest.NewRecorder()}
		r := httptest.NewRequestWithContext(ctx, method, "http://localhost/v1/watch", nil)
		r.Header = http.Header{"Origin": {"https://app.test"}, "Accept": {streamType}}
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != want || w.Header().Get("Access-Control-Allow-Origin") != "https://app.test" {
			t.Errorf("%s: got %d %v", method, w.Code, w.Header())
		}
	}
}
