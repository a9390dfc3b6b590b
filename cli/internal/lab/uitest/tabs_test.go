//go:build ui

package uitest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// appScript returns the path of the script that the tests of the clients call.
func appScript(t *testing.T) string {
	path, err := filepath.Abs("../../../../transport/sdk/testdata/app.lua")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// startAlone starts node 1 as a cluster of its own.
func (c *cluster) startAlone(flags ...string) {
	c.ports = map[int]int{1: c.ports[1]}
	port := c.ports[1]
	c.kill[1] = c.serve(port, append([]string{"node", "--id", "1", "--api-listen", local(port),
		"--listen", local(port + 1)}, flags...)...)
}

// newTab opens a page in another tab of the same browser. close closes that.
func (b *browser) newTab(address string) (tab *browser, close func()) {
	ctx, cancel := chromedp.NewContext(b.ctx)
	b.t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		b.t.Fatal(err)
	}
	tab = &browser{t: b.t, ctx: ctx}
	tab.do(chromedp.Navigate(address))
	return tab, cancel
}

// tabSite starts a node, and returns the URLs of testdata/tabs.html and of the node.
func tabSite(t *testing.T) (page, node string) {
	c, mux := newCluster(t), http.NewServeMux()
	serveClient(t, mux)
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, "testdata/tabs.html")
	})
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)
	c.startAlone("--script", appScript(t), "--api.http.origins", site.URL)
	c.run("client", "call", "add", "n", "--timeout", "1m")
	return site.URL + "/#", "http://" + local(c.ports[1])
}

// TestMoreTabsThanConnections over HTTP/1.1. Each tab sends commands, and gets each event once.
// When tabs close, the others keep their connections again.
func TestMoreTabsThanConnections(t *testing.T) {
	page, node := tabSite(t)
	b := newBrowser(t)
	tabs, closers := make([]*browser, 8), make([]func(), 8)
	for i := range tabs {
		tabs[i], closers[i] = b.newTab(page + node)
		tabs[i].see("#count", "^1$")
	}
	for i, tab := range tabs {
		tab.await(`await client.call("add", ["n"])`, fmt.Sprintf("^%d$", i+2))
	}
	for _, tab := range tabs {
		tab.see("output", "^9 1,2,3,4,5,6,7,8,9,$")
	}
	for _, closeTab := range closers[2:] {
		closeTab()
	}
	for _, tab := range tabs[:2] {
		tab.awaitKeptConnection()
	}
}

// TestWaitingCommandsLeaveConnections to the other commands, in more tabs than there are
// connections.
func TestWaitingCommandsLeaveConnections(t *testing.T) {
	page, node := tabSite(t)
	b := newBrowser(t)
	tabs := make([]*browser, 7)
	for i := range tabs {
		tabs[i], _ = b.newTab(page + node)
		tabs[i].see("#count", "^1$")
		tabs[i].await(fmt.Sprintf(`window.job ??= client.call("take", ["q%d"], { wait: 600 })`, i), "")
	}
	for i, tab := range tabs {
		tabs[0].await(fmt.Sprintf(`await client.call("offer", ["q%d", 7])`, i), "^null$")
		tab.await("await job", "^7$")
	}
}

// awaitKeptConnection waits until a tab has had one request for streams for longer than two rests.
func (b *browser) awaitKeptConnection() {
	b.t.Helper()
	b.await(`await new Promise((resolve) => {
		const { all } = requests;
		setTimeout(() => resolve([requests.all - all, requests.open]), 2500);
	})`, "^0,1$")
}

// TestEveryTabKeepsItsStreamsOverHTTP2, also if the page has another origin.
func TestEveryTabKeepsItsStreamsOverHTTP2(t *testing.T) {
	page, node := tabSite(t)
	target, _ := url.Parse(node) // tabSite has made it
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(target))
	proxy.EnableHTTP2 = true
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	b := newBrowser(t, chromedp.IgnoreCertErrors)
	tabs := make([]*browser, 4)
	for i := range tabs {
		tabs[i], _ = b.newTab(page + proxy.URL)
		tabs[i].see("#count", "^1$")
	}
	for _, tab := range tabs {
		tab.awaitKeptConnection()
	}
}
