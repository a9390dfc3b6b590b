//go:build ui

package uitest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// The texts of the banner, also while another view is shown.
const (
	verdict = `document.querySelector("#verdict").textContent`
	totals  = `[...document.querySelectorAll("#totals :is(dt, dd)")].map((e) => e.innerText).join(" ")`
)

// TestPage uses the page of node 1. Each step continues where the one before has ended.
func TestPage(t *testing.T) {
	c := newCluster(t)
	for id := range c.ports {
		c.start(id)
	}
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + local(c.ports[1]) + "/ui"))
	for _, step := range []func(*cluster, *browser){
		healthy, arithmetic, calls, keys, editing, events, scriptPushed, members, failures, recent,
		gateway,
	} {
		step(c, b)
	}
}

func healthy(c *cluster, b *browser) {
	defer c.load(1)()
	b.t.Log("healthy:", b.see("#health", "^Healthy.* Leader node [123] May fail 1 of 3"))
	b.see("#nodes", "Node 1.*this node.*Lag.*Node 2.*Lag.*Node 3.*Lag")
	b.see("[data-role=leader] h3", "^Node [123]$")
	b.t.Log("charts:", b.see("#charts p", `^[1-9]\S*/s entries .* [1-9]\S*/s commands [1-9]\S*/s `+
		`queries [\d.]+ m?s median [\d.]+ m?s p99`))
	b.await(`document.querySelector("#charts .line").getAttribute("d")`, `^M\d.*L\d.*L100,\d`)
	b.see("#charts .plot", `^\S+/s \S+/s 0 −10 min −5 min now `)
	b.see("#charts p", `\d+ MiB resident [\d.]+ MiB heap [\d.]+ \w+ free$`)
	b.see("#storage", `^Disk of node 1 ok Free .* Backups not scheduled`)
	b.press("#span", "2")
	if *shots != "" { // wait until the charts are full
		b.await(`document.querySelector("#charts .line").getAttribute("d")`, `(L[^L]+){20}`)
	}
	b.look("healthy")
	b.press("#theme", "D")
	b.await("getComputedStyle(document.body).colorScheme", "^dark$")
	b.do(chromedp.Reload())
	b.await("getComputedStyle(document.body).colorScheme", "^dark$")
	b.press("#theme", "A")
}

// arithmetic compares two scrapes, between which 60 requests took up to 1 s and 40 up to 3 s.
func arithmetic(_ *cluster, b *browser) {
	const scrape = `tidelock_b{kind="a",le="1"} %d
tidelock_b{kind="a",le="3"} %d
tidelock_b{kind="a",le="+Inf"} %[2]d
tidelock_b{kind="other",le="+Inf"} %[2]d`
	b.await(fmt.Sprintf(`await import("/ui/metrics.js").then(({ parse, quantile }) => {
		const [a, b] = [%q, %q].map(parse);
		return [[a, b, 0.3], [a, b, 0.9], [a, a, 0.5], [b, a, 0.5]]
			.map(([from, to, q]) => quantile(from, to, "b", { kind: "a" }, q));
	})`, fmt.Sprintf(scrape, 5, 7), fmt.Sprintf(scrape, 65, 107)), "^0.5,2.5,NaN,NaN$")
}

// call types arguments into the form of a function, and waits for the answer. It submits the form
// again if the cluster had no leader.
func (b *browser) call(name, arguments, want string) {
	b.t.Helper()
	form := "form[aria-label=" + name + "]"
	eventually(b.t, func() error {
		b.press(form+" input", arguments+"\r")
		got := b.see(form+":not([aria-busy]) output", ".+")
		if !strings.Contains(got, want) {
			return fmt.Errorf("%s: got %s, want %s", name, got, want)
		}
		return nil
	})
}

func calls(c *cluster, b *browser) {
	b.view("machine")
	b.see("form[aria-label=cas] label", "^key old new$")
	b.call("put", "<b>k\t<i>v</i>", `"OK"`)
	b.call("get", "<b>k", `"<i>v</i>"`)
	b.call("cas", "visits\tx\ty", "conflict: the value has changed")
	b.call("put", "n\t9007199254740993", "malformed")
	b.call("put", "7\tseven", `"OK"`)
	if got := c.run("client", "get", "7"); got != "seven" {
		b.t.Errorf("the key that was typed: got %s, want seven", got)
	}
	b.look("machine")
}

// cause runs a command of the client until its event is shown. A stream answers before it has
// determined where it begins, so it may miss the first ones.
func cause(c *cluster, b *browser, command, event string) {
	b.t.Helper()
	b.see("#event-state", "^live")
	eventually(b.t, func() error {
		c.run(strings.Fields("client " + command)...)
		if got := b.see("#event-rows", ".*"); !strings.Contains(got, event) {
			return fmt.Errorf("got the events %q, want %s", got, event)
		}
		return nil
	})
}

