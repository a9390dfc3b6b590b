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

const payingScript = `local answers, bank = state.map("answers"), service("bank")
return { name = "payer", version = %d,
  commands = { pay = function(id) bank:call({ id = id }, "settled", id) end },
  queries = { answers = function(id) return "answers: " .. (answers:get(id) or 0) end },
  internal = { settled = function(answer, id) print("settled", id) answers:add(id, 1) end } }`

// bank is a service that records the keys of its requests, and answers only while it is open.
type bank struct {
	mu     sync.Mutex
	isOpen bool
	keys   []string
}

func (b *bank) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	b.mu.Lock()
	b.keys = append(b.keys, r.Header.Get("Idempotency-Key"))
	isOpen := b.isOpen
	b.mu.Unlock()
	if !isOpen {
		<-r.Context().Done()
	}
}

// open lets the bank answer from now on, and returns the keys so far.
func (b *bank) open(is bool) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isOpen = is
	return b.keys
}

// TestCallOutlivesItsLeaderAndWaitsAfterARestore kills the leader while it sends a call.
func TestCallOutlivesItsLeaderAndWaitsAfterARestore(t *testing.T) {
	b, dir := new(bank), t.TempDir()
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	config := write("config.ini", "[service.bank]\nurl = "+server.URL+"/hidden\ntimeout = 10m\n")
	c := programs.Cluster(t, 3, "--config", config, "--script",
		write("payer.lua", fmt.Sprintf(payingScript, 1)))
	c.Settled(t, 3)
	c.Client(t, "call", "pay", "7").Want(t, exit.OK, "")
	Eventually(t, "a request", func() bool { return len(b.open(false)) > 0 })
	key, listed := b.open(false)[0], c.Client(t, "calls", "list")
	listed.Want(t, exit.OK, key)
	id := strings.Fields(strings.Split(listed.Out, "\n")[1])[0]
	c.Client(t, "call", "@answer", id, "200", "forged").Want(t, exit.Failed, "only a node")
	c.Client(t, "call", "settled", "{}", "7").Want(t, exit.Failed, "unknown_command")
	other := strings.Replace(fmt.Sprintf(payingScript, 2), `"bank"`, `"mail"`, 1)
	c.Client(t, "script", "push", write("other.lua", other)).Want(t, exit.Refused, "[service.mail]")
	c.Client(t, "calls", "list", "mail").Want(t, exit.Failed, "no_call")
	backup := filepath.Join(dir, "pending.snap")
	c.Client(t, "cluster", "snapshot", "save", backup).Want(t, exit.OK, "OK")

	isAnswered := func() bool {
		return strings.Contains(c.Client(t, "query", "answers", "7").Out, "answers: 1")
	}
	b.open(true)
	c.Node(c.Leader(t)).Kill(t)
	Eventually(t, "an answer", isAnswered)
	for _, n := range c.Nodes() {
		if strings.Contains(n.Output(), "hidden") {
			t.Errorf("node %d has logged the URL", n.ID)
		}
	}

	before := len(b.open(true))
	c = programs.Restored(t, 1, backup, "--config", config)
	Eventually(t, "the finding", func() bool {
		return strings.Contains(c.Client(t, "cluster", "why").Out, "calls_paused")
	})
	c.says(t, "cluster why", exit.OK, "if the original no longer runs, in this cluster or another")
	if keys := b.open(true); len(keys) != before || isAnswered() {
		t.Errorf("the restored cluster has sent %q", keys[before:])
	}
	c.Client(t, "calls", "resume").Want(t, exit.OK, "OK")
	Eventually(t, "an answer after the restore", isAnswered)
	c.Node(1).WaitFor(t, "settled 7")
	if keys := b.open(true); len(keys) < 3 || strings.Count(fmt.Sprint(keys), key) != len(keys) {
		t.Errorf("got the keys %q, want %s three times", keys, key)
	}
}
