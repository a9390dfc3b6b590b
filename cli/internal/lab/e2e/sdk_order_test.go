//go:build sdk

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
)

// network is a proxy that passes each request to any node, and loses, delays or repeats some.
type network struct {
	URL     string
	nodes   []string
	batches atomic.Int64 // that a node has answered
	copies  sync.WaitGroup
}

const (
	faultEvery = 25 // each kind of fault hits one of so many requests
	maxDelay   = 200 * time.Millisecond
)

func newNetwork(t *testing.T, nodes ...string) *network {
	n := &network{nodes: nodes}
	server := httptest.NewServer(n)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close(); n.copies.Wait() })
	n.URL = server.URL
	return n
}

func (n *network) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	// A copy goes on when its client has left.
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	twin := r.Clone(ctx)
	pass := func(w http.ResponseWriter, r *http.Request, delay time.Duration) {
		<-time.After(delay)
		r.Body = io.NopCloser(bytes.NewReader(body))
		passTo(n.nodes[rand.IntN(len(n.nodes))]).ServeHTTP(w, r)
	}
	repeat := func() {
		n.copies.Go(func() { defer cancel(); pass(httptest.NewRecorder(), twin, rand.N(maxDelay)) })
	}
	var delay time.Duration
	switch rand.IntN(faultEvery) {
	case 0: // the request is lost
		cancel()
		panic(http.ErrAbortHandler)
	case 1: // the response is lost
		cancel()
		pass(httptest.NewRecorder(), r, 0)
		panic(http.ErrAbortHandler)
	case 2: // the request arrives after its client has gone on
		repeat()
		panic(http.ErrAbortHandler)
	case 3:
		repeat()
	case 4:
		delay = rand.N(maxDelay)
		fallthrough
	default:
		cancel()
	}
	pass(w, r, delay)
	if w.Header().Get("Content-Type") == "application/x-ndjson" {
		n.batches.Add(1)
	}
}

// writers is a program that makes commands until its input ends, and checks their results.
type writers struct {
	input   io.Closer
	process *Process
	lines   int // each has the name of a counter, and the number of its commands
}

func startWriters(t *testing.T, lines int, words ...string) writers {
	command := inSDK(t, words...)
	input, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	return writers{input, launch(t, command), lines}
}

// finish checks that the program has no complaint, and that no further copy was applied.
func (w writers) finish(t *testing.T, count func(name, want string)) {
	w.input.Close()
	code := w.process.Wait(t)
	lines := strings.Split(strings.TrimSpace(w.process.Output()), "\n")
	if code != exit.OK || len(lines) != w.lines {
		t.Errorf("got exit code %d, and\n%.2000s", code, w.process.Output())
		return
	}
	t.Log(lines)
	for _, line := range lines {
		name, want, _ := strings.Cut(line, " ")
		if want == "0" {
			t.Errorf("%s has made no command", name)
		}
		count(name, want)
	}
}

// TestSDKKeepsOrderOnAFaultyNetwork, and applies each command once, while leaders are killed.
func TestSDKKeepsOrderOnAFaultyNetwork(t *testing.T) {
	const kills, batchesBetween = 3, 300
	a := startApp(t, programs, 3)
	gateway := fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	programs.Start(t, a.Dir, "tidelock", "gateway", "--listen", gateway, "--nodes", a.Endpoints()).
		WaitFor(t, "gateway is running")
	tokens := a.enableAccess(t, "ann", "bo", "cy")
	root := fileWith(t, "root", tokens["root"])
	t.Setenv("RAFT_TOKEN", tokens["root"])
	renewed := func(user string) string {
		return strings.TrimSpace(a.says(t, "token create "+user+" --token-file "+root, exit.OK, "tl."))
	}
	n := newNetwork(t, append(a.urls, "http://"+gateway)...)
	all := []writers{
		startWriters(t, 2, "node", "--no-warnings", "order.mjs", n.URL,
			tokens["ann"], renewed("ann"), tokens["bo"], renewed("bo")),
		startWriters(t, 8, python(), "order.py", n.URL, tokens["cy"]),
	}
	progress := func() {
		goal := n.batches.Load() + batchesBetween
		Eventually(t, "batches", func() bool { return n.batches.Load() >= goal })
	}
	for range kills {
		progress()
		leader := a.Node(a.Leader(t))
		leader.Kill(t)
		progress()
		leader.Restart(t)
	}
	progress()
	d := newDriver(t, "node")
	for _, w := range all {
		w.finish(t, func(name, want string) {
			d.want(a.count(name).using("token", tokens["root"]), want)
		})
	}
}

// TestSDKCallsInJavaScript runs the package's own tests of time, order and sockets.
func TestSDKCallsInJavaScript(t *testing.T) {
	a := startApp(t, programs, 1)
	tokens := a.enableAccess(t, "ann", "bo")
	command := inSDK(t, "TIDELOCK_URL="+a.urls[0],
		"TIDELOCK_TOKENS=ann="+tokens["ann"]+" bo="+tokens["bo"],
		"timeout", "3m", "node", "calls.test.mjs")
	if output, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// TestSDKReportsAWrongAuthorityAtOnceInJavaScript, unless another URL serves the call.
func TestSDKReportsAWrongAuthorityAtOnceInJavaScript(t *testing.T) {
	certs := makeCertificates(t)
	flags := append(tlsFlags("api.tls", certs, "node-1"), "--script", appScript(t))
	secure := "https://" + programs.Cluster(t, 1, flags...).Node(1).API
	a := startApp(t, programs, 1)
	plain := strings.Replace(a.urls[0], "http:", "https:", 1)
	add := a.add("n").using("timeout", 3600)
	d := newDriver(t, "node")
	d.want(add.at(secure), "Refused no_answer")
	d.want(add.at(secure, plain, secure).with("key", "k"), "Refused no_answer")
	d.want(add.at(secure, plain, a.urls[0]), "1")
	d = newDriver(t, "node", "NODE_EXTRA_CA_CERTS="+filepath.Join(certs, "ca.pem"))
	d.want(add.at(strings.Replace(secure, "https:", "http:", 1), secure), "1")
}
