//go:build monitoring

// This test needs the programs prometheus and promtool: make monitoring.

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

const monitoringFiles = "../../../../examples/monitoring"

// prometheus is a running Prometheus.
type prometheus struct {
	t   *testing.T
	web Node // only its address
}

// startPrometheus runs the example's configuration on a cluster, with TLS, a token, and times of
// less than a second. alerts_test.yml tests the real ones.
func startPrometheus(t *testing.T, c *Cluster, ca, token string) *prometheus {
	config := text(t, monitoringFiles, "prometheus.yml")
	targets := fmt.Sprintf("targets: [%s, %s, %s]", c.Node(1).API, c.Node(2).API, c.Node(3).API)
	config = regexp.MustCompile(`targets:.*`).ReplaceAllString(config, targets)
	config = strings.NewReplacer("15s", "900ms", "# scheme", "scheme", "# tls_config", "tls_config",
		"/etc/prometheus/tidelock-ca.pem", ca, "# authorization", "authorization",
		"/etc/prometheus/tidelock-token", "token").Replace(config)
	rules := regexp.MustCompile(`for: \w+`).ReplaceAllString(text(t, monitoringFiles, "alerts.yml"),
		"for: 500ms")
	dir := t.TempDir()
	for name, content := range map[string]string{
		"prometheus.yml": config, "alerts.yml": rules, "token": token,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	program, err := exec.LookPath("prometheus")
	if err != nil {
		t.Fatal(err)
	}
	p := &prometheus{t: t}
	p.web.API = fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
	installed := Programs{dir: filepath.Dir(program)}
	installed.Start(t, dir, "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data",
		"--web.listen-address="+p.web.API).WaitFor(t, "Server is ready")
	return p
}

// has reports whether a query gives a number.
func (p *prometheus) has(query string) bool {
	query = "(" + query + ") < Inf" // drops NaN, too
	var answer struct{ Data struct{ Result []any } }
	body := p.web.http(p.t, "GET", "/api/v1/query?query="+url.QueryEscape(query), "")
	if err := json.Unmarshal([]byte(body), &answer); err != nil {
		p.t.Fatal(err)
	}
	return len(answer.Data.Result) > 0
}

// await waits until a query gives a number.
func (p *prometheus) await(query string) {
	p.t.Helper()
	Eventually(p.t, query, func() bool { return p.has(query) })
	p.t.Log(query)
}

// dashboardQueries returns the queries of the dashboard, with values for its variables.
func dashboardQueries(t *testing.T) (queries []string) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	variables := strings.NewReplacer("$job", "tidelock", "$__rate_interval", "1m")
	err := json.Unmarshal([]byte(text(t, monitoringFiles, "dashboard.json")), &dashboard)
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	if len(queries) == 0 {
		t.Fatalf("the dashboard has no query; error: %v", err)
	}
	return queries
}

func TestPrometheus(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "4GiB") // for the metric of the soft limit
	files := loopbackCertificate(t)
	c := programs.Cluster(t, 3, "--api.tls.cert", files.Cert, "--api.tls.key", files.Key,
		"--api.tls.mode", "optional", "--backup", "file://"+t.TempDir()+"?every=2s&keep=2")
	Eventually(t, "users to be possible", func() bool { return c.State(t, c.Leader(t)).Placed })
	c.says(t, "machine create second --script "+fileWith(t, "second.lua",
		`return { name = "second", version = 1, commands = { f = function() error() end } }`),
		exit.OK, "")
	Eventually(t, "a function that keeps crashing", func() bool {
		_, _, _ = c.Node(1).ask(t.Context(), "POST", "/v1/machines/second/commands/f", "[]", nil)
		_, metrics, _ := c.Node(1).ask(t.Context(), "GET", "/metrics", "", nil)
		return strings.Contains(metrics, "tidelock_function_crashing{")
	})
	token := c.restrict(t, "write")
	header := http.Header{"Authorization": {"Bearer " + token}}
	p := startPrometheus(t, c, files.CA, token)
	p.await(`sum(up) == 3`)

	queries := dashboardQueries(t)
	inRules := regexp.MustCompile(`tidelock_\w+`).FindAllString(text(t, monitoringFiles, "alerts.yml"),
		-1)
	for _, query := range queries {
		Eventually(t, query, func() bool {
			for _, n := range c.Nodes() { // a write that fails is repeated
				_, _, _ = n.ask(t.Context(), "POST", "/v1/commands/incr", `["n"]`, header)
			}
			return p.has(query)
		})
	}
	t.Logf("all %d queries of the dashboard give data", len(queries))
	for _, name := range inRules {
		Eventually(t, name, func() bool { return p.has(name + " or " + name + "_count") })
	}
	_, metrics, err := c.Node(1).ask(t.Context(), "GET", "/metrics", "", header)
	if err != nil {
		t.Fatal(err)
	}
	lint := exec.CommandContext(t.Context(), "promtool", "check", "metrics")
	lint.Stdin = strings.NewReader(metrics)
	if out, err := lint.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
	p.await(`ALERTS{alertname="TidelockWarning", cause="function_crashes", alertstate="firing"}`)

	const healthy = `absent(ALERTS{alertname=~"TidelockNoLeader|TidelockNodeDown|TidelockError"})`
	p.await(healthy)
	c.Node(2).Kill(t)
	c.Node(3).Kill(t)
	t.Log("nodes 2 and 3 are killed")
	p.await(`tidelock_has_leader == 0`)
	p.await(`count(ALERTS{alertname="TidelockNodeDown", alertstate="firing"}) == 2`)
	p.await(`ALERTS{alertname="TidelockNoLeader", alertstate="firing"}`)
	p.await(`ALERTS{alertname="TidelockError", cause="no_quorum", alertstate="firing"}`)
	c.Node(2).Restart(t)
	c.Node(3).Restart(t)
	t.Log("nodes 2 and 3 are back")
	p.await(healthy)
	if rules := p.web.http(t, "GET", "/api/v1/rules", ""); strings.Contains(rules, "lastError") {
		t.Errorf("a rule cannot be evaluated: %s", rules)
	}
}
