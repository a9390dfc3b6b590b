package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// says runs a line of raft-client, and checks its exit code and a part of its output.
func (c *Cluster) says(t *testing.T, line string, code exit.Code, text string) string {
	t.Helper()
	o := c.Client(t, strings.Fields(line)...)
	o.Want(t, code, text)
	return o.Out
}

// becomeAdmin adds the admin root, whose token the following commands send.
func (c *Cluster) becomeAdmin(t *testing.T) {
	t.Helper()
	c.says(t, "user add root --role admin --no-password", exit.OK, "OK leader=")
	t.Setenv("RAFT_TOKEN", strings.TrimSpace(c.says(t, "token create root", exit.OK, "tl.root.")))
}

func fileWith(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// putByTLS returns the status and the message of a put by HTTP, and of one by gRPC.
func putByTLS(t *testing.T, address string, from *core.Credentials) [2]string {
	t.Helper()
	dialer, err := secure.NewDialer(secure.Files{CA: os.Getenv("RAFT_TLS_CA")}, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	r, _ := http.NewRequestWithContext(ctx, "POST", "https://"+address+"/set?@timeout=1m",
		strings.NewReader(`["x",1]`))
	if from != nil {
		r.SetBasicAuth(from.User, from.Password)
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", api.Authorization(from))
	}
	transport := &http.Transport{TLSClientConfig: dialer.Config(), DisableKeepAlives: true}
	response, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var body api.Body
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient(address,
		grpc.WithTransportCredentials(credentials.NewTLS(dialer.Config())))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = apipb.NewKeyValueClient(conn).Put(ctx, &apipb.PutRequest{
		Key: "x", Content: &apipb.PutRequest_Data{Data: []byte("1")},
	})
	return [2]string{
		fmt.Sprint(response.StatusCode, " ", body.Message),
		fmt.Sprint(status.Code(err), " ", status.Convert(err).Message()),
	}
}

// TestAccessOnRunningCluster turns access control on and off while an admin writes, on three nodes
// with TLS everywhere.
func TestAccessOnRunningCluster(t *testing.T) {
	certs, c := makeCertificates(t), programs.newCluster(t, 3)
	for _, n := range c.nodes {
		n.args = slices.Concat(n.flags(), tlsFlags("transport.tcp.tls", certs, secure.Name(n.ID)),
			tlsFlags("api.tls", certs, secure.Name(n.ID)), []string{"--election", "2s"})
		n.Restart(t)
	}
	t.Setenv("RAFT_TLS_CA", filepath.Join(certs, "ca.pem"))
	c.Leader(t)
	c.ClientWithInput(t, "sesame\n", "user", "add", "ann", "--role", "read").Want(t, exit.OK, "OK")
	c.says(t, "access enable", exit.Failed, "there is no admin")
	c.becomeAdmin(t)
	stop := writeWithoutFailure(t, c)
	c.says(t, "access enable", exit.OK, "OK")

	const words = "user ann may not call the command put"
	asAnn := " --user ann --password-file " + fileWith(t, "ann", "sesame\r\n")
	c.says(t, "put x 1"+asAnn, exit.Failed, `{"error":"forbidden","message":"`+words+`"}`)
	c.says(t, "get x"+asAnn, exit.OK, "(nil)")
	for _, n := range c.nodes {
		got := putByTLS(t, n.API, &core.Credentials{User: "ann", Password: "sesame"})
		if got != [2]string{"403 " + words, "PermissionDenied " + words} {
			t.Errorf("ann at node %d: got %q", n.ID, got)
		}
		if got = putByTLS(t, n.API, nil); got[1] != strings.Replace(got[0], "401", "Unauthenticated", 1) {
			t.Errorf("nobody at node %d: got %q", n.ID, got)
		}
	}
	c.says(t, "access disable"+asAnn, exit.Failed, "user ann may not manage users and access")
	c.says(t, "access disable", exit.OK, "OK")
	stop()
	t.Setenv("RAFT_TOKEN", "")
	c.says(t, "put x 1", exit.OK, "OK")
	c.Settled(t, 3)
}

const ownRows = `local kv = state.map("kv")
return {
  name = "kv", version = 99,
  allow = function(user, name, key) return name ~= "put" or key == user end,
  commands = {
    put = function(key, value) kv:set(key, value) timer.at(ctx.time(), "ring") end,
    ring = function() kv:set("timer", "fired") end,
  },
  queries = { me = function() return ctx.user() end, get = function(k) return kv:get(k) end },
}`

// TestUsersOutliveRestartAndRestore also uses the commands for users, and loses the admin's token.
func TestUsersOutliveRestartAndRestore(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	c.becomeAdmin(t)
	c.says(t, "access enable", exit.OK, "OK")
	check(t, programs.Start(t, "", "tidelock", "bench", "--endpoints", c.Endpoints(), "--clients", "2",
		"--duration", "100ms"), exit.OK, "")
	c.says(t, "user add ann --no-password --role write --on command:p* --on query:me", exit.OK, "OK")
	c.says(t, "user quota ann --bytes 1MiB", exit.OK, "OK")
	c.says(t, "user quota ann --requests 500", exit.OK, "OK")
	c.says(t, "user list --output json", exit.OK, `"quota":{"requests":500,"bytes":1048576}`)
	token := c.says(t, "token create ann", exit.OK, "shown only once")
	asAnn := " --token-file " + fileWith(t, "ann", token)
	c.says(t, "script push "+fileWith(t, "kv.lua", ownRows), exit.OK, "")
	c.says(t, "put ann 1"+asAnn, exit.OK, "OK")
	c.says(t, "put bob 1"+asAnn, exit.Failed, "the script does not allow user ann")
	c.says(t, "status"+asAnn, exit.Failed, `"message":"user ann may not read the status"`)
	Eventually(t, "a timer", func() bool { return c.Client(t, "get", "timer").Out == "fired\n" })
	c.says(t, "log blame ann", exit.OK, "ann/")
	file := filepath.Join(c.Dir, "backup")
	c.says(t, "cluster snapshot save "+file, exit.OK, "")
	c.says(t, "token revoke "+strings.Fields(c.says(t, "token list", exit.OK, ""))[3], exit.OK, "OK")
	c.Node(1).WaitFor(t, "token revoke")
	c.Node(1).Kill(t)
	c.Node(1).Restart(t)
	c.says(t, "query me --read stale"+asAnn, exit.Failed, "unauthenticated")

	c = programs.Restored(t, 1, file)
	c.says(t, "query me"+asAnn, exit.OK, "ann")
	t.Setenv("RAFT_TOKEN", "")
	c.says(t, "user list", exit.Failed, "unauthenticated")
	check(t, programs.Start(t, c.Dir, "raft-client", "access", "recover", "node1"), exit.OK, "wrote")
	c.says(t, "user password root --password sesame --token-file "+
		filepath.Join(c.Dir, "node1", "recovery-token"), exit.OK, "OK")
	t.Setenv("RAFT_USER", "root")
	t.Setenv("RAFT_PASSWORD", "sesame")
	c.says(t, "cluster upgrade", exit.OK, "")
	trail := strings.Join(strings.Fields(c.says(t, "log audit", exit.OK, "")), " ")
	for _, record := range []string{
		"- access enable", "root user add ann write(command:p*)", "root script push kv.lua sha256:",
		"root backup", "@recovery user password root",
	} {
		if !strings.Contains(trail, record) {
			t.Errorf("the trail lacks %q: %s", record, trail)
		}
	}
	shown := trail + c.says(t, "log show", exit.OK, "(user password root)") + c.Node(1).Output()
	if strings.Contains(shown, "sesame") || strings.Contains(shown, strings.TrimSpace(token)) {
		t.Errorf("a secret is shown: %s", shown)
	}
}

func TestUsersCommandsNameMistakes(t *testing.T) {
	c := programs.Cluster(t, 1)
	for line, text := range map[string]string{
		"user add ann --role reader":            `unknown role "reader"`,
		"user add ann":                          "it is empty; or use --password or --no-password",
		"role grant ann write --on=":            "must be KIND:NAME",
		"role grant ann read --on command:put":  "the role read allows nothing",
		"role grant ann write --on-machine=":    "must be a name",
		"role grant ann write --on-machine A":   "the machine of a grant",
		"user add bob --on-machine orders":      "--on-machine needs --role",
		"user quota ann":                        "needs --requests, --bytes or --connections",
		"token create ann --expires=-1h":        "must not be negative",
		"get x --user ann":                      "--user needs --password-file or RAFT_PASSWORD",
		"get x --user ann --token-file missing": "--token-file excludes",
		"get x --token-file missing":            "takes the name of a file: no such file",
	} {
		c.says(t, line, exit.Usage, text)
	}
}

func TestImportAndExportNeedOnlyTheirRights(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	c.becomeAdmin(t)
	c.says(t, "access enable", exit.OK, "OK")
	as := func(user, rights string) string {
		c.says(t, "user add "+user+" --no-password "+rights, exit.OK, "OK")
		return " --token-file " + fileWith(t, user, c.says(t, "token create "+user, exit.OK, ""))
	}
	writer, reader := as("ann", "--role write --on command:put"), as("bob", "--role read")
	operator := as("cy", "--role operate")
	const rows = "key,value\na,1\nb,2\n"
	file := fileWith(t, "kv.csv", rows)
	c.says(t, "import "+file+reader, exit.Failed, "user bob may not call the command put")
	c.says(t, "query len", exit.OK, "0")
	c.says(t, "import "+file+writer, exit.OK, "OK rows=2")
	c.says(t, "export kv "+file+".out"+reader, exit.Failed, "forbidden")
	if got := c.says(t, "export kv --format csv"+operator, exit.OK, ""); got != rows {
		t.Errorf("got %q, want %q", got, rows)
	}
}
