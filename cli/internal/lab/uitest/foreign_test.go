//go:build ui

package uitest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// attempts is the script of a foreign page. Each attempt names a key of its own. run resolves once
// the browser is done with all of them.
const attempts = `
const element = (tag, properties) => new Promise((done) => document.body.append(
	Object.assign(document.createElement(tag), { onload: done, onerror: done }, properties)));
const submit = async (properties, fields) => {
	const frame = document.body.appendChild(document.createElement("iframe"));
	const form = frame.contentDocument.body.appendChild(document.createElement("form"));
	Object.assign(form, properties);
	for (const [name, value] of fields) {
		form.append(Object.assign(document.createElement("textarea"), { name, value }));
	}
	await new Promise((done) => { frame.onload = done; form.submit(); });
};
const quiet = { referrerPolicy: "no-referrer" };
const send = (url, options) => fetch(url, { mode: "no-cors", ...quiet, ...options }).catch(() => {});
const ways = {
	image: (src) => element("img", { src }),
	quietImage: (src) => element("img", { src, ...quiet }),
	script: (src) => element("script", { src, ...quiet }),
	style: (href) => element("link", { rel: "stylesheet", href, ...quiet }),
	prefetch: (href) => element("link", { rel: "prefetch", href, ...quiet }),
	frame: (src) => element("iframe", { src, ...quiet }),
	video: (src) => element("video", { src }),
	redirect: (url) => element("img", { src: "/?to=" + encodeURIComponent(url), ...quiet }),
	get: (url) => send(url, { headers: { "Accept-Language": "*", "User-Agent": "curl/8" } }),
	head: (url) => send(url, { method: "HEAD" }),
	post: (url) => send(url, { method: "POST" }),
	cors: (url) => send(url, { mode: "cors" }),
	remove: (url) => send(url, { mode: "cors", method: "DELETE" }),
	events: (url) => new Promise((done) => { new EventSource(url).onerror = done; }),
	socket: (url) => new Promise((done) => { new WebSocket("ws" + url.slice(4)).onerror = done; }),
	getForm: (action, key) => submit({ action }, [["key", key]]),
	postForm: (action) => submit({ action, method: "post" }, []),
	textForm: (action, key) => submit({ action, method: "post", enctype: "text/plain" },
		[["x", "\r\ndel " + key + "\r\n"]]),
};
const run = (address) => Promise.all([
	send("http://" + address + "/v1/cluster/health"),
	...Object.entries(ways).map(([key, way]) => way("http://" + address + "/del?key=" + key, key)),
]).then(() => "done");
`

// TestForeignPageChangesNothing counts the entries of the log. A browser sends no Sec-Fetch headers
// to node.test, as to any address of plain HTTP that is not loopback.
func TestForeignPageChangesNothing(t *testing.T) {
	c, redis := newCluster(t), freePorts()
	c.start(1, "--api.redis.listen", local(redis), "--api.http.listen", local(redis+1))
	c.start(2)
	c.start(3)
	_, gateway, _ := net.SplitHostPort(c.gateway())
	c.run("client", "put", "k", "1")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		_, _ = io.WriteString(w, "<!DOCTYPE html><body><script>"+attempts+"</script>")
	}))
	defer site.Close()
	b := newBrowser(t, chromedp.Flag("host-resolver-rules", "MAP * 127.0.0.1"))
	b.mayFail.Store(true)
	wantNoEntry := func(what string, do func()) {
		before := c.probe()
		do()
		if c.probe() != before+1 {
			t.Errorf("%s has written to the log", what)
		}
	}
	ports := map[string]any{
		"node": c.ports[2], "gateway": gateway, "peer": c.ports[2] + 1, "Redis": redis,
		"native": c.ports[1],
	}
	for host, own := range map[string]string{"127.0.0.1": "localhost", "node.test": "page.example"} {
		page := strings.Replace(site.URL, "127.0.0.1", own, 1)
		for name, port := range ports {
			address := fmt.Sprint(host, ":", port)
			wantNoEntry("a page, at "+name+" "+address, func() {
				b.do(chromedp.Navigate(page))
				b.await(fmt.Sprintf("await run(%q)", address), "done")
			})
		}
		del := fmt.Sprintf("http://%s:%d/del?key=k", host, c.ports[2])
		wantNoEntry("an address that redirects to "+del, func() {
			b.do(chromedp.Navigate(page + "/?to=" + url.QueryEscape(del)))
			b.see("body", `"origin"`)
		})
	}
	wantNoEntry("a page whose name points to the node", func() {
		b.do(chromedp.Navigate(fmt.Sprintf("http://rebound.example:%d/ui", c.ports[2])))
		b.await(`await Promise.all(["GET", "POST", "SET"].map((method) =>
			fetch("/del?key=k", { method }).then((r) => r.status, () => "refused")))`,
			"^403,403,(refused|403)$") // 403 on a connection that has carried HTTP before
	})
}

// get sends a request of a program to node 2.
func (c *cluster) get(path string) *http.Response {
	c.t.Helper()
	response, err := http.Get("http://" + local(c.ports[2]) + path)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: got %v, %v", path, response, err)
	}
	return response
}

// probe writes an entry as a program, and returns its index.
func (c *cluster) probe() int {
	index, err := strconv.Atoi(c.get("/del?key=probe").Header.Get("Raft-Index"))
	if err != nil {
		c.t.Fatal(err)
	}
	return index
}
