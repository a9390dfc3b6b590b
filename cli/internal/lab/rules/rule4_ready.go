package rules

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func readyRule() rule {
	return rule{
		name: "4 readiness", says: "Ready means that reads and writes at this node would succeed.",
		probe: (*Workload).probeHealth, check: checkReadiness,
	}
}

// Probe is what a load balancer and a client find at a node or the gateway.
type Probe struct {
	Span
	At          Node
	Live, Ready int    // statuses of /livez and /readyz; zero: no answer
	Reason      string // the body of /readyz
	Write, Read Call
}

var probeMethods = []string{http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodPost}

// probeHealth asks each process that can answer how it is, and then tries it.
func (w *Workload) probeHealth(ctx context.Context, r *rand.Rand) {
	w.atEach(r, func(c *caller, n Node) {
		if n.State != Running && n.State != Hung {
			return
		}
		l := w.openHTTP(n.API)
		defer l.close()
		p := Probe{Span: Span{Begin: time.Now()}, At: n}
		p.Live, _ = l.ask(ctx, pick(c.r, probeMethods), "/livez", "")
		p.Ready, p.Reason = l.ask(ctx, pick(c.r, probeMethods), "/readyz", "")
		p.End = time.Now()
		p.Write = c.call(pick(c.r, protocols), n, w.write("0"))
		p.Read = c.call(pick(c.r, protocols), n, read())
		w.note(func(h *History) { h.Probes = append(h.Probes, p) })
	})
}

func checkReadiness(h *History, v *Verdict) {
	for _, p := range h.Probes {
		t, ok := h.steady(p.Span)
		if !ok {
			continue
		}
		kind, live := "live nodes", http.StatusOK
		if p.At.State == Hung {
			kind, live = "hung nodes", http.StatusServiceUnavailable
		}
		v.judge(kind, p.Live == live, p.End, "/livez of %v answers %d in %v", p.At, p.Live, t)
		switch {
		case t.mustWork(p.At.ID):
			v.judge("ready nodes", p.Ready == http.StatusOK, p.End, "/readyz of %v answers %d %s in %v",
				p.At, p.Ready, p.Reason, t)
		case t.mustFail(p.At.ID):
			v.judge("nodes without a leader", p.Ready == http.StatusServiceUnavailable, p.End,
				"/readyz of %v answers %d in %v", p.At, p.Ready, t)
		}
		for _, c := range []Call{p.Write, p.Read} {
			if _, ok := h.steady(Span{p.Begin, c.End}); ok && p.Ready == http.StatusOK {
				v.judge("calls at ready nodes", c.Outcome == Done, c.End, "%v is ready in %v, but %v", p.At,
					t, c)
			}
		}
	}
}

// IsReady reports whether a node answers /readyz with 200.
func (w *Workload) IsReady(n Node) bool { return w.Probe(n.API, "/readyz") == nil }

// Probe asks for a path without a login, and returns an error unless the answer is 200.
func (w *Workload) Probe(address, path string) error {
	l := w.openHTTP(address)
	defer l.close()
	if status, text := l.ask(context.Background(), http.MethodGet, path, ""); status != http.StatusOK {
		return fmt.Errorf("%s%s answers %d %s", address, path, status, text)
	}
	return nil
}

// Read makes a linearizable query that every machine answers, through a node. It waits as long as a
// client with default settings does.
func (w *Workload) Read(n Node, machine string) error {
	l := nativeLink{w: w, address: n.API}
	defer l.close()
	ctx, cancel := context.WithTimeout(context.Background(), quietTime)
	defer cancel()
	r := Request{Function: "@describe", IsQuery: true, Token: w.config.Users.Admin}
	if machine != core.DefaultMachine {
		r.machine = machine
	}
	if reply := l.call(ctx, r); reply.Outcome != Done {
		return errors.New(reply.Text)
	}
	return nil
}
