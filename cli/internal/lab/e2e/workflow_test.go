package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// provider is both services of examples/checkout, as its README specifies them.
type provider struct {
	mu     sync.Mutex
	down   map[string]outage // by the first segment of the path
	things map[string]*thing // by path
}

// outage is the way in which a service is down.
type outage int

const (
	refuses      outage = iota + 1 // it drops the connection, and does nothing
	losesAnswers                   // it carries a request out, and never answers
)

// thing is a charge or a ticket.
type thing struct {
	keys              map[string]map[string]bool // the idempotency keys, by method
	isMade, isDeleted bool
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	switch status, how := p.carryOut(r); how {
	case refuses:
		panic(http.ErrAbortHandler)
	case losesAnswers:
		<-r.Context().Done()
	default:
		w.WriteHeader(status)
	}
}

func (p *provider) carryOut(r *http.Request) (status int, how outage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	path := r.URL.Path[1:]
	service, _, _ := strings.Cut(path, "/")
	if p.things[path] == nil {
		p.things[path] = &thing{keys: map[string]map[string]bool{"PUT": {}, "DELETE": {}}}
	}
	x := p.things[path]
	x.keys[r.Method][r.Header.Get("Idempotency-Key")] = true
	switch how = p.down[service]; {
	case how == refuses:
	case r.Method == http.MethodDelete:
		x.isDeleted = true
	case x.isDeleted:
		return http.StatusGone, how
	default:
		x.isMade = true
	}
	return http.StatusNoContent, how
}

func (p *provider) setDown(down map[string]outage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.down = down
}

// look reports whether a thing is in force, and with how many keys it was made and deleted.
func (p *provider) look(path string) (exists bool, puts, deletes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if x := p.things[path]; x != nil {
		return x.isMade && !x.isDeleted, len(x.keys["PUT"]), len(x.keys["DELETE"])
	}
	return false, 0, 0
}

// TestWorkflowEndsEachOrderOnce runs examples/checkout on three nodes. In each round the services
// are down in another way, and the leader is killed while orders are open.
func TestWorkflowEndsEachOrderOnce(t *testing.T) {
	p := &provider{things: map[string]*thing{}}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	config := filepath.Join(t.TempDir(), "config.ini")
	keys := "url = " + server.URL + "\nallow = *\ntimeout = 3s\n"
	text := "[service.payments]\n" + keys + "[service.tickets]\n" + keys
	script, err := filepath.Abs("../../../../examples/checkout/checkout.lua")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c := programs.Cluster(t, 3, "--config", config, "--script", script)
	c.Settled(t, 3)
	ask := func(words ...string) string {
		return strings.TrimSpace(c.Client(t, append([]string{"query"}, words...)...).Out)
	}
	const ordersInRound = 8
	ends := map[string]int{}
	for round, down := range []map[string]outage{
		nil, {"charges": refuses}, {"charges": losesAnswers}, {"tickets": losesAnswers}, nil,
	} {
		p.setDown(down)
		var ids []string
		var calls string
		for i := range ordersInRound {
			ids = append(ids, fmt.Sprintf("o%d-%d", round, i))
			calls += fmt.Sprintf("call buy %s seat-%[1]s 4500\n", ids[i])
		}
		c.ClientWithInput(t, calls, "batch", "-").Want(t, exit.OK, "")
		leader := c.Node(c.Leader(t))
		leader.Kill(t)
		leader.Restart(t)
		for _, id := range ids { // a deadline ends the step, although its service stays down
			Eventually(t, "the end of the steps of "+id, func() bool {
				_, _, revoked := p.look("tickets/" + id)
				status := ask("status", id)
				return revoked > 0 || status != "open" && status != ""
			})
		}
		if down != nil { // the compensations are pending now
			leader = c.Node(c.Leader(t))
			leader.Kill(t)
			leader.Restart(t)
		}
		p.setDown(nil)
		Eventually(t, "the end of all orders", func() bool { return ask("unfinished") == "0" })
		for _, id := range ids {
			status := ask("status", id)
			ends[status]++
			p.checkOrder(t, id, status, ask("holder", "seat-"+id) == id)
			if down != nil && status != "compensated" {
				t.Errorf("%s is %s, although a service was down", id, status)
			}
		}
	}
	c.Settled(t, 3)
	if ends["completed"] == 0 {
		t.Error("no order was completed")
	}
	t.Logf("orders: %v", ends)
}

// checkOrder compares an order with what the services have done for it.
func (p *provider) checkOrder(t *testing.T, id, status string, hasSeat bool) {
	t.Helper()
	isCompleted := status == "completed"
	if !isCompleted && status != "compensated" || hasSeat != isCompleted {
		t.Errorf("%s is %q; it has its seat: %t", id, status, hasSeat)
	}
	for _, path := range []string{"charges/" + id, "tickets/" + id} {
		if exists, puts, deletes := p.look(path); exists != isCompleted || puts > 1 || deletes > 1 {
			t.Errorf("%s is %s, and %s exists: %t, after %d calls of PUT and %d of DELETE", id, status,
				path, exists, puts, deletes)
		}
	}
}
