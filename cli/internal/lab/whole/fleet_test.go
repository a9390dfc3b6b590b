package whole

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// teller is the script of a fleet.
const teller = `local kv = state.map("kv") return { name = "teller", version = 1,
	commands = { put = function(k, v) kv:set(k, v) emit("put", v) end,
		keep = function(k, v) kv:set(k, v) end },
	queries = { get = function(k) return kv:get(k) end } }`

// fleet is a Cluster with the clients of the tests that go step by step.
type fleet struct {
	*Cluster
	web   http.Client
	token string // of requests by HTTP; empty: none
}

// withFleet runs a test once the nodes 1 to size are ready. Lower ids are preferred as the leader.
// adjust may be nil.
func withFleet(t *testing.T, size int, adjust func(*server.Config), test func(*testing.T, *fleet)) {
	o := Options{Nodes: size, Script: teller, Adjust: func(c *server.Config) {
		c.Priority = int(c.ID) - 1
		if adjust != nil {
			adjust(c)
		}
	}}
	Run(t, o, func(t *testing.T, c *Cluster) {
		f := fleetOf(c)
		f.Pass(5 * time.Second)
		for id := range f.hosts {
			f.wantReady(id, "")
		}
		test(t, f)
	})
}

func fleetOf(c *Cluster) *fleet {
	f := &fleet{Cluster: c}
	f.web.Transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return f.Dial(ctx, address)
		},
	}
	return f
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (f *fleet) api(id core.NodeID) string { return f.Host(id).API }

// running returns the ids of the nodes that run, ascending.
func (f *fleet) running() []core.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.hosts)), func(id core.NodeID) bool {
		return f.Host(id).Node == nil
	})
}

// isolate cuts a node off from the others.
func (f *fleet) isolate(id core.NodeID) {
	for _, other := range f.hosts {
		f.Cut(f.Host(id).IP, other.IP)
		f.Cut(other.IP, f.Host(id).IP)
	}
}

// delay slows down what the other nodes send to one.
func (f *fleet) delay(id core.NodeID, d time.Duration) {
	for _, other := range f.hosts {
		f.Delay(other.IP, f.Host(id).IP, d)
	}
}

// do carries out a request at a node, and fails the test if that fails.
func (f *fleet) do(id core.NodeID, kind core.RequestKind, data string) core.Reply {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 10*time.Second)
	defer cancel()
	reply, err := f.Host(id).Do(ctx, core.Request{Kind: kind, Data: []byte(data)})
	f.Check(err)
	f.Pass(0) // for the status of all nodes, which follows the reply
	return reply
}

func (f *fleet) put(key string, value any) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 10*time.Second)
	defer cancel()
	_, err := f.Host(f.running()[0]).Call(ctx, "put", key, value)
	f.Check(err)
}

func (f *fleet) change(step core.ChangeStep) {
	f.t.Helper()
	data := must(json.Marshal(core.Change{Steps: []core.ChangeStep{step}, Force: step.Addr == ""}))
	f.do(f.running()[0], core.RequestChange, string(data))
}

// http sends a request over a new connection, and returns the status and the body of the answer.
func (f *fleet) http(id core.NodeID, method, path, body string) (int, string) {
	r := must(http.NewRequest(method, "http://"+f.api(id)+path, strings.NewReader(body)))
	response := must(f.web.Do(r))
	defer response.Body.Close()
	return response.StatusCode, string(must(io.ReadAll(response.Body)))
}

// wantReady checks that a node is ready and that a write and a read succeed there. With a reason,
// it checks that the node is not ready for that reason, and that one of them fails.
func (f *fleet) wantReady(id core.NodeID, reason string) {
	f.t.Helper()
	status, text := f.http(id, "GET", "/readyz", "")
	if (status == http.StatusOK) != (reason == "") || !strings.Contains(text, reason) {
		f.t.Errorf("node %d: /readyz answers %d %s, want %q", id, status, text, reason)
	}
	wrote, _ := f.http(id, "POST", "/v1/commands/put?@timeout=1s", `["ready","v"]`)
	read, _ := f.http(id, "GET", "/v1/queries/get?k=ready&@timeout=1s", "")
	if (wrote == http.StatusOK && read == http.StatusOK) != (reason == "") {
		f.t.Errorf("node %d: a write gets %d and a read %d, want %q", id, wrote, read, reason)
	}
}

