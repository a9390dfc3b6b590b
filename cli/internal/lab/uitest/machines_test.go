//go:build ui

package uitest

import (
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
	b.see("#machine-rows", `^default ready kv v\d+ \w{12} \d+ B node 1 node 2 node 3 node \d `+
		`notes ready notes v1 .* node \d$`)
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
