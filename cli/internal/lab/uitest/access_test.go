//go:build ui

package uitest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

const password = "grüne:Wiese-42"

// TestSignIn uses a cluster with TLS for clients and access control.
func TestSignIn(t *testing.T) {
	c := newCluster(t)
	for _, what := range []string{"init", "node 1 2 3", "client root"} {
		c.run(strings.Fields("certs " + what)...)
	}
	for id := range c.ports {
		name := fmt.Sprint("certs/node-", id)
		c.start(id, "--api.tls.cert", name+".pem", "--api.tls.key", name+".key",
			"--api.tls.ca", "certs/ca.pem")
	}
	admin := func(command string) string {
		return c.run(strings.Fields("client " + command + " --timeout 1m --tls.ca certs/ca.pem " +
			"--tls.cert certs/client-root.pem --tls.key certs/client-root.key")...)
	}
	admin("user add root --role admin --password " + password)
	for id := range c.ports { // a node asks the others in the name of a caller with a certificate
		admin(fmt.Sprintf("user add node-%d --role gateway --no-password", id))
	}
	admin("user add ops --role operate --no-password")
	token := strings.Fields(admin("token create ops"))[0]
	admin("access enable")
	for _, port := range c.ports {
		c.why(port, "", `"unauthenticated"`)
		c.why(port, "root", `"findings":[]`)
	}

	b := newBrowser(t, chromedp.IgnoreCertErrors)
	b.do(chromedp.Navigate("https://" + local(c.ports[1]) + "/ui"))
	b.press("#sign-in [name=token]", "wrong\r")
	b.see("#sign-in-error", "unauthenticated")
	b.look("sign-in")
	b.press("#sign-in [name=token]", token+"\r")
	b.see("#verdict", "^Healthy")
	b.do(chromedp.Reload())
	t.Log("with a token:", b.see("#verdict", "^Healthy 3 voters.*")) // no node is unreachable
	b.see("#charts", "Writes of the cluster")
	b.view("machine")
	b.call("put", "a\t1", "forbidden")
	b.view("users")
	b.see("#user-state", "^forbidden")
	b.view("machine")

	admin("user remove ops")
	b.press("#sign-in [name=user]", "root\t"+password+"\r")
	b.call("put", "a\t1", `"OK"`)
	b.await("sessionStorage.length", "^0$")
	b.view("users")
	b.see("#user-state, #user-rows", "^on .* node-3 gateway – – root admin password –$")
	b.look("users")
	b.view("events")
	b.see("#event-state", "^live")
	b.press("#account", "\r")
	b.see("#sign-in h2", "^Sign in$")
	b.await(verdict, "^Not signed in")

	b.do(chromedp.Navigate("http://" + c.gateway("--tls.ca", "certs/ca.pem") + "/ui"))
	b.press("#sign-in [name=user]", "root\t"+password+"\r")
	t.Log("at a gateway:", b.see("#verdict", "^Healthy 3 voters.*"))
}

// why waits for an answer of /v1/cluster/why to the certificate of a user, or to none.
func (c *cluster) why(port int, user, want string) {
	c.t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	authority, err := os.ReadFile(filepath.Join(c.dir, "certs/ca.pem"))
	if config.RootCAs.AppendCertsFromPEM(authority) && user != "" {
		name := filepath.Join(c.dir, "certs/client-"+user)
		config.Certificates = make([]tls.Certificate, 1)
		config.Certificates[0], err = tls.LoadX509KeyPair(name+".pem", name+".key")
	}
	if err != nil {
		c.t.Fatal(err)
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	defer client.CloseIdleConnections()
	eventually(c.t, func() error {
		response, err := client.Get("https://" + local(port) + "/v1/cluster/why")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if got, err := io.ReadAll(response.Body); !strings.Contains(string(got), want) {
			return fmt.Errorf("user %q: got %s, %v, want %s", user, got, err, want)
		}
		return nil
	})
}
