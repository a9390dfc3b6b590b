//go:build !race

package httpapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// instant is a service that answers each request at once.
type instant struct{}

func (instant) Status() core.NodeStatus { return core.NodeStatus{Node: 1} }

func (instant) Describe() core.Description {
	return core.Description{Name: "bank", Language: 9, Functions: []core.Function{
		{Name: "transfer", Parameters: []string{"from", "to", "amount"}},
	}}
}

func (instant) Submit(requests []core.Request) {
	value := []byte{90}
	for _, r := range requests {
		r.Caller.Replied(r.Token, core.Reply{Index: 1000, Result: core.Result{Value: value}})
	}
}

// deadlineRecorder is a recorder that takes the deadlines of an exchange.
type deadlineRecorder struct{ *httptest.ResponseRecorder }

func (deadlineRecorder) SetReadDeadline(time.Time) error { return nil }

// poster returns a function that posts a body to a server over instant.
func poster(t testing.TB, path, body string) func() {
	s, err := New(Config{}, Node{Log: discard()})
	if err != nil {
		t.Fatal(err)
	}
	s.history = func() core.History { return core.History{ID: 1} }
	s.id, s.machines = 1, api.NewMachines(instant{}, nil)
	t.Cleanup(s.machines.Close)
	return func() {
		w := deadlineRecorder{httptest.NewRecorder()}
		r, _ := http.NewRequest("POST", "http://localhost"+path, strings.NewReader(body))
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"value":90`) {
			t.Fatalf("got %d %s", w.Code, w.Body)
		}
	}
}

const inOrder, byNames = `["ann","bo",10]`, `{"from":"ann","to":"bo","amount":10}`

func transfers(n int, args string) string {
	body := `{"session":"7.0000000000000001","done":1000}`
	for i := range n {
		body += fmt.Sprintf("\n"+`{"command":"transfer","args":%s,"seq":%d}`, args, 1001+i)
	}
	return body
}

// ofUsers returns a shared request with one command of each of n users.
func ofUsers(n int) string {
	token := strings.Repeat("e", 360) + "." + strings.Repeat("y", 360) + ".z"
	return strings.Repeat(`{"token":"`+token+`",`+transfers(1, inOrder)[1:]+"\n", n)
}

func TestBatchesOfASharedRequestAllocateLittle(t *testing.T) {
	const most = 13
	few := testing.AllocsPerRun(10, poster(t, "/v1/batches", ofUsers(1)))
	many := testing.AllocsPerRun(10, poster(t, "/v1/batches", ofUsers(101)))
	if each := (many - few) / 100; each > most+0.2 {
		t.Errorf("got %.1f allocations for each batch, want at most %v", each, most)
	}
}

func TestCallsOfABatchAllocateLittle(t *testing.T) {
	for args, most := range map[string]float64{inOrder: 4, byNames: 11} {
		few := testing.AllocsPerRun(10, poster(t, "/v1/batch", transfers(1, args)))
		many := testing.AllocsPerRun(10, poster(t, "/v1/batch", transfers(101, args)))
		if each := (many - few) / 100; each > most+0.2 {
			t.Errorf("%s: got %.1f allocations for each call, want at most %v", args, each, most)
		}
	}
}

func BenchmarkCalls(b *testing.B) {
	for _, c := range []struct{ name, path, body string }{
		{"single", "/v1/commands/transfer", inOrder},
		{"batch of 1", "/v1/batch", transfers(1, inOrder)},
		{"batch of 64", "/v1/batch", transfers(64, inOrder)},
		{"batch of 64 by names", "/v1/batch", transfers(64, byNames)},
		{"batches of 64 users", "/v1/batches", ofUsers(64)},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for post := poster(b, c.path, c.body); b.Loop(); {
				post()
			}
		})
	}
}
