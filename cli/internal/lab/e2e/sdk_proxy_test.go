//go:build sdk

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// relay is a proxy that passes requests to nodes in turn, and records them.
type relay struct {
	URL         string
	connections atomic.Int64
	mu          sync.Mutex
	requests    []string // each with its method, path, idempotency key and body
}

// lie replaces the answer to a request that has reached a node. It gets a copy of the request.
type lie func(w http.ResponseWriter, r *http.Request, truth *httptest.ResponseRecorder)

// newRelay starts a relay. With a lie, it tells that for each request that carries a call.
func newRelay(t *testing.T, tell lie, nodes ...string) *relay {
	p, turn := &relay{}, atomic.Int64{}
	serve := func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		p.mu.Lock()
		p.requests = append(p.requests,
			fmt.Sprint(r.Method, " ", r.URL.Path, " ", r.Header.Get("Idempotency-Key"), string(body)))
		p.mu.Unlock()
		next := passTo(nodes[int(turn.Add(1))%len(nodes)])
		r.Body = io.NopCloser(bytes.NewReader(body))
		if tell == nil || strings.Contains(r.URL.Path, "/sessions") {
			next.ServeHTTP(w, r)
			return
		}
		truth := httptest.NewRecorder()
		next.ServeHTTP(truth, r)
		r.Body = io.NopCloser(bytes.NewReader(body))
		tell(w, r, truth)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(serve))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			p.connections.Add(1)
		}
	}
	server.Start()
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	p.URL = server.URL
	return p
}

func passTo(node string) *httputil.ReverseProxy {
	target, _ := url.Parse(node) // a test has made it
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	return proxy
}

// seen returns the requests that contain a text.
func (p *relay) seen(text string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.requests),
		func(r string) bool { return !strings.Contains(r, text) })
}

