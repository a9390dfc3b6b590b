package whole

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// payer is a script that calls the service bank.
const payer = `local bank = service("bank") return { name = "payer", version = 1,
	commands = { pay = function(what) bank:call(what) end,
		later = function(ms, what) timer.at(ctx.time() + ms, "pay", what) end } }`

// bank is a service that gives no final answer, so all calls stay pending.
type bank struct {
	url  string
	mu   sync.Mutex
	keys map[string][]string // the distinct keys that have arrived, by body
}

// newBank starts a bank. It is called outside the bubble of a cluster.
func newBank(t *testing.T) *bank {
	b := &bank{keys: map[string][]string{}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var what string
		_ = json.Unmarshal(body, &what) // take finds nothing if this fails
		b.mu.Lock()
		defer b.mu.Unlock()
		if key := r.Header.Get("Idempotency-Key"); !slices.Contains(b.keys[what], key) {
			b.keys[what] = append(b.keys[what], key)
		}
		w.Header().Set("Connection", "close") // an idle connection would stop the cluster's clock
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(s.Close)
	b.url = s.URL
	return b
}

func (b *bank) configure(c *server.Config) {
	c.Services = map[string]server.Service{"bank": {URL: b.url, Timeout: time.Hour}}
}

// take waits for n keys with a body, and returns and forgets those that have arrived.
func (b *bank) take(c *Cluster, what string, n int) (keys []string) {
	c.t.Helper()
	c.Await("calls with "+what, func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		if keys = b.keys[what]; len(keys) < n {
			return fmt.Errorf("got the keys %v, want %d", keys, n)
		}
		delete(b.keys, what)
		return nil
	})
	return keys
}

// wantKey checks that a machine lists a call with a key, and sends it with that key once resumed.
func (b *bank) wantKey(c *Cluster, id core.NodeID, machine, what, key string, flags ...string) {
	c.t.Helper()
	b.mu.Lock()
	delete(b.keys, what)
	b.mu.Unlock()
	operator{c}.says(fmt.Sprint(id), "calls list --on-machine "+machine, key)
	operator{c}.says(fmt.Sprint(id),
		"calls resume --on-machine "+machine+" "+strings.Join(flags, " "), "OK")
	if got := b.take(c, what, 1); !slices.Equal(got, []string{key}) {
		c.t.Errorf("%s sends %s with the keys %v, want %s", machine, what, got, key)
	}
}

// restore makes a machine from a backup, through node 1.
func (h hosting) restore(name string, stream uint64, file []byte) {
	h.t.Helper()
	h.upload(1, stream, file)
	h.Check(h.Ask(1, restoring(name, stream), nil))
	h.Settle()
}

func (h hosting) drop(name string) {
	h.t.Helper()
	h.Check(h.Ask(1, directory.Request{Verb: directory.Drop, Name: name}, nil))
	h.Settle()
}

func TestCallKeepsItsKeyInARestoredMachine(t *testing.T) {
	b := newBank(t)
	withHosting(t, Options{Nodes: 1, Adjust: b.configure}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", payer, 1)
		must(h.CallOn(1, "a", "pay", "old"))
		must(h.CallOn(1, "a", "later", 20_000, "new"))
		key, file := b.take(h.Cluster, "old", 1)[0], h.backupOf(1, "a")
		operator(h).says("1", "calls list --on-machine a", key)
		h.drop("a")
		h.restore("a", 1, file)
		b.wantKey(h.Cluster, 1, "a", "old", key)
		h.restore("twin", 2, file)
		b.wantKey(h.Cluster, 1, "twin", "old", key, "--force")
		h.Pass(20 * time.Second)
		b.take(h.Cluster, "new", 2) // the timer fires in both at the same time

		h.Pass(time.Second)
		g := h.machine(1, "twin").Status().Groups[0]
		want, to := fmt.Sprint("digest=", g.Digest, " "), fmt.Sprint(g.AppliedIndex)
		h.Host(1).Stop()
		var out strings.Builder
		env := connect.Env{Streams: program.Streams{Out: &out, Err: &out}}
		program.Run(t.Context(), env.Streams, log.New(env),
			[]string{"log", "replay", "--on-machine", "twin", "--to", to, h.Host(1).Dir()})
		if !strings.Contains(out.String(), want) {
			t.Errorf("replay: got %s, want %s", &out, want)
		}
	})
}

func TestCallKeepsItsKeyInARecoveredMachine(t *testing.T) {
	b := newBank(t)
	withHosting(t, Options{Nodes: 5, Adjust: b.configure}, func(t *testing.T, h hosting) {
		a := h.CreateMachine("a", payer, 3)
		other := h.outside(a)[0]
		must(callOnce(h.limit(), h.machine(other, "a"), "pay", "old"))
		key := b.take(h.Cluster, "old", 1)[0]
		h.Pass(time.Second)
		h.Host(a.Replicas[1]).Kill()
		h.Host(a.Replicas[2]).Kill()
		must(h.recover(other, "a", h.plan(other, "a")))
		h.Pass(time.Second) // all nodes learn of it
		b.wantKey(h.Cluster, other, "a", "old", key)
	})
}
