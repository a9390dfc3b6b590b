//go:build sdk

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	faultEvery = 25 // each kind of fault hits one of so many requests
	maxDelay   = 200 * time.Millisecond
)

// network has proxies that lose, delay or repeat some requests, and cut some answers short. They
// can also close sessions.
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
	return startProxy(t, n.handler(t, nodes...))
}

// handler is what a proxy does. It fails the test if a shared request has credentials of its own.
func (n *network) handler(t *testing.T, nodes ...string) func(http.ResponseWriter, heldRequest) {
	t.Cleanup(n.copies.Wait)
	return func(w http.ResponseWriter, r heldRequest) {
		if r.isShared() && r.Header["Authorization"] != nil {
			t.Errorf("%s has the header Authorization", r.URL.Path)
		}
		n.serve(w, r, func() string { return nodes[rand.IntN(len(nodes))] })
	}
}

func (n *network) serve(w http.ResponseWriter, r heldRequest, node func() string) {
	for _, s := range r.sessions() {
		n.sessions.Store(s, true)
	}
	drop := func() { panic(http.ErrAbortHandler) }
	delay := func() { <-time.After(rand.N(maxDelay)) }
	copyNow := func() { r.sendCopy(node()) }
	copyLate := func() { n.copies.Go(func() { delay(); copyNow() }) }
	cutAnswer := func() { r.passInPart(w, node()) }
	closeSession := func() { n.closeUnderLoad(r, node()) }
	faults := [][]func(){
		{drop}, {copyNow, drop}, {copyLate, drop}, {copyLate}, {delay}, {cutAnswer, drop},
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
	if all := r.sessions(); len(all) > 0 && n.isClosing {
		n.close(all[rand.IntN(len(all))], node)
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

// passInPart passes the request on, and writes the answer up to a random byte.
func (r heldRequest) passInPart(w http.ResponseWriter, node string) {
	answer := r.sendCopy(node)
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, _ = w.Write(answer.Body.Next(rand.IntN(answer.Body.Len() + 1))) // the client may have left
	_ = http.NewResponseController(w).Flush()
}

// sendCopy sends the request even if its client has left, and returns the answer.
func (r heldRequest) sendCopy(node string) *httptest.ResponseRecorder {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	answer := httptest.NewRecorder()
	heldRequest{r.WithContext(ctx), r.body}.pass(answer, node)
	return answer
}

// isShared reports whether the request carries batches that each have their own token.
func (r heldRequest) isShared() bool { return path.Base(r.URL.Path) == "batches" }

// usedSession is a session that a batch has named, with the credentials of that batch.
type usedSession struct{ path, authorization string }

// sessions returns the session of each batch that names one.
func (r heldRequest) sessions() (all []usedSession) {
	for text := range bytes.Lines(r.body) {
		var line struct{ Token, Session string }
		if json.Unmarshal(text, &line) != nil || line.Session == "" { // as in other bodies
			continue
		}
		authorization := r.Header.Get("Authorization")
		if r.isShared() {
			authorization = "Bearer " + line.Token
		}
		route := path.Join(path.Dir(r.URL.Path), "sessions", line.Session)
		all = append(all, usedSession{route, authorization})
	}
	return all
}

// session returns the first of the sessions.
func (r heldRequest) session() (usedSession, bool) {
	if all := r.sessions(); len(all) > 0 {
		return all[0], true
	}
	return usedSession{}, false
}

// close reports whether a node has confirmed that the session is gone.
func (s usedSession) close(node string) bool {
	r := httptest.NewRequest(http.MethodDelete, node+s.path, nil)
	if s.authorization != "" {
		r.Header.Set("Authorization", s.authorization)
	}
	return heldRequest{Request: r}.sendCopy(node).Code == http.StatusOK
}
