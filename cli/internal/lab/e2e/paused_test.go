package e2e

import (
	"bytes"
	"compress/gzip"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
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

// billingScript makes calls by a command, by a timer that is always due again, and by migrate.
const billingScript = `local bank, ticks = service("bank"), state.value("ticks", 0)
return { name = "billing", version = %d,
  commands = { tell = function(text) bank:call(text) end,
    begin = function() timer.at(0, "bill") end },
  routes = { ["POST /paid"] = { webhook = "bank", run = function() ticks:set(1) end } },
  queries = { ticks = function() return ticks:get() end },
  internal = { bill = function()
    ticks:set(ticks:get() + 1) bank:call("bill") timer.at(ctx.time() + 200, "bill") end },
  migrations = { %s } }`

const billingMigration = `{ name = "tell", rollback = false,
  migrate = function() bank:call("planned") end }`

// The secrets of a service and of a webhook; each is unlikely to occur by chance.
const headerSecret, urlSecret, signingSecret, webhookSecret = "k3y0fB4nk", "p4th0fB4nk",
	"c2lnbmluZyBzZWNyZXQgb2YgdGhlIGJhbmsh", "h00k0fB4nk"

// biller is a service that records the bodies of its requests by their cluster. Of the first
// cluster, it accepts only the call "answered".
type biller struct {
	url, dir string
	mu       sync.Mutex
	bodies   map[string]string
}

func (b *biller) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bodies[r.URL.RawQuery] += string(body)
	if r.URL.RawQuery == "first" && string(body) != `"answered"` {
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func (b *biller) from(cluster string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.bodies[cluster]
}

func (b *biller) file(t *testing.T, name, text string) string {
	if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(b.dir, name)
}

// config returns a configuration whose requests have the name of a cluster.
func (b *biller) config(t *testing.T, cluster string) string {
	return b.file(t, "config.ini", fmt.Sprintf(
		"[service.bank]\nurl = %s/%s?%s\nheaders_file = %s\nsecret_file = %s\n"+
			"[webhook.bank]\nscheme = body\nheader = x-signature\nid_header = none\nsecret_file = %s\n",
		b.url, urlSecret, cluster, b.file(t, "headers", "X-Key: "+headerSecret),
		b.file(t, "sign", "whsec_"+signingSecret), b.file(t, "hook", webhookSecret)))
}

// deliver sends a signed webhook to a port for routes, until it is accepted.
func deliver(t *testing.T, address string) {
	const body = "paid"
	mac := hmac.New(sha256.New, []byte(webhookSecret))
	mac.Write([]byte(body))
	Eventually(t, "an accepted webhook", func() bool {
		r := httptest.NewRequest(http.MethodPost, "http://"+address+"/paid", strings.NewReader(body))
		r.RequestURI = ""
		r.Header.Set("X-Signature", hex.EncodeToString(mac.Sum(nil)))
		answer, err := http.DefaultClient.Do(r)
		return err == nil && answer.Body.Close() == nil && answer.StatusCode < http.StatusMultipleChoices
	})
}

func TestOnlyTheLiveHistorySendsAndNothingShowsSecrets(t *testing.T) {
	b := &biller{dir: t.TempDir(), bodies: map[string]string{}}
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	b.url = server.URL
	c := programs.Cluster(t, 2, "--config", b.config(t, "first"), "--script",
		b.file(t, "billing.lua", fmt.Sprintf(billingScript, 1, "")))
	c.Settled(t, 2)
	routes := fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	c.Node(1).Stop(t)
	c.Node(1).Restart(t, "--routes.listen", routes)
	deliver(t, routes)
	c.Client(t, "call", "tell", "answered").Want(t, exit.OK, "")
	Eventually(t, "the answer", func() bool {
		o := c.Client(t, "calls", "list")
		return o.Code == exit.OK && !strings.Contains(o.Out, "answered")
	})
	next := b.file(t, "next.lua", fmt.Sprintf(billingScript, 2, billingMigration))
	c.Client(t, "script", "push", next, "--plan").Want(t, exit.OK, "OK")
	c.Client(t, "call", "tell", "pending").Want(t, exit.OK, "")
	c.Client(t, "call", "begin").Want(t, exit.OK, "")
	Eventually(t, "a refusal", func() bool { return strings.Contains(b.from("first"), "bill") })
	backup, report := filepath.Join(b.dir, "backup"), filepath.Join(b.dir, "diag.tar.gz")
	c.Client(t, "cluster", "snapshot", "save", backup).Want(t, exit.OK, "OK")
	c.tool(t, "diag", report, "--profile", "0", "--endpoints", c.Endpoints()).Want(t, exit.OK, "")
	var status string
	for _, line := range []string{"cluster status", "status", "describe", "calls list"} {
		o := c.Client(t, append(strings.Fields(line), "--output", "json")...)
		o.Want(t, exit.OK, "")
		status += o.Out
	}
	c.Node(2).Kill(t)
	c.Node(1).Kill(t)
	wantNoSecret(t, map[string]string{
		"logs": c.Node(1).Output() + c.Node(2).Output(), "backup": unpacked(t, backup),
		"diag": unpacked(t, report), "status": status,
		"data directories": contents(t, c.Node(1).Dir) + contents(t, c.Node(2).Dir),
	})

	recovering := []string{"recover", c.Node(1).Dir, "--destroyed", "2",
		"--endpoints", c.Endpoints()}
	var plan struct{ Confirm string }
	o := c.tool(t, append(recovering, "--plan", "--output", "json")...)
	if err := json.Unmarshal([]byte(o.Out), &plan); err != nil {
		t.Fatal(err, o.Out)
	}
	c.tool(t, append(recovering, "--confirm", plan.Confirm)...).Want(t, exit.OK, "OK recovered")
	b.config(t, "recovered")
	c.Node(1).Restart(t)
	b.wantPause(t, c, "recovered")
	c.Node(1).Kill(t)
	b.wantPause(t, programs.Restored(t, 1, backup, "--config", b.config(t, "restored")), "restored")
	if strings.Contains(b.from("first"), "planned") {
		t.Error("the call of a plan was sent")
	}
}

// wantPause checks that a cluster sends nothing while its timer fires, and after calls resume only
// the calls that have not ended.
func (b *biller) wantPause(t *testing.T, c *Cluster, name string) {
	t.Helper()
	seen := map[string]bool{}
	Eventually(t, "timers", func() bool {
		if o := c.Client(t, "query", "ticks"); o.Code == exit.OK {
			seen[o.Out] = true
		}
		return len(seen) > 3
	})
	if got := b.from(name); got != "" {
		t.Errorf("the %s cluster has sent %s", name, got)
	}
	c.Client(t, "calls", "resume").Want(t, exit.OK, "OK")
	Eventually(t, "the calls", func() bool {
		return strings.Contains(b.from(name), "pending") && strings.Contains(b.from(name), "bill")
	})
	if got := b.from(name); strings.Contains(got, "answered") || strings.Contains(got, "planned") {
		t.Errorf("the %s cluster has sent %s", name, got)
	}
}

func wantNoSecret(t *testing.T, texts map[string]string) {
	t.Helper()
	for name, text := range texts {
		if !strings.Contains(text, "billing") {
			t.Errorf("%s: it lacks the name of the script, so a search proves nothing", name)
		}
		for _, secret := range []string{headerSecret, urlSecret, signingSecret, webhookSecret} {
			if strings.Contains(text, secret) {
				t.Errorf("%s: it has the secret %s", name, secret)
			}
		}
	}
}

// unpacked returns the contents of a file, which may be compressed by gzip.
func unpacked(t *testing.T, path string) string {
	data, err := os.ReadFile(path)
	if r, notGzip := gzip.NewReader(bytes.NewReader(data)); notGzip == nil {
		data, err = io.ReadAll(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
