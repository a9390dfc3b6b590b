package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api"
)

// safetyServer returns the server of a node that is ready, and a function that probes it.
func safetyServer(
	t *testing.T, check func(context.Context) error,
) (*Server, func(method string, status int, text string)) {
	node := Node{Log: slog.New(slog.DiscardHandler), safety: &safetySurveys{check: check}}
	s, err := New(Config{}, node)
	if err != nil {
		t.Fatal(err)
	}
	n := &hungNode{back: make(chan struct{})}
	close(n.back)
	s.service, s.machines = n, api.NewMachines(n, nil)
	t.Cleanup(func() { <-time.After(safetySpacing) }) // for the end of safetySurveys.run
	return s, func(method string, status int, text string) {
		t.Helper()
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, httptest.NewRequest(method, "http://node"+safePath, nil))
		if w.Code != status || !strings.Contains(w.Body.String(), text) {
			t.Errorf("%s: got %d %s, want %d %s", method, w.Code, w.Body, status, text)
		}
	}
}

func TestSafetyIsNeverFromASurveyThatBeganEarlier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isDestroyed atomic.Bool
		end := make(chan struct{})
		_, probe := safetyServer(t, func(context.Context) error {
			if isDestroyed.Load() {
				return errors.New("a voter is missing")
			}
			<-end
			return nil
		})
		var callers sync.WaitGroup
		callers.Go(func() { probe("GET", http.StatusOK, `"safe":true`) })
		synctest.Wait()
		isDestroyed.Store(true)
		callers.Go(func() { probe("GET", http.StatusServiceUnavailable, "a voter is missing") })
		synctest.Wait()
		close(end)
		callers.Wait()
	})
}

func TestCallersShareSpacedSurveys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var surveys atomic.Int32
		_, probe := safetyServer(t, func(context.Context) error { surveys.Add(1); return nil })
		end := time.Now().Add(10 * safetySpacing)
		var callers sync.WaitGroup
		for _, method := range []string{"GET", "HEAD", "POST", "OPTIONS", "PUT"} {
			callers.Go(func() {
				for time.Now().Before(end) {
					probe(method, http.StatusOK, "")
				}
			})
		}
		callers.Wait()
		if got := surveys.Load(); got > 12 {
			t.Errorf("got %d surveys in 10 periods", got)
		}
	})
}

func TestSafetyFailsWithoutACheckAndWhileTheNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, probe := safetyServer(t, nil)
		probe("GET", http.StatusServiceUnavailable, "only a running node")

		var s *Server
		s, probe = safetyServer(t, func(context.Context) error { s.isDraining.Store(true); return nil })
		probe("GET", http.StatusServiceUnavailable, "the node is stopping")

		end := make(chan struct{})
		_, probe = safetyServer(t, func(context.Context) error { <-end; return nil })
		probe("GET", http.StatusServiceUnavailable, "has not ended in time")
		close(end)
	})
}
