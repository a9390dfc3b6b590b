package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestNoServerStartsBeyondLoopbackWithoutTLS(t *testing.T) {
	for _, line := range []string{
		"node --id 1 --bind 0.0.0.0",
		"node --id 1 --api.redis.listen :7",
		"node --discover 127.0.0.1 --api-listen :7",
		"node config check --id 1 --listen :7",
		"gateway --listen :7",
		"gateway --api.http.listen :7",
		"up --nodes 1 --bind 0.0.0.0",
		"up --gateway :7",
		"dev --bind 0.0.0.0",
	} {
		dir := t.TempDir()
		p := programs.Start(t, dir, "tidelock", strings.Fields(line)...)
		check(t, p, exit.Usage, "--insecure")
		if found, _ := filepath.Glob(filepath.Join(dir, "data", "*")); found != nil {
			t.Errorf("%s has written %v", line, found)
		}
	}
}

func TestGatewayBeyondLoopbackNeedsAccessControl(t *testing.T) {
	certs, c := makeCertificates(t), programs.Cluster(t, 1)
	c.Client(t, "put", "colour", "teal").Want(t, exit.OK, "OK")
	gateway := programs.Start(t, c.Dir, "tidelock", slices.Concat(
		[]string{"gateway", "--listen", ":0", "--drain-delay", "0s", "--nodes", c.Endpoints()},
		tlsFlags("api.tls", certs, "gateway"))...)
	gateway.WaitFor(t, "access control is off")
	address := "127.0.0.1" +
		regexp.MustCompile(`clients=\S*(:\d+)`).FindStringSubmatch(gateway.Output())[1]
	if got := getByTLS(t, certs, address+"/get?key=colour"); !strings.Contains(got, "access enable") {
		t.Errorf("got %s", got)
	}

	c.Client(t, "user", "add", "root", "--role", "admin", "--no-password").Want(t, exit.OK, "OK")
	token := filepath.Join(c.Dir, "token")
	secret := c.Client(t, "token", "create", "root").Out
	if err := os.WriteFile(token, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Client(t, "access", "enable").Want(t, exit.OK, "OK")
	through := func(line string) *Process {
		return programs.Start(t, c.Dir, "tidelock", append(strings.Fields(line), "--endpoints", address,
			"--tls.ca", filepath.Join(certs, "ca.pem"), "--token-file", token)...)
	}
	check(t, through("get colour"), exit.OK, "teal")
	Eventually(t, "the node to know of the gateway", func() bool {
		o := c.Client(t, "status", "--output", "json", "--token-file", token)
		return strings.Contains(o.Out, `"needs_login":true`)
	})
	c.Client(t, "access", "disable", "--token-file", token).Want(t, exit.Failed, "or a gateway")
}
