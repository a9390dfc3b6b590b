//go:build ui

package uitest

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// buildReactSite writes testdata/react as a site into a directory, with the component of the manual
// and the development build of Debian's React. It returns the page as the server has rendered it.
func buildReactSite(t *testing.T, dir, node string) string {
	guide, err := os.ReadFile("../../../../docs/clients/javascript.md")
	if err == nil {
		_, component, _ := strings.Cut(string(guide), "```jsx\n")
		component, _, _ = strings.Cut(component, "```")
		err = os.WriteFile(filepath.Join(dir, "manual.jsx"), []byte(component), 0o600)
	}
	if err == nil {
		err = os.CopyFS(dir, os.DirFS("testdata/react"))
	}
	if err != nil {
		t.Fatal(err)
	}
	buildClient(t, filepath.Join(dir, "node_modules", "tidelock"))
	const script = `bundle() {
			esbuild "$1.jsx" --bundle --platform="$2" --outfile="$1.js" --jsx=automatic \
				--log-level=warning --define:NODE="\"$0\"" --define:process.env.NODE_ENV='"development"'
		}
		bundle browser browser && bundle server node && timeout 1m node server.js >index.html &&
		cat index.html`
	build := exec.Command("sh", "-c", script, node)
	build.Dir, build.Env = dir, append(build.Environ(), "NODE_PATH=/usr/share/nodejs")
	page, err := build.CombinedOutput()
	if err != nil || !strings.HasPrefix(string(page), "<!DOCTYPE") {
		t.Fatalf("%v: %s", err, page)
	}
	return string(page)
}

// TestReactHook goes through logins, an outage, errors and a logout, under StrictMode, on a page
// that a server has rendered. A warning of React fails it.
func TestReactHook(t *testing.T) {
	c, dir := newCluster(t), t.TempDir()
	page := buildReactSite(t, dir, "http://"+local(c.ports[1]))
	if got := strings.Count(page, ">loading<"); got != 4 {
		t.Errorf("the server has rendered %d hooks as loading, want 4: %s", got, page)
	}
	site := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer site.Close()
	flags := []string{"--script", filepath.Join(dir, "app.lua"), "--api.http.origins", site.URL}
	c.startAlone(flags...)
	token := func(user, role string) string {
		c.run("client", "user", "add", user, "--role", role, "--no-password")
		return c.run("client", "token", "create", user)
	}
	ann, bo := token("ann", "write"), token("bo", "write")
	renewed := c.run("client", "token", "create", "bo")
	c.write("root", token("root", "admin"))
	admin := func(line string) { c.run(strings.Fields("client " + line + " --token-file root")...) }
	admin("access enable")

	b := newBrowser(t)
	run := func(format string, args ...any) { b.await(fmt.Sprintf(format, args...), "") }
	all := func(state string) { t.Helper(); b.see(".who", "^("+state+" ?){3}$") }
	b.do(chromedp.Navigate(site.URL))
	all("unauthenticated")
	b.see("#below", "^loading$")

	run(`logIn("ann", %q)`, ann)
	all("ann")
	admin("call add tea 2")
	b.see("#below, #manual", "^1 2 left$")
	run(`logIn("bo", %q)`, bo)
	all("bo")
	b.await("streams", "^3$") // one for each client

	c.kill[1]()
	all("bo-offline")
	b.see("#manual", `^2 left \(offline\)$`)
	run(`setToken(%q)`, renewed)
	all("bo-offline")
	run(`logIn("ann", %q)`, ann)
	all("loading-offline")
	c.startAlone(flags...)
	all("ann")

	admin("call add n 2")
	b.see("#below", "^too_high$")
	run("setLimit(3)")
	b.see("#below", "^3$")
	admin("call add n 1")
	b.see("#below", "^too_high$")
	run(`await clients.plain.call("add", ["n", -1])`)
	b.see("#below", "^3$")

	run(`logIn("", null)`)
	all("unauthenticated")
	b.await("`[${leaks}]`", `^\[\]$`)
	run(`setToken(%q)`, bo) // without a render
	all("bo")
	run("setToken(null)")
	all("unauthenticated")
	run(`setToken(%q)`, ann)
	all("ann")
	run("show(false)")
	b.await("streams", "^0$")
}

// TestReactHookStaysWithItsTenant keeps its value through a renewal that changes another claim, and
// never shows that value in another tenant of the same subject.
func TestReactHookStaysWithItsTenant(t *testing.T) {
	c, dir := newCluster(t), t.TempDir()
	buildReactSite(t, dir, "http://"+local(c.ports[1]))
	site := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer site.Close()
	public, private, _ := ed25519.GenerateKey(nil) // never fails
	encode := base64.RawURLEncoding.EncodeToString
	keys := fmt.Appendf(nil, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(public))
	if err := os.WriteFile(filepath.Join(dir, "keys"), keys, 0o600); err != nil {
		t.Fatal(err)
	}
	c.write("node.ini", fmt.Sprintf(
		"[issuer.app]\nurl = %s\nkeys_url = %[1]s/keys\naudience = shop\nclaims = tenant\n", site.URL))
	c.startAlone("--config", "node.ini", "--script", filepath.Join(dir, "app.lua"),
		"--api.http.origins", site.URL)
	c.run("client", "user", "add", "app", "--role", "write", "--no-password")
	c.run("client", "user", "add", "root", "--role", "admin", "--no-password")
	c.write("root", c.run("client", "token", "create", "root"))
	c.run("client", "access", "enable", "--token-file", "root")

	b := newBrowser(t)
	b.do(chromedp.Navigate(site.URL))
	b.see(".who", "^(unauthenticated ?){3}$")
	logins := 0
	logIn := func(tenant string) {
		logins++
		claims := fmt.Appendf(nil, `{"iss":%q,"aud":"shop","sub":"ann","exp":%d,"tenant":%q,"sid":%d}`,
			site.URL, time.Now().Add(time.Hour).Unix(), tenant, logins)
		signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(claims)
		token := signed + "." + encode(ed25519.Sign(private, []byte(signed)))
		b.await(fmt.Sprintf("logIn(%q, %q)", tenant, token), "")
		b.see(".who", "^("+tenant+" ?){3}$")
		b.await("identities >= 3", "^true$") // one for each client
		b.await(`await clients.plain.call("add", ["tea", 1])`, "")
		b.see("#manual", fmt.Sprintf("^%d left$", logins))
		b.await("streams", "^3$")
	}
	logIn("acme")
	b.await("loads = 0", "")
	logIn("acme")
	b.await("loads", "^0$")
	logIn("bolt")
	logIn("acme")
	b.await("`[${leaks}]`", `^\[\]$`)
}
