package httpapi

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// statusOnly is a service that has nothing but a status.
type statusOnly struct {
	core.Service
	status core.NodeStatus
}

func (s statusOnly) Status() core.NodeStatus { return s.status }

func TestProfilesNeedLoopbackOrAccessControl(t *testing.T) {
	s, err := New(Config{}, Node{Log: slog.New(slog.DiscardHandler), Monitor: struct{ Monitor }{}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		from   string
		access bool
		want   int
	}{
		{"127.0.0.1:1", false, http.StatusOK}, {"[::1]:1", false, http.StatusOK},
		{"192.0.2.1:1", false, http.StatusForbidden}, {"192.0.2.1:1", true, http.StatusOK},
	} {
		s.service = statusOnly{status: core.NodeStatus{Access: c.access}}
		s.machines = api.NewMachines(s.service, nil)
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", "http://localhost/v1/debug/pprof/goroutine", nil)
		r.RemoteAddr = c.from
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%+v: got %d", c, w.Code)
		}
	}
}