// answering returns a lie with a status, a body, and headers as names and values by turns.
func answering(status int, body string, headers ...string) lie {
	return func(w http.ResponseWriter, r *http.Request, _ *httptest.ResponseRecorder) {
		w.Header().Set("X-Request-Id", r.Header.Get("X-Request-Id")) // as many proxies do
		for pair := range slices.Chunk(headers, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// rewriting is answering for a proxy that keeps the headers of the node.
func rewriting(status int, body string) lie {
	return func(w http.ResponseWriter, r *http.Request, truth *httptest.ResponseRecorder) {
		maps.Copy(w.Header(), truth.Header())
		w.Header().Del("Content-Length")
		answering(status, body, "Content-Type", "application/json")(w, r, nil)
	}
}

// lies returns what a proxy may make of a command that was applied. leaderless is a node that
// declines everything.
func lies(leaderless string) map[string]lie {
	return map[string]lie{
		"broken": func(http.ResponseWriter, *http.Request, *httptest.ResponseRecorder) {
			panic(http.ErrAbortHandler)
		},
		"cut": func(w http.ResponseWriter, r *http.Request, truth *httptest.ResponseRecorder) {
			text := truth.Body.String()
			answering(200, text[:len(text)/2], "Content-Type", truth.Header().Get("Content-Type"))(w, r, nil)
		},
		"repeated": func(w http.ResponseWriter, r *http.Request, _ *httptest.ResponseRecorder) {
			r.Header.Set("Raft-Timeout", "50ms")
			passTo(leaderless).ServeHTTP(w, r)
		},
		"failed":    rewriting(422, `{"error":"no_funds"}`),
		"denied":    rewriting(403, `{"error":"forbidden"}`),
		"expired":   rewriting(401, `{"error":"unauthenticated"}`),
		"page":      answering(200, "<h1>Welcome</h1>"),
		"other":     answering(200, `{"status":"ok"}`),
		"redirect":  answering(302, "", "Location", "/login"),
		"gateway":   answering(502, "<h1>Bad Gateway</h1>"),
		"foreign":   answering(503, `{"error":"Service Unavailable","path":"/v1"}`),
		"busy":      answering(503, `{"error":"busy"}`),
		"full":      answering(507, `{"error":"disk-full"}`),
		"malformed": answering(400, `{"error":"malformed"}`),
		"login":     answering(401, `{"error":"unauthenticated"}`),
		"firewall":  answering(403, `{"error":"forbidden","message":"blocked"}`),
		"no route":  answering(404, `{"error":"no_route"}`),
		"failure":   answering(422, `{"error":"no_funds"}`),
	}
}

func TestSDKIsNeverRefusedForAnAppliedCommand(t *testing.T) {
	a, alone := startApp(t, programs, 1), programs.newCluster(t, 3).Node(1)
	alone.args = alone.flags()
	alone.Restart(t)
	other := newDriver(t, "node") // keys are valid in other processes and languages
	eachClient(t, func(t *testing.T, client string) {
		d := newDriver(t, client)
		other.t = t
		for name, tell := range lies("http://" + alone.API) {
			liar := newRelay(t, tell, a.urls...).URL
			add := a.add(client + name)
			key := d.want(add.at(liar).using("timeout", 0), "Unknown")
			other.want(add.with("key", key), "1")
			d.want(add.with("key", key), "1")
			d.want(add.at(liar, a.urls[0]), "2")
			d.want(a.task("call", "refuse", "no").at(liar, a.urls[0]), "Refused no")
			keyed := add.with("key", strings.ReplaceAll(client+name, " ", "-"))
			d.want(keyed.at(liar).using("timeout", 0), "Unknown")
			d.want(keyed, "3")
			d.want(a.count(client+name), "3")
		}
	})
}

// TestSDKKeepsTheResultOfAnUnknownCommand, although later commands confirm results.
func TestSDKKeepsTheResultOfAnUnknownCommand(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		var hasLied atomic.Bool
		p := newRelay(t, func(w http.ResponseWriter, r *http.Request, truth *httptest.ResponseRecorder) {
			if !hasLied.Swap(true) {
				panic(http.ErrAbortHandler)
			}
			answering(200, truth.Body.String(), "Content-Type", "application/x-ndjson")(w, r, nil)
		}, a.urls...)
		d, add := newDriver(t, client), a.add(client).at(p.URL).using("timeout", 0)
		key := d.want(add, "Unknown no_answer")
		for _, want := range []string{"2", "3", "4"} {
			d.want(add, want)
		}
		d.want(add.with("key", key), "1")

		closed := fmt.Sprint("http://127.0.0.1:", FreePorts(t, 1)[0])
		d.want(add.at(closed), "Refused no_answer")
		d.want(add.at(closed).with("key", key), "Unknown no_answer "+key)
		a.Node(1).http(t, "DELETE", "/v1/sessions/"+strings.Split(key, ":")[2], "")
		d.want(add.with("key", key), "Unknown session_expired")
		d.want(a.count(client), "4")
	})
}

// TestSDKIsNotRefusedForARepetition if the refusal may not hold for the first attempt.
func TestSDKIsNotRefusedForARepetition(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		for code, status := range map[string]string{
			"forbidden": `403,"outcome":"declined"`, "too_large": `413,"outcome":"refused"`,
		} {
			var hasBroken atomic.Bool
			p := newRelay(t, func(w http.ResponseWriter, r *http.Request, _ *httptest.ResponseRecorder) {
				if !hasBroken.Swap(true) {
					panic(http.ErrAbortHandler)
				}
				line := fmt.Sprintf(`{"call":0,"error":%q,"status":%s}`+"\n", code, status)
				answering(200, line, "Content-Type", "application/x-ndjson")(w, r, nil)
			}, a.urls...)
			d, add := newDriver(t, client), a.add(client).at(p.URL).using("timeout", 0)
			d.want(add.with("key", client+code), "Unknown no_answer")
			d.want(add.with("key", client+code), "Unknown "+code)
			d.want(add.with("key", client+code+"2"), "Refused "+code)
		}
	})
}

func TestSDKRepeatsAnUnknownCommandThatWaits(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		d, take := newDriver(t, client), a.task("call", "take", client).with("wait", 1)
		liar := newRelay(t, answering(502, ""), a.urls...).URL
		take = take.with("key", d.want(take.at(liar).using("timeout", 0), "Unknown"))
		for _, job := range []int{7, 8} {
			a.Node(1).http(t, "POST", "/v1/commands/offer", fmt.Sprintf("[%q,%d]", client, job))
			d.want(take, "7")
		}
	})
}

