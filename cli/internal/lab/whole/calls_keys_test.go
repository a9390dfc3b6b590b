package whole

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/server"
)

const (
	transferrer = `local b, done = service("b"), state.map("done")
	return { name = "a", version = 1,
		commands = { transfer = function(n) b:call({ n }, "settled") end },
		queries = { status = function() return done:get("status") or 0 end },
		internal = { settled = function(answer) done:set("status", answer.status) end } }`
	creditor = `local sums = state.map("sums") return { name = "b", version = 1,
		commands = { credit = function(n) return sums:add("sum", n) end },
		queries = { sum = function() return sums:get("sum") or 0 end } }`

	lossyProxyAddr = "127.0.3.1:80"
)

// lossyProxy stands between two machines. While it loses, it passes requests on and answers 502.
type lossyProxy struct {
	cluster atomic.Pointer[Cluster]
	loses   atomic.Bool
}

func (p *lossyProxy) dial(ctx context.Context, address string) (net.Conn, error) {
	return p.cluster.Load().Dial(ctx, address)
}

func (p *lossyProxy) configure(c *server.Config) {
	c.Services = map[string]server.Service{
		"b": {URL: "http://" + lossyProxyAddr + "/v1/machines/b/commands/credit", Dial: p.dial},
	}
}

func (p *lossyProxy) start(c *Cluster, to string) (stop func()) {
	p.cluster.Store(c)
	next := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: to}) },
		Transport: &http.Transport{DisableKeepAlives: true,
			DialContext: func(ctx context.Context, _, a string) (net.Conn, error) { return p.dial(ctx, a) },
		},
	}
	return c.Serve(lossyProxyAddr, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.loses.Load() {
			w.WriteHeader(http.StatusBadGateway)
			w = httptest.NewRecorder()
		}
		next.ServeHTTP(w, r)
	}))
}

// TestTransferBetweenMachinesIsNotDoubledByAnOutage configures no period, and the sender hears none
// before the outage.
func TestTransferBetweenMachinesIsNotDoubledByAnOutage(t *testing.T) {
	for _, via := range []string{"node", "gateway", "node with a clock that jumps"} {
		t.Run(via, func(t *testing.T) {
			p := new(lossyProxy)
			withHosting(t, Options{Nodes: 1, Adjust: p.configure}, func(t *testing.T, h hosting) {
				transferDuringOutage(t, h, p, via)
			})
		})
	}
}

func transferDuringOutage(t *testing.T, h hosting, p *lossyProxy, via string) {
	want := func(when, want string) {
		t.Helper()
		h.Pass(time.Minute)
		got := fmt.Sprint("sum ", must(h.QueryOn(1, "b", "sum")), ", status ",
			must(h.QueryOn(1, "a", "status")))
		if got != want {
			t.Fatalf("%s: got %s, want %s", when, got, want)
		}
	}
	h.CreateMachine("a", transferrer, 1)
	h.CreateMachine("b", creditor, 1)
	to := h.Host(1).API
	if via == "gateway" {
		h.StartGateway(1)
		to = GatewayAddr
	}
	defer p.start(h.Cluster, to)()
	p.loses.Store(true)
	must(h.CallOn(1, "a", "transfer", 100))
	want("with lost answers", "sum 100, status 0")

	if via == "node with a clock that jumps" {
		h.Host(1).SetClock(2 * time.Hour)
	} else {
		h.Host(1).Stop()
		h.Pass(2 * time.Hour)
		h.Host(1).Start()
	}
	p.loses.Store(false)
	want("after the outage", "sum 100, status 0")
	o := operator(h)
	o.says("1", "calls list --on-machine a", "the service may have executed it")
	o.says("1", "cluster why", "1 held request")

	p.loses.Store(true)
	o.says("1", "calls retry --service b --on-machine a", "OK")
	want("after the operator's retry", "sum 200, status 0")
	p.loses.Store(false)
	want("after its repetitions", "sum 200, status 200")
}
