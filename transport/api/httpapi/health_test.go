package httpapi

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// hungNode is a node whose event loop answers once back is closed.
type hungNode struct {
	core.Service
	back  chan struct{}
	asked atomic.Int32
}

func (n *hungNode) Status() core.NodeStatus {
	n.asked.Add(1)
	<-n.back
	return core.NodeStatus{Groups: []core.GroupStatus{{Group: core.DefaultGroup, Leader: 1}}}
}

func TestProbesFailWhileTheEventLoopHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(Config{}, Node{Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		n := &hungNode{back: make(chan struct{})}
		s.service, s.machines = n, api.NewMachines(n, nil)
		probe := func(status int, text string) {
			t.Helper()
			for _, path := range []string{livePath, readyPath} {
				w := httptest.NewRecorder()
				s.http.Handler.ServeHTTP(w, httptest.NewRequest("GET", "http://node"+path, nil))
				if w.Code != status || !strings.Contains(w.Body.String(), text) {
					t.Errorf("%s: got %d %s, want %d", path, w.Code, w.Body, status)
				}
			}
		}
		probe(http.StatusServiceUnavailable, "the event loop has not answered")
		if got := n.asked.Load(); got != 1 {
			t.Errorf("%d calls hang, want 1", got)
		}
		close(n.back)
		synctest.Wait()
		probe(http.StatusOK, "true")
	})
}