func TestSDKTakesTheKeyOfAnUnknownOnlyForItsCommand(t *testing.T) {
	a := startApp(t, programs, 1)
	echo := func(value string) task { return a.task("call", "echo", json.RawMessage(value)) }
	const first = `{"a":[2.0,-0.0,0.1,true,null],"é😀":{"x":"1","y":1e300},"@b":""}`
	const same = `{"@b":"","é😀":{"y":1E+300,"x":"1"},"a":[2,0,0.1,true,null]}`
	liar := newRelay(t, answering(502, ""), a.urls...).URL
	var keys []string
	eachClient(t, func(t *testing.T, client string) {
		lost := echo(first).at(liar).using("timeout", 0)
		keys = append(keys, newDriver(t, client).want(lost, "Unknown"))
	})
	eachClient(t, func(t *testing.T, client string) {
		d := newDriver(t, client)
		for _, key := range keys {
			d.want(a.task("call", "add", json.RawMessage(first)).with("key", key), "Refused key_reused")
			d.want(echo(strings.Replace(first, `"1"`, "1", 1)).with("key", key), "Refused key_reused")
			if got := d.start(echo(same).with("key", key)).next(); !strings.Contains(got, `"x":"1"`) {
				t.Errorf("got %s, want the first result", got)
			}
			d.expect(".")
		}
	})
}

// limitBodies starts a proxy that answers 413 to a body over a limit. If it passes, a node has got
// the request all the same.
func limitBodies(t *testing.T, node string, limit int, passes bool) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if len(body) <= limit {
			passTo(node).ServeHTTP(w, r)
			return
		}
		if passes {
			passTo(node).ServeHTTP(httptest.NewRecorder(), r)
		}
		http.Error(w, "<h1>413 Request Entity Too Large</h1>", http.StatusRequestEntityTooLarge)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestSDKMeetsTheLimitOfAProxy(t *testing.T) {
	a := startApp(t, programs, 1)
	strict, liar := limitBodies(t, a.urls[0], 250, false), limitBodies(t, a.urls[0], 250, true)
	check := func(t *testing.T, client string, token any) {
		d := newDriver(t, client)
		want := func(k task, line string) { t.Helper(); d.want(k.using("token", token), line) }
		name := fmt.Sprint(client, token != nil)
		long := name + strings.Repeat("x", 235)
		want(a.add(long).at(strict), "Refused too_large")
		want(a.count(long).at(strict), "Refused too_large")
		want(a.add(long).at(strict).with("key", name), "Unknown too_large")
		want(a.count(long), "0")
		want(a.add(long).at(liar), "1")
		want(a.task("call", "add", long, "no number").at(liar), "Refused bad_arguments")
		want(a.crowd(name, 32, 2).at(strict), "64")
		want(a.count(name), "64")
	}
	eachClient(t, func(t *testing.T, client string) { check(t, client, nil) })
	token := a.enableAccess(t, "ann")["ann"]
	eachClient(t, func(t *testing.T, client string) { check(t, client, token) })
}

func TestSDKWaitsAsLongAsItIsTold(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		d := newDriver(t, client)
		busy := newRelay(t, answering(503, `{"error":"busy"}`, "Retry-After", "1"), a.urls...)
		began := time.Now()
		d.want(a.add(client).at(busy.URL, a.urls[0]), "1")
		if took := time.Since(began); took < time.Second {
			t.Errorf("came back after %v, want 1s", took)
		}
		full := newRelay(t, answering(503, `{"error":"busy"}`, "Retry-After", "3600"), a.urls...)
		d.want(a.count(client).at(full.URL, a.urls[0]), "Refused busy")
	})
}

func TestSDKSharesConnectionsAndRequests(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		d, p := newDriver(t, client), newRelay(t, nil, a.urls...)
		d.want(a.crowd(client, 1, 50).at(p.URL), "50")
		if n := p.connections.Load(); n > 5 {
			t.Errorf("one caller has made %d connections", n)
		}
		if len(p.seen(`"done":0}`)) > 5 || len(p.seen("key")) > 0 {
			t.Errorf("results are not confirmed: %q", p.seen(""))
		}
		d.want(a.crowd(client, 64, 20).at(p.URL), "1280")
		if n := len(p.seen("/batch")) - 50; n > 1280/2 {
			t.Errorf("1280 concurrent calls took %d requests", n)
		}
		d.want(a.count(client), "1330")
	})
}
