//go:build ui

package uitest

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestClientInABrowser serves the page of docs/clients/javascript.md from another origin. The page
// goes on after its token has ended, and after its node, which leads, was killed. Its stream ends
// when another user logs in.
func TestClientInABrowser(t *testing.T) {
	c := newCluster(t)
	guide, err := os.ReadFile("../../../../docs/clients/javascript.md")
	if err != nil {
		t.Fatal(err)
	}
	_, page, _ := strings.Cut(string(guide), "```html\n")
	page, _, _ = strings.Cut(page, "```")
	for id, port := range c.ports {
		page = strings.Replace(page, local(8100+id), local(port), 1)
	}
	var token atomic.Value
	mux := http.NewServeMux()
	serveClient(t, mux)
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, page)
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, token.Load())
	})
	site := httptest.NewServer(mux)
	defer site.Close()

	c.run("new", "shop")
	for id := range c.ports {
		c.start(id, "--script", "shop/shop.lua", "--api.http.origins", site.URL)
	}
	c.run("client", "call", "restock", "tea", "5", "--timeout", "1m")
	tokens := map[string]string{}
	for user, role := range map[string]string{"root": "admin", "ann": "write", "bo": "write"} {
		c.run("client", "user", "add", user, "--role", role, "--no-password")
		tokens[user] = c.run("client", "token", "create", user)
	}
	if err := os.WriteFile(filepath.Join(c.dir, "root"), []byte(tokens["root"]), 0o600); err != nil {
		t.Fatal(err)
	}
	admin := func(line string) string {
		return c.run(strings.Fields("client " + line + " --token-file root")...)
	}
	admin("access enable")
	token.Store(tokens["ann"])

	b := newBrowser(t)
	b.do(chromedp.Navigate(site.URL))
	b.see("#left", "^5$")
	b.press("#buy", "\r")
	b.see("#left", "^4$")

	admin("cluster transfer 1")
	c.kill[1]()
	b.press("#buy", "\r")
	b.see("#left", "^3$")

	token.Store(admin("token create ann"))
	admin(fmt.Sprintf("token revoke %.6x", sha256.Sum256([]byte(tokens["ann"]))))
	for range 3 {
		b.press("#buy", "\r")
	}
	b.see("#left", "^0$")
	b.press("#buy", "\r")
	b.see("#left, #problem, #connection", "^0 sold_out$")

	token.Store(tokens["bo"])
	b.see("#left, #problem, #connection", "^user_changed$")
}

// serveClient builds the JavaScript package, and serves its module.
func serveClient(t *testing.T, mux *http.ServeMux) {
	dir := t.TempDir()
	buildClient(t, dir)
	mux.Handle("/tidelock.mjs", http.FileServer(http.Dir(dir)))
}

func buildClient(t *testing.T, dir string) {
	build := exec.Command("../../../../transport/sdk/javascript/build.sh", dir)
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
}

// TestPageFollowsAHundredQueries over HTTP/1.1, where a browser has six connections to a node. Its
// commands go on, also after that node is killed.
func TestPageFollowsAHundredQueries(t *testing.T) {
	c := newCluster(t)
	mux := http.NewServeMux()
	serveClient(t, mux)
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, "testdata/followers.html")
	})
	site := httptest.NewServer(mux)
	defer site.Close()
	c.run("new", "shop")
	for id := range c.ports {
		c.start(id, "--script", "shop/shop.lua", "--api.http.origins", site.URL)
	}
	c.run("client", "call", "restock", "tea", "1", "--timeout", "1m")

	b := newBrowser(t)
	b.do(chromedp.Navigate(fmt.Sprintf("%s/#%s,%s,%s", site.URL,
		local(c.ports[1]), local(c.ports[2]), local(c.ports[3]))))
	b.see("output", "^(0 ){99}0$")
	b.press("#restock", "\r")
	b.see("output", "^(1 ){99}1$")
	b.see("#done", "^100$")

	c.kill[1]()
	b.press("#restock", "\r")
	b.see("output", "^(2 ){99}2$")
	b.see("#done", "^200$")
}
