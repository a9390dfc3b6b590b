//go:build ui

package uitest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

// thousand returns an answer of GET /v1/machines with 1,000 tenants.
func thousand() any {
	var all []object
	for i := range 1001 {
		version, hash := 3, "8f1d8e827bae"
		if i%100 == 0 {
			version, hash = 2, "543df98c1803"
		}
		m := object{
			"name": fmt.Sprint("tenant-", i), "state": "ready", "leader": 1 + i%3, "size": 1024 * i,
			"replicas": []int{1 + i%3, 4, 5}, "script": fmt.Sprintf("shop v%d sha256:%s", version, hash),
			"script_name": "shop", "script_version": version, "script_hash": hash,
		}
		switch i {
		case 0:
			m["name"] = "default"
		case 703:
			m["max_size"], m["silent"] = 1<<20, []int{5}
		case 640:
			delete(m, "leader")
		}
		all = append(all, m)
	}
	return object{"machines": all}
}

// heldOnMany returns an answer of GET /v1/cluster/nodes with a finding for each of 600 machines.
func heldOnMany() any {
	var findings []object
	for i := range 600 {
		name := fmt.Sprint("tenant-", i+1)
		findings = append(findings, object{
			"cause": "timers_held", "severity": "warning", "machines": []string{name},
			"text":     "machine " + name + ": the script has 1 held timer",
			"evidence": []string{"the timer of remind has failed"}, "next": []string{"retry it"},
		})
	}
	return object{
		"healthy": true, "headline": "1000 more machines", "leader": 1, "spare": 1, "voters": 3,
		"commit_index": 9, "nodes": []object{}, "findings": findings,
	}
}

// TestPageCopesWithAThousandMachines puts a proxy before a cluster, which replaces the two answers
// that depend on all machines.
func TestPageCopesWithAThousandMachines(t *testing.T) {
	c := newCluster(t)
	for id := range c.ports {
		c.start(id)
	}
	var surveys, scrapes atomic.Int64
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: local(c.ports[1])})
	answers := map[string]any{"/v1/machines": thousand(), "/v1/cluster/nodes": heldOnMany()}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/metrics" && r.URL.Query().Get("machines") == "false" {
			scrapes.Add(1)
		}
		if answer := answers[r.URL.Path]; answer != nil {
			surveys.Add(1)
			_ = json.NewEncoder(w).Encode(answer)
		} else {
			node.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	b := newBrowser(t)
	b.do(chromedp.Navigate(proxy.URL + "/ui"))
	b.see("#fleet-summary", "^1,001 machines · 489 MiB · 990 on shop v3 · 11 on shop v2$")
	b.see("#findings h3", `(?i)^(machine \S+ the script has 1 held timer ){3}597 more findings`)
	b.see("#machine-rows tr:nth-child(2)", "^tenant-1 failing shop v3 ")
	b.look("fleet")
	useTable(b)

	before, from := surveys.Load(), scrapes.Load()
	eventually(t, func() error { // the charts ask every second
		if n := scrapes.Load() - from; n < 8 {
			return fmt.Errorf("got %d scrapes", n)
		}
		return nil
	})
	if n := surveys.Load() - before; n > 3 {
		t.Errorf("got %d surveys during 8 scrapes", n)
	}

	b.see("#chooser", "^$")
	b.see("header label", "^Machine$")
	b.press("#finder input", "tenant-\r")
	b.await(`document.querySelector("#finder input").validationMessage`, "^1000 machines have")
	b.press("#finder input", "tenant-77\r")
	b.await("location.search", `^\?machine=tenant-77$`)
	b.press("#finder input", "999\r")
	b.await(`document.querySelector("#finder input").placeholder`, "^tenant-999$")
}

// useTable turns the pages of the table of machines, sorts it and filters it.
func useTable(b *browser) {
	const names = "#machine-rows button"
	sortBy := func(column int) {
		b.press(fmt.Sprintf("#machine-columns :nth-child(%d) button", column), "\r")
	}
	b.see(names, "^default tenant-1 tenant-2 .* tenant-19$")
	b.press("#fleet-next", "\r")
	b.see(names+", #fleet-range", "^tenant-20 .* tenant-39 21–40 of 1,001$")
	sortBy(4)
	b.see(names, "^tenant-1000 tenant-999 ")
	b.see(`[aria-sort="descending"]`, "^Size")
	sortBy(4)
	b.see(names, "^default tenant-1 ")
	sortBy(2)
	b.see(names, "^tenant-640 tenant-1 .* tenant-19$")
	b.press("#fleet-script", "shop v2")
	b.press("#fleet-name", "tenant-1*")
	b.see(names+", #fleet-pages", "^tenant-100 tenant-1000$")
	b.see("#fleet-summary", "^2 of 1,001 machines · 1.1 MiB · 2 on shop v2$")
	b.look("fleet-filtered")
	b.press("#fleet-state", "degraded")
	b.see("#fleet-summary, "+names, "^No machine matches.$")
	b.press("#fleet-script", "A")
	b.press("#fleet-name", strings.Repeat("\b", len("tenant-1*")))
	b.see("#machine-rows", "^tenant-703 degraded .* 703 KiB of 1 MiB .* node 5 node 2$")
	b.see("#machine-rows s", "^node 5$")
}
