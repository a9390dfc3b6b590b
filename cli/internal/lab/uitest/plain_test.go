//go:build ui

package uitest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
)

type object = map[string]any

// staged is the page of a node behind a proxy, which replaces the answers of some paths.
type staged struct {
	*browser
	answers sync.Map
}

func TestPageIsPlain(t *testing.T) {
	c := newCluster(t)
	for id := range c.ports {
		c.start(id)
	}
	s := &staged{browser: newBrowser(t)}
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: local(c.ports[1])})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer, ok := s.answers.Load(r.URL.Path); ok {
			_ = json.NewEncoder(w).Encode(answer)
		} else {
			node.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	s.do(chromedp.Navigate(proxy.URL + "/ui"))
	for _, step := range []func(*staged){
		nodesComeFirst, effectsFollowTheirCause, findingStaysOpen, machineHasOneState, wordsStayWhole,
		discoveryAddsNodes, axesHaveDistinctLabels, sourceIsHighlighted,
	} {
		step(s)
	}
}

// finding returns a finding as docs/reference/json.md describes it.
func finding(severity, cause, follows string, machines ...string) object {
	f := object{
		"severity": severity, "cause": cause, "text": "text of " + cause, "nodes": []int{3},
		"evidence": []string{"<b>seen</b>"}, "guide": "docs/operate/recover.md",
		"next":     []string{"look: tidelock cluster status", "then start it", "tidelock node --discover db"},
		"remedies": []object{{"steps": []object{{}, {}}}, {"steps": []object{{}}}},
	}
	if follows != "" {
		f["follows"] = follows
	}
	if machines != nil {
		f["machines"] = machines
	}
	return f
}

// report lets the cluster have some nodes, of which only the first answers, and findings.
func (s *staged) report(nodes int, findings ...object) {
	var rows []object
	for i := range nodes {
		rows = append(rows, object{
			"node": i + 1, "role": "unreachable", "member": "voter", "error": strings.Repeat("no route ", 50),
			"endpoint": strings.Repeat("long.", 12) + "example:8101",
			"problems": []string{"wrong_certificate", "unreplaced", "cannot_heal", "move_stuck"},
		})
	}
	rows[0] = object{"node": 1, "role": "leader", "term": 12, "applied_index": 123456789}
	s.answers.Store("/v1/cluster/nodes", object{
		"headline": strings.Repeat("a long headline; ", 12), "leader": 1, "spare": 0, "voters": nodes,
		"commit_index": 123456789, "nodes": rows, "findings": findings,
	})
}

func nodesComeFirst(s *staged) {
	var findings []object
	for i := range 40 {
		f := finding("error", fmt.Sprint("cause_", i), "")
		f["text"] = strings.Repeat("a long text ", 40)
		findings = append(findings, f)
	}
	s.do(chromedp.EmulateViewport(1280, 720))
	for _, nodes := range []int{3, 6, 12} {
		s.report(nodes, findings...)
		s.await(`[...document.querySelectorAll("#nodes .node")]
			.filter((e) => e.getBoundingClientRect().bottom <= innerHeight).length`, fmt.Sprintf("^%d$", nodes))
	}
	s.await(`[...document.querySelectorAll(".finding")].filter((e) => e.offsetHeight < 45).length`, "^40$")
	s.look("many")
}

func effectsFollowTheirCause(s *staged) {
	const causes = `[...document.querySelectorAll(".finding")].map((f) =>
		[...f.querySelectorAll(".badge")].map((e) => e.innerText.split(" ")[1]).join("+"))`
	s.report(3, finding("error", "down", ""), finding("warning", "unreplaced", "down"),
		finding("error", "down", ""), finding("warning", "cannot_heal", "down"),
		finding("warning", "lagging", "unlisted"))
	s.await(causes, `^down\+unreplaced,down\+cannot_heal,lagging$`)

	old := object{"severity": "error", "cause": "down", "text": "old", "next": []string{"start it"}}
	s.report(3, old, finding("warning", "unreplaced", ""))
	s.await(causes, `^down,unreplaced$`)
}

