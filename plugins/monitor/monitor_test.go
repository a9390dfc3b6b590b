package monitor

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	_ "github.com/tidelock-raft/tidelock/plugins/minimal"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func newMonitor(t testing.TB, c Config) *Monitor {
	t.Helper()
	m, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	return m
}

// wantMetrics checks that the metrics have lines that begin like these, without the prefix.
func wantMetrics(t *testing.T, m *Monitor, lines ...string) {
	t.Helper()
	text, err := m.Metrics()
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range lines {
		if !strings.Contains(string(text), "\n"+prefix+line) {
			t.Fatalf("no line %q in\n%s", line, text)
		}
	}
}

// collectorAnswering returns the URL of a collector that answers with a status.
func collectorAnswering(t *testing.T, status int) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// getRoutes sends requests to a node's port for routes.
func getRoutes(t *testing.T, n *server.Node, paths ...string) {
	for _, path := range paths {
		response, err := http.Get("http://" + n.RoutesAddr() + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
	}
}

var rewrite = flag.Bool("rewrite", false, "write the lists of docs/reference/metrics.md")

// TestManualListsAllMetrics compares the end of the page with definitions.
func TestManualListsAllMetrics(t *testing.T) {
	const (
		path = "../../docs/reference/metrics.md"
		mark = "<!-- the rest is written by `go generate ./plugins/monitor` -->\n"
	)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want, _, _ := strings.Cut(string(page), mark)
	want += mark + metricLists()
	if *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is out of date; run go generate ./plugins/monitor", path)
	}
}

// sections has the headings of the page by their first metric.
var sections = map[string]string{
	"build_info":                           "Requests, on nodes and gateways",
	"node_info":                            "Raft",
	"disk_state":                           "Disk and memory",
	"sessions":                             "Sessions and idempotency keys",
	"script_commands_total":                "Scripts",
	"certificate_expiry_timestamp_seconds": "Certificates, issuers and backups",
	"machines":                             "Named machines",
}

// metricLists formats the names of the definitions, three in a line.
func metricLists() (text string) {
	listed := 0 // in this section
	for _, d := range definitions {
		switch heading, begins := sections[d.name]; {
		case begins:
			text, listed = text+"\n\n## "+heading+"\n\n", 0
		case listed%3 == 0:
			text += ",\n"
		default:
			text += ", "
		}
		text += "`" + d.name + "`"
		listed++
	}
	return text[1:] + "\n"
}

// The manual lists only names, and leaves the rest to /metrics.
func TestEveryMetricHasHelp(t *testing.T) {
	for _, d := range definitions {
		if !strings.HasSuffix(d.help, ".") {
			t.Errorf("%s has the help %q, want a sentence", d.name, d.help)
		}
	}
}

// Prometheus has this convention.
func TestOnlyCountersEndInTotal(t *testing.T) {
	for _, d := range definitions {
		if strings.HasSuffix(d.name, "_total") != (d.kind == counter) {
			t.Errorf("%s is a %s", d.name, d.kind)
		}
	}
}

func TestNodeHasAllMetrics(t *testing.T) {
	m := newMonitor(t, Config{Node: 1, Traces: Traces{Endpoint: collectorAnswering(t, 200)}})
	n, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: t.TempDir(), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0", Monitor: m,
		Tick: time.Millisecond, Heartbeat: 5 * time.Millisecond, Election: 20 * time.Millisecond,
		Machine: server.Plugin{Options: map[string]string{"script": "testdata/routed.lua"}},
		Routes:  server.Routes{Listen: "127.0.0.1:0"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	for range 3 {
		if _, err := n.Call(t.Context(), "put", "k", "v"); err != nil {
			t.Fatal(err)
		}
	}
	getRoutes(t, n, "/keys/k", "/absent")
	if text, _ := m.Metrics(); strings.Count(string(text), "machine=") !=
		strings.Count(string(text), `machine="default"`) ||
		strings.Contains(string(text), prefix+"machines") {
		t.Errorf("a node with one machine has metrics of others:\n%s", text)
	}
	withMachines(t, m, 1)
	withFailures(t, m)
	s := n.Status() // with what a single node lacks
	g := &s.Groups[0]
	g.Members = append(g.Members, core.MemberStatus{ID: 2, Role: "voter", Match: g.LastIndex - 2})
	s.Backup, s.Disk.SizeBytes = &core.BackupStatus{Last: 5e9, EveryMS: 60e3, Lost: "a.snap"}, 1
	c := core.CertificateStatus{File: "\xff.pem", Ends: "1970-01-01T00:01:00Z"}
	s.Certificates = []core.CertificateStatus{c, c, {File: c.File, Clients: true, Error: "gone"}}
	s.Issuers = []core.IssuerStatus{{Name: "app", Keys: &core.IssuerKeys{Usable: 2, FailingMS: 3000}}}
	s.Memory = &core.MemoryStatus{UsedBytes: 1, LimitBytes: 3, SoftLimitBytes: 2}
	m.node.status = func() core.NodeStatus { return s }
	for _, d := range definitions {
		wantMetrics(t, m, d.name+map[bool]string{true: "_count"}[d.kind == histogram]+
			map[bool]string{true: " ", false: "{"}[d.labels == ""])
	}
	wantMetrics(t, m, "is_leader 1\n", "leader_changes_total 1\n",
		`peer_lag_entries{peer="2"} 2`, `peer_up{peer="2"} 0`,
		`script_commands_total{command="put"} 3`, `script_command_steps_bucket{command="put",le="64"} 3`,
		"script_steps_limit 5e+06", `queue_length_limit{queue="requests"} 65536`,
		`write_stage_duration_seconds_count{stage="queue"} 3`,
		`sampled_requests_total{kind="command",outcome="ok"} 3`,
		`certificate_expiry_timestamp_seconds{file="?.pem",use="peers"} 60`,
		`certificate_valid{file="?.pem",use="clients"} 0`,
		`route_responses_total{machine="default",route="GET /keys/{key}",status="2xx"} 1`,
		`route_refusals_total{code="not_found"} 1`,
		`issuer_keys{issuer="app"} 2`, `issuer_failing_seconds{issuer="app"} 3`,
		"backup_last_success_timestamp_seconds 5\n", "backup_interval_seconds 60\n",
		`backup_lost{machine="default"} 1`)

	m.node.status = n.Status
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	wantMetrics(t, m, "node_info")
}

func TestStageIsMeasuredForTheFirstEntryOfABatch(t *testing.T) {
	m := newMonitor(t, Config{})
	m.stages.register(m.histogram("write_stage_duration_seconds"))
	pass := func(s node.Stage, lo, hi core.Index, second core.Instant) {
		m.Passed(core.DefaultGroup, s, lo, hi, second*1e9)
	}
	pass(node.StageCommit, 1, 5, 1) // from the log of an earlier run
	pass(node.StageQueue, 5, 7, 2)
	pass(node.StageQueue, 7, 9, 3)
	pass(node.StageDiskWait, 5, 9, 5)        // 3 s
	pass(node.StageQueue, 6, 7, 10)          // replaces entries
	pass(node.StageDiskWait, 6, 7, 11)       // 1 s
	for i := range core.Index(keptBatches) { // the batch from 1 to 5 is forgotten
		m.timeline.add(node.StageCommit, batch{5 + i, 6 + i, 20e9})
	}
	pass(node.StageApplyWait, 1, 5, 27)
	const name = "write_stage_duration_seconds_"
	wantMetrics(t, m, name+`sum{stage="disk_wait"} 4`, name+`count{stage="commit"} 0`,
		name+`sum{stage="apply_wait"} 7`)
}
