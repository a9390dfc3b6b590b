//go:build sdk

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	faultEvery = 25 // each kind of fault hits one of so many requests
	maxDelay   = 200 * time.Millisecond
)

// network has proxies that lose, delay or repeat some requests, and that can close sessions.
type network struct {
	batches  atomic.Int64 // that a node has answered
	faults   atomic.Int64
	closed   atomic.Int64 // sessions
	sessions sync.Map     // has each usedSession that the network has not closed
	copies   sync.WaitGroup

	mu        sync.RWMutex // is read-locked while a proxy closes a session
	isClosing bool
}

// proxy returns the URL of a new proxy, which passes each request to any of some nodes.
func (n *network) proxy(t *testing.T, nodes ...string) string {
	t.Cleanup(n.copies.Wait)
	return startProxy(t, func(w http.ResponseWriter, r heldRequest) {
		n.serve(w, r, func() string { return nodes[rand.IntN(len(nodes))] })
	})
}

func (n *network) serve(w http.ResponseWriter, r heldRequest, node func() string) {
	if s, ok := r.session(); ok {
		n.sessions.Store(s, true)
	}
	drop := func() { panic(http.ErrAbortHandler) }
	delay := func() { <-time.After(rand.N(maxDelay)) }
	copyNow := func() { r.sendCopy(node()) }
	copyLate := func() { n.copies.Go(func() { delay(); copyNow() }) }
	closeSession := func() { n.closeUnderLoad(r, node()) }
	faults := [][]func(){
		{drop}, {copyNow, drop}, {copyLate, drop}, {copyLate}, {delay},
		{copyNow, closeSession}, {copyLate, closeSession},
	}
	if i := rand.IntN(faultEvery); i < len(faults) {
		n.faults.Add(1)
		for _, step := range faults[i] {
			step()
		}
	}
	r.pass(w, node())
	if w.Header().Get("Content-Type") == "application/x-ndjson" {
		n.batches.Add(1)
	}
}

// setClosing says whether the proxies close sessions between two copies of a request.
func (n *network) setClosing(isClosing bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isClosing = isClosing
}

func (n *network) closeUnderLoad(r heldRequest, node string) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if s, ok := r.session(); ok && n.isClosing {
		n.close(s, node)
	}
}

// closeAll closes every session that has been used.
func (n *network) closeAll(t *testing.T, node string) {
	for s := range n.sessions.Range {
		Eventually(t, "a session to close", func() bool { return n.close(s.(usedSession), node) })
	}
}

func (n *network) close(s usedSession, node string) (ok bool) {
	if ok = s.close(node); ok {
		n.sessions.Delete(s)
		n.closed.Add(1)
	}
	return ok
}

// heldRequest is a request that a proxy can send more than once.
type heldRequest struct {
	*http.Request
	body []byte
}

// startProxy returns the URL of a new server.
func startProxy(t *testing.T, serve func(http.ResponseWriter, heldRequest)) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		serve(w, heldRequest{r.Clone(r.Context()), body})
	}))
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return server.URL
}

func (r heldRequest) pass(w http.ResponseWriter, node string) {
	twin := r.Clone(r.Context())
	twin.Body = io.NopCloser(bytes.NewReader(r.body))
	passTo(node).ServeHTTP(w, twin)
}

// sendCopy sends the request even if its client has left, and returns the status of the answer.
func (r heldRequest) sendCopy(node string) int {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	answer := httptest.NewRecorder()
	heldRequest{r.WithContext(ctx), r.body}.pass(answer, node)
	return answer.Code
}

// usedSession is a session that a batch has named, with the credentials of that batch.
type usedSession struct{ path, authorization string }

func (r heldRequest) session() (usedSession, bool) {
	var first struct{ Session string }
	_ = json.NewDecoder(bytes.NewReader(r.body)).Decode(&first) // other bodies name no session
	path := strings.TrimSuffix(r.URL.Path, "batch") + "sessions/" + first.Session
	return usedSession{path, r.Header.Get("Authorization")}, first.Session != ""
}

// close reports whether a node has confirmed that the session is gone.
func (s usedSession) close(node string) bool {
	r := httptest.NewRequest(http.MethodDelete, node+s.path, nil)
	if s.authorization != "" {
		r.Header.Set("Authorization", s.authorization)
	}
	return heldRequest{Request: r}.sendCopy(node) == http.StatusOK
}