func findingStaysOpen(s *staged) {
	down := finding("error", "down", "")
	s.report(3, down, finding("warning", "unreplaced", "down"))
	s.see("#findings", "^Text of down error: down Text of unreplaced warning: unreplaced$")
	s.press("#findings summary", "\r")
	s.see("#findings dd", "^<b>seen</b> look: .* docs/operate/recover.md$")
	s.see("#findings ol li:first-child", "^look: tidelock cluster status then start it$")
	s.see("#findings li code", "^tidelock cluster status tidelock node --discover db$")
	s.look("opened")

	later := finding("error", "down", "")
	later["text"] = "down for longer"
	s.report(3, finding("error", "disk_full", ""), later)
	s.see("#findings [open] h3", "^Down for longer$")
	s.press("#findings [open] summary", " ")
	s.report(3, down)
	s.see("#findings", "^Text of down error: down$")
}

func machineHasOneState(s *staged) {
	var machines []object
	for _, name := range []string{"default", "a", "b", "c"} {
		machines = append(machines,
			object{"name": name, "state": "ready", "leader": 1, "replicas": []int{1}})
	}
	s.answers.Store("/v1/machines", object{"machines": machines})
	s.report(1, finding("warning", "disk_low", ""), finding("warning", "no_snapshots", "disk_low", "a"),
		finding("warning", "few_replicas", "", "b"),
		finding("error", "down", "", "c"), finding("warning", "cannot_heal", "down", "c"))
	s.see("#machine-rows .badge", "^ready ready warning degraded$")
}

func wordsStayWhole(s *staged) {
	var grants []object
	for i := range 12 {
		grants = append(grants, object{"role": "write", "on": fmt.Sprint("a_long_command_", i)})
	}
	s.answers.Store("/v1/users", []object{{
		"name": "backend", "grants": grants, "password": true, "quota": object{"connections": 32},
	}})
	s.view("users")
	s.see("#user-rows", "^backend ")
	s.see("#health, #findings", "^$")
	s.await(`[...document.querySelectorAll("#user-rows :is(b, .badge)")]
		.every((e) => e.getClientRects().length === 1)`, "true")
	s.look("grants")
}

func discoveryAddsNodes(s *staged) {
	s.view("members")
	s.see("#add, #discovered", "^Id ")
	s.answers.Store("/v1/cluster/status", object{"node": 1, "discovery": object{"state": "member"}})
	s.see("#add, #move, #discovered", "^Start a node on a new host.* by itself.$")
}

func axesHaveDistinctLabels(s *staged) {
	s.await(`await (async () => {
		const { draw } = await import("/ui/charts.js");
		const { rate, duration, bytes } = await import("/ui/format.js");
		const repeated = [];
		for (const [format, least, base] of [[rate, 1e-3], [duration, 1e-7], [bytes, 1, 1024]]) {
			for (let peak = least; peak < least * 1e12; peak *= 1.5) {
				const chart = draw({ format, base, names: ["a"] }, [{ age: 0, values: [peak] }], 600);
				const labels = [...chart.querySelector(".y-axis").children].map((e) => e.textContent);
				if (labels[0] === labels[1] || parseFloat(labels[1]) === 0) repeated.push(labels);
			}
		}
		return repeated;
	})()`, "^$")
}

func sourceIsHighlighted(s *staged) {
	for source, want := range map[string]string{
		"local ending = 0x1F + 1.5e3 .. x2": "keyword:local|number:0x1F|number:1.5e3",
		`"a\"--" -- it's "b"` + "\nend":     `string:"a\"--"|comment:-- it's "b"|keyword:end`,
		"--[==[ a ]]\nif ]==] [[b\nc]] or":  "comment:--[==[ a ]]|comment:if ]==]|string:[[b|string:c]]|keyword:or",
		"'<img src=x> <b>\nnil [[ open":     "string:'<img src=x> <b>|keyword:nil|string:[[ open",
	} {
		s.await(fmt.Sprintf(`await import("/ui/lua.js").then(({ highlight }) => {
			const source = %q, lines = highlight(source);
			const text = lines.map((line) => line.map((e) => e.textContent ?? e).join("")).join("\n");
			return text === source && lines.flat().filter((e) => e.childElementCount === 0)
				.map((e) => e.className.slice("lua-".length) + ":" + e.textContent).join("|");
		})`, source), "^"+regexp.QuoteMeta(want)+"$")
	}
}