func events(c *cluster, b *browser) {
	b.view("events")
	cause(c, b, "put colour <b>red</b>", `put kv "colour" "<b>red</b>"`)
	b.press("#pause", "\r")
	b.see("#event-state", "^Paused")
	c.run("client", "del", "colour")
	b.press("#pause", "\r")
	b.see("#event-rows", `del kv "colour".*put kv "colour"`)
	b.look("events")
}

func scriptPushed(c *cluster, b *browser) {
	b.view("machine")
	b.see("#machine-name", "kv version 5")
	script, err := filepath.Abs("testdata/greet.lua")
	if err != nil {
		b.t.Fatal(err)
	}
	c.run("client", "script", "push", "--timeout", "1m", script)
	b.t.Log("script pushed:", b.see("#machine-name, #commands :is(h3, label)",
		"^kv version 6 greet who count$"))
	b.call("greet", "you\t2", `"hello hello you"`)
	b.await(`document.querySelector("#commands input").placeholder`, "^string$")
	b.call("greet", "7\t1", `"hello 7"`)
	b.call("echo", "\"1\"\t2, true", `[ "1", 2, true ]`)
	b.look("pushed")
	b.view("script")
	b.see("#timer-state, #timer-rows", `^2 timers .* in \d+ h greet \["you",0\] .*\["7",0\]$`)
	b.see("#files", `^kv version 6, .* kv.lua -- The next version`)
	b.see("#files .lua-keyword", "function .* end")
	b.look("script")
	b.view("keys")
	b.see("#browse", `greeted \(2\)`)
	b.press("#browse select", "g")
	b.see("#key-rows", `^"7" 1 you 2$`)
	b.press("#key-rows button", "\r")
	b.see("#row h2, #row button", "^Row Close Copy$")
	b.press("#row-close", "\r")
	b.view("events")
	b.press("#watch select", "E")
	cause(c, b, "call greet all 1", `greeted "all"`)
}

func failures(c *cluster, b *browser) {
	b.view("overview")
	c.kill[3]()
	b.t.Log("one node down:", b.see("#health", "^Degraded.*2 answer.*May fail 0 of 3"))
	b.see("#findings h3", "(?i)^node 3 ")
	b.press("#findings summary", "\r")
	b.see("#findings", "(?i)down Seen .* Next .*start.*tidelock cluster ")
	b.see("[data-role=unreachable] h3", "^Node 3$")
	b.do(chromedp.Evaluate[chromedp.Void]("document.activeElement.blur()"))
	b.look("down")

	c.kill[2]()
	b.t.Log("no majority:", b.see("#verdict", "^No majority.*no leader: nothing can be committed"))
	b.see("#findings", "no_quorum")
	b.look("no-majority")
	b.do(chromedp.Evaluate[chromedp.Void](`location.hash = "#/keys?collection=greeted"`))
	b.unfold("#refine")
	b.press("#browse [name=stale]", " ")
	b.see("#key-rows", `all 1 you 2`)
	b.view("events")

	c.kill[1]()
	b.await(verdict, "^No connection.*this is the state at")
	for id := range c.ports {
		c.start(id)
	}
	b.await(verdict, "^Healthy")
	c.run("client", "call", "greet", "again", "1")
	b.see("#event-rows", `greeted "again".*greeted "all"`)
}

// recent gives the page an hour of samples, with 60 entries a minute.
func recent(_ *cluster, b *browser) {
	b.view("overview")
	b.press("#span", "1 h")
	b.await(`await (async () => {
		const real = fetch, samples = Array.from({ length: 361 },
			(_, i) => ({ age: 3600 - 10 * i, values: [10 * i] }));
		window.fetch = (path, options) => path !== "/v1/metrics/recent" ? real(path, options)
			: Promise.resolve(Response.json({ series: ["tidelock_applied_entries_total"], samples }));
		await (await import("/ui/charts.js?again")).refresh();
		return document.querySelector("#charts .line").getAttribute("d");
	})()`, `^M0\.\d+,0L0\.\d+,0L`)
}

func gateway(c *cluster, b *browser) {
	b.do(chromedp.Navigate("http://" + c.gateway() + "/ui/"))
	b.see("#verdict, #source", "^Healthy.*Served by a gateway")
	eventually(b.t, func() error {
		want := c.run("client", "cluster", "why", "--output", "json")
		got := b.await(`await (await fetch("/v1/cluster/why")).text()`, ".+")
		if got != want {
			return fmt.Errorf("got %s, want %s as from cluster why", got, want)
		}
		b.t.Log("gateway:", got)
		return nil
	})
	b.see("#charts h3", "^Requests received here")
	b.view("machine")
	b.call("greet", "gateway\t1", `"hello gateway"`)
	for _, kill := range c.kill {
		kill()
	}
	b.view("overview")
	b.t.Log("gateway without nodes:",
		b.see("#verdict", "^(?:No status|Unavailable (?:no node|none of the answering nodes)).*"))
}