// Status implements diagnose.Client. An endpoint is the id of a node.
func (f *fleet) Status(_ context.Context, endpoint string) (core.NodeStatus, error) {
	id := core.NodeID(endpoint[0] - '0')
	if !slices.Contains(f.Running(), id) {
		return core.NodeStatus{}, syscall.ECONNREFUSED
	}
	return f.Host(id).Status(), nil
}

// wantCauses checks the causes that cluster why would report.
func (f *fleet) wantCauses(want string) {
	f.t.Helper()
	var nodes []diagnose.Node
	for _, id := range f.running() {
		nodes = append(nodes, diagnose.Node{Endpoint: fmt.Sprint(id)})
	}
	var got []string
	findings := diagnose.NewView(diagnose.Ask(f.t.Context(), f, nodes)).Findings()
	for _, found := range findings {
		if found.Cause != "disk_low" { // of the computer that runs the test
			got = append(got, fmt.Sprint(found.Cause, found.Nodes))
		}
	}
	if strings.Join(got, " ") != want {
		f.t.Errorf("got %+v, want %q", findings, want)
	}
}

// get sends a request by HTTP. headers are names and values.
func (f *fleet) get(ctx context.Context, url string, headers ...string) *http.Response {
	r := must(http.NewRequestWithContext(ctx, "GET", "http://"+url, nil))
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	if f.token != "" {
		r.Header.Set("Authorization", "Bearer "+f.token)
	}
	return must(f.web.Do(r))
}

// text returns the status and the body of the answer to a request.
func (f *fleet) text(url string, headers ...string) string {
	response := f.get(f.t.Context(), url, headers...)
	defer response.Body.Close()
	return fmt.Sprint(response.StatusCode, " ", string(must(io.ReadAll(response.Body))))
}

// tap is a stream of server-sent events.
type tap struct {
	f     *fleet
	close context.CancelFunc
	news  chan message
	id    string // of the last message that was taken
}

// message is the name of an event or, if it has none, its value; "end" if the stream has ended.
type message struct{ text, id string }

// tap opens a stream after an id, if that is not empty.
func (f *fleet) tap(url, id string) *tap {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	s := &tap{f: f, close: cancel, news: make(chan message, 4096), id: id}
	response := f.get(ctx, url, "Last-Event-ID", id)
	if response.StatusCode != http.StatusOK {
		f.t.Fatalf("%s: %s", url, must(io.ReadAll(response.Body)))
	}
	go func() { // ends with the stream
		defer response.Body.Close()
		var m message
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			switch field, text, _ := strings.Cut(lines.Text(), ": "); field {
			case "event":
				m.text = text
			case "id":
				m.id = text
			case "data":
				var data struct{ Value any }
				_ = json.Unmarshal([]byte(text), &data)
				s.news <- message{cmp.Or(m.text, fmt.Sprint(data.Value)), m.id}
				m = message{}
			}
		}
		s.news <- message{"end", "none"}
	}()
	return s
}

// take returns the messages that have come within d. Each must have an id.
func (s *tap) take(d time.Duration) (texts []string) {
	s.f.t.Helper()
	for s.f.Pass(d); len(s.news) > 0; {
		m := <-s.news
		if m.id == "" {
			s.f.t.Errorf("message %s has no id", m.text)
		}
		texts = append(texts, m.text)
		if m.text != "end" {
			s.id = m.id
		}
	}
	return texts
}

// want checks the messages that have come within d.
func (s *tap) want(d time.Duration, want string) {
	s.f.t.Helper()
	if got := strings.Join(s.take(d), " "); got != want {
		s.f.t.Errorf("got %q, want %q", got, want)
	}
}

// wantCount checks that the news of the stream are the numbers from 1 to n.
func (s *tap) wantCount(n int) {
	s.f.t.Helper()
	got := slices.DeleteFunc(s.take(3*time.Second), func(m string) bool { return m == "alive" })
	for i := range max(n, len(got)) {
		if i >= len(got) || i >= n || got[i] != fmt.Sprint(i+1) {
			s.f.t.Errorf("got %v, want the numbers from 1 to %d", got, n)
			return
		}
	}
}
