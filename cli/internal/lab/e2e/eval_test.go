package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestEvalNeedsTheWholeStateAndIsAudited(t *testing.T) {
	c, gateway := programs.Cluster(t, 1), fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	c.Leader(t)
	programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", gateway, "--nodes", c.Endpoints()).
		WaitFor(t, "gateway is running")
	c.says(t, "put a hello", exit.OK, "OK")
	c.says(t, "machine create other --script kv", exit.OK, "")
	c.says(t, "put b there --on-machine other", exit.OK, "OK")
	c.becomeAdmin(t)
	c.says(t, "access enable", exit.OK, "OK")
	as := func(user, rights string) string {
		c.says(t, "user add "+user+" --no-password "+rights, exit.OK, "OK")
		return " --token-file " + fileWith(t, user, c.says(t, "token create "+user, exit.OK, ""))
	}
	caller, reader := as("ann", "--role read --on query:*"), as("bob", "--role read")
	file := fileWith(t, "first.lua", "local key, value = kv:first()\nreturn value")
	for _, through := range []string{"", " --endpoints " + gateway} {
		c.says(t, "script eval "+file+reader+through, exit.OK, "hello")
		c.says(t, "script eval "+file+" --on-machine other"+through, exit.OK, "there")
		c.says(t, "script eval kv:len()"+caller+through, exit.Failed, "needs cluster:state")
		c.says(t, "script eval kv:len() --on-machine other"+reader+through, exit.Failed, "forbidden")
	}
	c.ClientWithInput(t, "kv:delete('a')", "script", "eval").Want(t, exit.Failed, "read-only")
	c.says(t, "export kv", exit.OK, "hello")
	trail := c.says(t, "log audit", exit.OK, "export kv")
	if strings.Count(trail, "kv:first() return value") != 4 || strings.Contains(trail, "kv:len()") {
		t.Errorf("want the four evaluations that have run, got\n%s", trail)
	}
	c.Node(1).Stop(t)
	c.tool(t, "log", "replay", c.Node(1).Dir, "--to-end", "--eval", file).Want(t, exit.OK, "hello")
}
