package whole

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// hookAddr is where the service hook listens.
const hookAddr = rules.ServiceIP + ":7077"

// webWorld is a world whose clients are end users, with an issuer and a service that fail.
type webWorld struct {
	*namedWorld
	web    *rules.Web
	issuer rules.Issuer
	starts int // of nodes

	mu      sync.Mutex
	hook    string // one of hookFaults
	written strings.Builder
}

// webEpisodes are the troubles of end users. Each leaves the cluster without a fault.
var webEpisodes = []struct {
	name string
	play func(*webWorld)
}{
	{"disturb the nodes", func(w *webWorld) { w.disturb() }},
	{"move the machine", func(w *webWorld) { w.move() }},
	{"stop all for long", (*webWorld).stopAll},
	{"limit the quota", (*webWorld).limitQuota},
	{"replace the key", (*webWorld).replaceKey},
	{"slow the issuer", (*webWorld).slowIssuer},
	{"lose the issuer", (*webWorld).loseIssuer},
}

// hookFaults are the ways in which calls of the service fail.
var hookFaults = []string{"refused", "unresolved", "silent", "redirect", "garbage", "not found"}

// RunWebSeed is RunSeed for end users with browsers.
func RunWebSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 47))
	w := &webWorld{namedWorld: &namedWorld{world: &world{r: r, faults: map[string]int{}}}}
	o := Options{
		Nodes: pick(r, 3, 3, 4), Seed: seed, Script: rules.WebScript(), Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
		Log:     slog.NewTextHandler(w, nil),
	}
	if log != nil {
		o.Log = slog.NewMultiHandler(o.Log, log)
	}
	fmt.Fprintf(&w.story, "seed %d with end users: %d nodes, latency %v\n", seed, o.Nodes, o.Latency)
	w.issuer.Rotate("a")
	return w.run(t, o, func(result *Result) {
		defer w.serve(rules.IssuerAddr, &w.issuer)()
		defer w.serve(hookAddr, http.HandlerFunc(w.answerHook))()
		w.begin()
		defer w.web.Stop()
		for began := time.Now(); time.Since(began) < faultTime; {
			w.episode()
		}
		w.mu.Lock()
		written := w.written.String()
		w.mu.Unlock()
		result.Verdicts = w.web.Finish(w.starts, written)
	})
}

// Write keeps the log of all processes.
func (w *webWorld) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.written.Write(line)
}

func (w *webWorld) adjust(c *server.Config) {
	w.starts++
	dial := c.DialAPI
	c.Issuers = map[string]server.Issuer{
		"app": {URL: rules.IssuerURL, Audience: rules.IssuerAudience, Dial: dial},
	}
	c.Services = map[string]server.Service{"hook": {
		URL: rules.ServiceURL, Timeout: time.Second,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			switch host, _, _ := net.SplitHostPort(address); w.hookFault() {
			case "refused":
				return dial(ctx, rules.ServiceIP+":1")
			case "unresolved":
				return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
			}
			return dial(ctx, hookAddr)
		},
	}}
}

func (w *webWorld) hookFault() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hook
}

// answerHook fails with texts that have the address of the request.
func (w *webWorld) answerHook(to http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client leaves
	switch w.hookFault() {
	case "silent":
		<-r.Context().Done()
	case "redirect":
		to.Header().Set("Location", "http://"+r.Host+"/%zz")
		to.WriteHeader(http.StatusFound)
	case "garbage":
		if conn, _, err := http.NewResponseController(to).Hijack(); err == nil {
			fmt.Fprintf(conn, "%s\r\n\r\n", r.Host)
			_ = conn.Close()
		}
	case "not found":
		http.Error(to, "no "+r.URL.Path+" at "+r.Host, http.StatusNotFound)
	}
}

// serve runs an HTTP server on a host of its own, until stop is called.
func (c *Cluster) serve(address string, h http.Handler) (stop func()) {
	process := c.Network.Start(netip.MustParseAddrPort(address).Addr())
	listener, err := process.Listen("tcp", address)
	c.check(err)
	go func() { _ = http.Serve(listener, h) }() // ends with the process
	return process.Kill
}

// begin creates a machine that leaves a node free for its moves, and starts the clients.
func (w *webWorld) begin() {
	w.awaitVoters()
	w.group = w.CreateMachine(w.newName(), rules.WebScript(), 2*w.options.Nodes-5)
	var err error
	config := rules.Config{Dial: w.Dial, Seed: w.options.Seed, Dir: w.Dir}
	w.web, err = rules.StartWeb(config, w.truth, &w.issuer, w.group.Name)
	w.check(err)
	w.workload = w.web.Workload
	w.Pass(w.between(0, 2*time.Second))
}

func (w *webWorld) episode() {
	hook, e := pick(w.r, hookFaults...), pick(w.r, webEpisodes...)
	w.mu.Lock()
	w.hook = hook
	w.mu.Unlock()
	w.contact = pick(w.r, w.ids()...)
	w.announce(e.name, "service:", hook)
	e.play(w)
	w.settle()
	w.web.AwaitTokens(0)
	w.web.Look()
}

// stopAll leaves the gateway without nodes, or a node without a majority, beyond all timeouts.
func (w *webWorld) stopAll() {
	state, count := pick(w.r, rules.Stopped, rules.Killed), pick(w.r, everyone, everyone, majority)
	ending(state, count)(w.world, "stop", w.shuffled())
	w.Pass(w.between(10*time.Second, 30*time.Second))
	w.heal()
}

func (w *webWorld) limitQuota() {
	set := func(requests string) {
		w.await("set the quota", func() error {
			_, err := w.web.Operate(context.Background(), "user", "quota", "app", "--requests", requests)
			return err
		})
	}
	set("1")
	w.disturb()
	set("0")
}

func (w *webWorld) replaceKey() {
	for range 1 + w.r.IntN(2) {
		id := pick(w.r, "a", "a", "b", "")
		w.tell(fmt.Sprintf("new key with the id %q", id))
		w.issuer.Rotate(id)
		w.restartOne()
		w.Pass(w.between(0, 3*time.Second))
	}
}

// restartOne makes a node forget the keys, and its browsers connect again.
func (w *webWorld) restartOne() core.NodeID {
	ids := w.shuffled()
	ending(pick(w.r, rules.Stopped, rules.Killed), one)(w.world, "restart", ids)
	w.heal()
	return ids[0]
}

func (w *webWorld) slowIssuer() {
	delay := pick(w.r, time.Second, 4*time.Second, 8*time.Second)
	w.tell(fmt.Sprint("the issuer takes ", delay))
	w.issuer.Set(delay, false)
	pick(w.r, (*webWorld).replaceKey, func(w *webWorld) { w.restartOne() })(w)
	w.web.AwaitTokens(delay)
	w.issuer.Set(0, false)
}

// loseIssuer restarts a node while the issuer fails, or does not answer.
func (w *webWorld) loseIssuer() {
	w.issuer.Set(0, true)
	id := w.restartOne()
	if w.r.IntN(2) == 0 {
		w.Unplug(netip.MustParseAddrPort(rules.IssuerAddr).Addr())
	}
	w.Pass(12 * time.Second)
	w.web.AskWhy(id)
	w.issuer.Set(0, false)
	w.heal()
	w.web.AwaitTokens(0)
	w.web.AskWhy()
}
