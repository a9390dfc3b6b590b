//go:build !race

package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// TestRequestForAnotherHistoryIsRefused uses the fakes of allocs_test.go, hence the build tag.
func TestRequestForAnotherHistoryIsRefused(t *testing.T) {
	s, err := New(Config{}, Node{Log: discard()})
	if err != nil {
		t.Fatal(err)
	}
	s.id, s.machines = 1, api.NewMachines(instant{}, nil)
	t.Cleanup(s.machines.Close)
	const none, one, two = "0000000000000000", "0000000000000001", "0000000000000002"
	for _, c := range []struct {
		own              core.History
		asked, id, after string
		status           int
	}{
		{core.History{}, none, none, "", 200},
		{core.History{}, one, none, "", 421},
		{core.History{ID: 1}, "", one, "", 200},
		{core.History{ID: 1}, one, one, "", 200},
		{core.History{ID: 1}, none, one, "", 421},
		{core.History{ID: 1}, "nonsense", one, "", 421},
		{core.History{ID: 2, After: 1}, one, two, one, 421},
		{core.History{ID: 2, After: 1, Earlier: 3}, two, two, one, 200},
	} {
		s.history = func() core.History { return c.own }
		w := deadlineRecorder{httptest.NewRecorder()}
		r := httptest.NewRequest(http.MethodPost, "http://localhost/v1/commands/transfer",
			strings.NewReader(inOrder))
		r.Header.Set("Raft-History", c.asked)
		s.http.Handler.ServeHTTP(w, r)
		isRefused := strings.Contains(w.Body.String(), `"other_history"`)
		if h := w.Header(); w.Code != c.status || isRefused != (c.status == 421) ||
			h.Get("Raft-History") != c.id || h.Get("Raft-Continues") != c.after ||
			(h.Get("Raft-Earlier") != "") != (c.own.Earlier != 0) {
			t.Errorf("%+v: got %d %s with %v", c, w.Code, w.Body, h)
		}
	}
}
