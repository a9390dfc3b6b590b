//go:build ui

package uitest

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

const notes = `local kv = state.map("notes") return { name = "notes", version = 1,
	commands = { note = function(key, text) kv:set(key, text) return "noted" end } }`

func TestPageShowsTheChosenMachine(t *testing.T) {
	c := newCluster(t)
	for id := range c.ports {
		c.start(id)
	}
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + local(c.ports[1]) + "/ui"))
	b.see("#machine-rows, #chooser, #verdict", "^Healthy")
	b.await(`document.querySelector("#machine-rows").textContent`, "^default")
	b.see("#machines, #chooser", "^$")

	c.write("notes.lua", notes)
	c.run("client", "machine", "create", "notes", "--script", "notes.lua")
	b.see("#machine-rows", `^default ready kv v\d+ \w{12} \d+ B node 1, node 2, node 3 node \d `+
		`notes ready notes v1 .* node \d$`)
	b.see("header label", "^Machine default notes$")
	b.look("machines")
	b.press("#machine-rows tr:last-child button", "\r")
	b.see("#machine-name", "^notes version 1$")
	b.call("note", "a\t<b>1", `"noted"`)
	b.view("keys")
	b.do(chromedp.Reload()) // the address names the machine
	b.see("#key-rows", "^a <b>1$")
	b.press("#key-rows button", "\r")
	b.explain(c, "#row", " --key a --on-machine notes$", `command note("a", "<b>1")`)
	b.press("#row-close", "\r")
	b.view("events")
	cause(c, b, "call --on-machine notes note b 2", "notes")

	c.run("client", "machine", "drop", "notes", "--confirm", "notes")
	b.see("#event-state", "^no_machine")
	b.press("#chooser", "d")
	b.see("#event-state", "^live")
	b.view("machine")
	b.see("#machine-name", "^kv version")
}

// TestOnlyAMachineWithoutProblemsIsGreen puts a proxy before a cluster, which fails on one path.
func TestOnlyAMachineWithoutProblemsIsGreen(t *testing.T) {
	c := newCluster(t)
	for id := range c.ports {
		c.start(id)
	}
	c.write("notes.lua", notes)
	for _, name := range []string{"empty", "filled"} {
		c.run("client", "machine", "create", name, "--script", "notes.lua", "--max-size", "64KiB")
	}
	c.run("client", "call", "--on-machine", "filled", "note", "a", strings.Repeat("x", 60<<10))

	var failing atomic.Value
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: local(c.ports[1])})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == failing.Load() {
			http.Error(w, "no upstream", http.StatusBadGateway)
		} else {
			node.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	b := newBrowser(t)
	b.do(chromedp.Navigate(proxy.URL + "/ui"))
	const states, green = "#machine-rows td:nth-child(-n + 2)", "#machine-rows .good, #health.good"
	b.see(states, "^default ready empty ready filled full$")
	b.see(green, "^ready ready$")
	b.look("full")

	failing.Store("/v1/cluster/nodes")
	b.see(states, "^default not checked empty not checked filled not checked$")
	b.see("#machines-state", "502")
	failing.Store("/v1/machines")
	b.see("#machine-sheet.outdated", "^Machine")
	b.see("#machines-state", "502")

	failing.Store("")
	c.kill[3]()
	b.see(states, "^default degraded empty degraded filled full$")
	b.see(green+", #machines-state, .outdated", "^$")

	b.view("members")
	failing.Store("/v1/cluster/nodes")
	b.see("#member-state", "502")
}
