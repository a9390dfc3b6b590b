package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// collector receives traces by OTLP.
type collector struct {
	mu    sync.Mutex
	spans []*otlp.Span
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var data otlp.TracesData
	body, _ := io.ReadAll(r.Body)
	if r.URL.Path != "/v1/traces" || proto.Unmarshal(body, &data) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range data.ResourceSpans {
		c.spans = append(c.spans, resource.ScopeSpans[0].Spans...)
	}
}

// tree returns the names of the spans below one, as parent(child child).
func (c *collector) tree(trace, parent string) string {
	c.mu.Lock()
	spans := slices.Clone(c.spans)
	c.mu.Unlock()
	var names []string
	for _, s := range spans {
		if fmt.Sprintf("%x-%x", s.TraceId, s.ParentSpanId) == trace+"-"+parent {
			below := c.tree(trace, fmt.Sprintf("%x", s.SpanId))
			names = append(names, strings.TrimSuffix(s.Name+"("+below+")", "()"))
		}
	}
	return strings.Join(names, " ")
}

// await calls send with a new traceparent until a trace has these spans. The way of a command
// depends on who leads at that moment.
func (c *collector) await(t *testing.T, trace, want string, send func(n int, parent string)) {
	t.Helper()
	var parents []string
	Eventually(t, "the spans "+want, func() bool {
		parent := fmt.Sprintf("%016x", len(parents)+1)
		parents = append(parents, parent)
		send(len(parents), "00-"+trace+"-"+parent+"-01")
		return slices.ContainsFunc(parents, func(p string) bool { return c.tree(trace, p) == want })
	})
}

func TestTraceFollowsACommand(t *testing.T) {
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	traces := &collector{}
	server := httptest.NewServer(traces)
	t.Cleanup(server.Close)
	c := programs.Cluster(t, 3, "--trace-endpoint", server.URL, "--trace-ratio", "0")
	c.Leader(t)
	post := func(address, parent string) {
		r, _ := http.NewRequestWithContext(t.Context(), "POST", "http://"+address+"/v1/commands/put",
			strings.NewReader(`["k","private"]`))
		r.Header.Set("traceparent", parent)
		if response, err := http.DefaultClient.Do(r); err == nil {
			response.Body.Close()
		}
	}
	inTurn := func(n int, parent string) { post(c.Nodes()[n%3].API, parent) }
	const stages = "command(queue disk_wait disk commit apply_wait apply)"
	traces.await(t, strings.Repeat("a1", 16), stages, inTurn)
	traces.await(t, strings.Repeat("f2", 16), "command(forwarded "+stages+")", inTurn)

	gateway := &Node{}
	gateway.API = fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
	programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", gateway.API, "--nodes", c.Endpoints(),
		"--trace-endpoint", server.URL).WaitFor(t, "gateway is running")
	traces.await(t, strings.Repeat("c4", 16), "command("+stages+")",
		func(_ int, parent string) { post(gateway.API, parent) })
	if got := gateway.http(t, "GET", "/metrics", ""); strings.Contains(got, "tidelock_is_leader") ||
		!regexp.MustCompile(`tidelock_requests_total{kind="command"} [1-9]`).MatchString(got) {
		t.Errorf("got %s, want the requests of the gateway, and no metrics of a node", got)
	}

	conn, err := grpc.NewClient(c.Node(1).API,
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	traces.await(t, strings.Repeat("b3", 16), "query", func(_ int, parent string) {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "traceparent", parent)
		_, _ = apipb.NewMachineClient(conn).Query(ctx, &apipb.Request{Name: "lacking"})
	})

	traces.mu.Lock()
	defer traces.mu.Unlock()
	if all := fmt.Sprint(traces.spans); strings.Contains(all, "private") ||
		!strings.Contains(all, `"put"`) {
		t.Errorf("got %s, want the name of the command without its arguments", all)
	}
}

// loopbackCertificate returns a certificate for 127.0.0.1 that expires in an hour.
func loopbackCertificate(t *testing.T) (files secure.Files) {
	t.Helper()
	authority, err := securetest.New(t.TempDir())
	if err == nil {
		files, err = authority.Server(1)
	}
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// restrict turns access control on, and returns a token for a role.
func (c *Cluster) restrict(t *testing.T, role string) string {
	t.Helper()
	var created Outcome
	for _, user := range []string{"admin", role} {
		c.Client(t, "user", "add", user, "--role", user, "--no-password").Want(t, exit.OK, "")
		created = c.Client(t, "token", "create", user)
		created.Want(t, exit.OK, "")
	}
	c.Client(t, "access", "enable").Want(t, exit.OK, "")
	return strings.TrimSpace(created.Out)
}

func TestNodeReportsToOperators(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config.ini")
	if err := os.WriteFile(config, []byte("snapshot-entries = 4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	certificate := loopbackCertificate(t)
	c := programs.Cluster(t, 1, "--config", config, "--api.tls.cert", certificate.Cert,
		"--api.tls.key", certificate.Key, "--api.tls.mode", "optional")
	c.Client(t, "put", "k", "v").Want(t, exit.OK, "OK")
	Eventually(t, "a command with a key", func() bool {
		status, _, _ := c.Node(1).increment(t.Context(), "same")
		return status == http.StatusOK
	})
	Eventually(t, "a snapshot and a key in the metrics", func() bool {
		got := c.Node(1).http(t, "GET", "/metrics", "")
		return strings.Contains(got, "tidelock_idempotency_keys 1\n") &&
			!strings.Contains(got, `{event="taken"} 0`) && !strings.Contains(got, "snapshot_size_bytes 0")
	})
	for route, want := range map[string]string{
		"/metrics":                           `tidelock_script_commands_total{command="put"} 1`,
		"/v1/debug/pprof/profile?seconds=61": "want 1 to 60",
		"/v1/debug/pprof/heap?debug=x":       "want 0 to 2",
		"/v1/debug/pprof/cmdline":            "no profile",
	} {
		_, got, err := c.Node(1).ask(t.Context(), "GET", route, "", http.Header{})
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, %v, want %s", route, got, err, want)
		}
	}
	token := c.restrict(t, "operate")
	t.Setenv("RAFT_TOKEN", token)
	diag := programs.Start(t, c.Dir, "tidelock", "diag", "d.tar.gz", "--profile", "1s", "--endpoints",
		c.Endpoints(), "--timeout", "1m", "--tls.ca", certificate.CA)
	if diag.Wait(t) != exit.OK || diag.Output() != "OK file=d.tar.gz nodes=1 files=9\n" {
		t.Fatalf("got %s", diag.Output())
	}
	all, err := exec.Command("tar", "xzOf", filepath.Join(c.Dir, "d.tar.gz")).Output()
	if strings.Contains(string(all), token) {
		t.Error("the archive has a token")
	}
	for _, want := range []string{
		"node is running", `"snapshot-entries": "4"`, "goroutine profile", "tidelock_is_leader",
	} {
		if !strings.Contains(string(all), want) {
			t.Errorf("the archive (error: %v) lacks %s", err, want)
		}
	}
}
