package connect

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// guardedNodes is a client of nodes with access control. The hosts d and l are two clusters of one
// name, the nodes at old report no history, and all others are down.
type guardedNodes struct {
	Client
	t      *testing.T
	config client.Config
}

func (g guardedNodes) Close() error { return nil }

func (g guardedNodes) Status(_ context.Context, address string) (s core.NodeStatus, _ error) {
	if g.config.Credentials != nil {
		g.t.Errorf("%s was asked for its status with credentials", address)
	}
	switch host, _, _ := strings.Cut(address, ":"); host {
	case "d", "l":
		s.History = &core.History{ID: core.HistoryID(host[0])}
	case "old":
	default:
		return s, client.ErrUnavailable
	}
	return s, &core.Failure{Code: core.CodeUnauthenticated}
}

// Do replies with the machine and the secret that it has got.
func (g guardedNodes) Do(context.Context, client.Request) (client.Reply, error) {
	who := g.config.Credentials
	if who == nil {
		return client.Reply{}, &core.Failure{Code: core.CodeUnauthenticated, Message: "no user"}
	}
	return client.Reply{Value: []byte(g.config.Machine + "/" + who.Token + who.Password)}, nil
}

// twoClusters writes contexts and files for the clusters d:1 and l:1 into a new working directory.
func twoClusters(t *testing.T) program.Files {
	t.Chdir(t.TempDir())
	files := program.Files{Contexts: filepath.Join(t.TempDir(), "contexts.json")}
	all := Contexts{Current: "data", ByName: map[string]Context{
		"data":  {Endpoints: "d:1"},
		"shop":  {Endpoints: "d:1", Machine: "shop", Token: "of-shop"},
		"first": {Endpoints: "d:1", Cluster: "first"},
		"locks": {Endpoints: "l:1", Machine: "locks", Token: "of-lock", ServerName: "of-lock"},
	}}
	if err := all.Write(files.Contexts); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"secret": "of-lock", "own": "own", "node.ini": "peer-apis = 1=d:1\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func TestEnvironmentWinsOverTheFlagsOfLock(t *testing.T) {
	const (
		data     = "RAFT_ENDPOINTS=d:1 "
		atData   = "the cluster at d:1"
		toLocks  = "--endpoints l:1 --token-file secret --tls.name of-lock "
		silently = ""
	)
	files := twoClusters(t)
	// The command connects as a client would with the flags in want and no variables.
	for _, c := range []struct{ variables, lock, want, warning string }{
		{data, toLocks, "--endpoints d:1", "because of RAFT_ENDPOINTS, the command uses " + atData},
		{data, "--endpoints l:1 --user u --password-file secret", "--endpoints d:1", atData},
		{data, "--endpoints l:1 --cluster locks", "--endpoints d:1", atData},
		{data + "RAFT_TOKEN=own", toLocks, "--endpoints d:1 --token-file own", atData},
		{"RAFT_CONTEXT=data", "--context locks", "--context data", atData + " (context data)"},
		{"RAFT_CONTEXT=data", toLocks, "--context data", atData},
		{"RAFT_CONTEXT=shop", "--context locks", "--context shop", "the machine shop of " + atData},
		{"RAFT_CONTEXT=first", "--cluster second", "--context first", atData},
		{"RAFT_ENDPOINTS=old:1", "--endpoints old:2 --token-file secret", "--endpoints old:1", "old:1"},
		// The environment names no cluster.
		{"RAFT_USER=ann RAFT_PASSWORD=p", "--context locks --user u --password-file secret",
			"--context locks --user u --password-file secret", silently},
		{"RAFT_USER=ann", toLocks, toLocks, silently},
		{"RAFT_TOKEN=own", toLocks, toLocks, silently},
		{"RAFT_CONTEXT=none", "--endpoints l:1", "--endpoints l:1", silently},
		{"RAFT_CONTEXT=none", "--context locks", "--context locks", silently},
		{"RAFT_CONFIG=node.ini", toLocks, toLocks, silently}, // the current context comes before it
		{"RAFT_TOKEN=of-lock RAFT_TLS_NAME=a", "--endpoints l:1 --tls.name of-lock", toLocks, silently},
		// The same cluster.
		{data + "RAFT_TOKEN=own", "--token-file secret", "--endpoints d:1 --token-file own",
			atData + " with the credentials of its environment"},
		{"RAFT_CONTEXT=shop", "--context data", "--context shop", atData},
		{"RAFT_CONTEXT=shop", "--on-machine m", "--context shop --on-machine m", silently},
		{data, "--token-file secret", "--endpoints d:1 --token-file secret", silently},
		{data, "--context shop", "--context shop", silently},
		{"RAFT_CONTEXT=data", "--context shop", "--context shop", silently},
		{data, "--endpoints d:1,d:2 --token-file secret", "--endpoints d:1,d:2 --token-file secret",
			silently},
		{data, "--endpoints d:2 --token-file secret", "--endpoints d:2 --token-file secret", silently},
		{data + "RAFT_USER=ann", "--token-file secret", "--endpoints d:1 --token-file secret", silently},
		{data + "RAFT_TOKEN=own", "--token-file secret --tls.name n",
			"--endpoints d:1 --token-file own --tls.name n", atData},
		{"RAFT_PASSWORD=own", "--context data --user u", "--context data --user u --password-file own",
			silently},
		// The machine.
		{data + "RAFT_ON_MACHINE=v", toLocks + "--on-machine m", "--endpoints d:1 --on-machine v",
			"the machine v"},
		{data, toLocks + "--on-machine m", "--endpoints d:1 --on-machine m", "the machine m"},
		{"RAFT_CONTEXT=shop", toLocks + "--on-machine m", "--context shop", "the machine shop"},
		{data + "RAFT_ON_MACHINE=v", "--on-machine m", "--endpoints d:1 --on-machine m", silently},
		{data + "RAFT_ON_MACHINE=v", "--endpoints d:1,d:2 --on-machine m",
			"--endpoints d:1,d:2 --on-machine m", silently},
		{data, "--context locks", "--endpoints d:1", "uses " + atData},
	} {
		want, _ := connection(t, files, nil, c.want)
		_, child, warning := connectionAndWarning(t, files, strings.Split(c.variables, " "), c.lock)
		if !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%+v: got the warning %q", c, warning)
		}
		got, grandchild, warning := connectionAndWarning(t, files, child, "")
		if again, _ := connection(t, files, grandchild, ""); got != want || again != want {
			t.Errorf("%+v: got %s and then %s, want %s", c, got, again, want)
		}
		if warning != "" {
			t.Errorf("%+v: a nested lock without flags prints %q", c, warning)
		}
	}
}

func TestCredentialsOfTheEnvironmentStayWithItsCluster(t *testing.T) {
	const (
		data     = "RAFT_ENDPOINTS=d:1 RAFT_TOKEN=of-data"
		ann      = "RAFT_ENDPOINTS=d:1 RAFT_USER=ann RAFT_PASSWORD=of-data"
		withheld = "give lock --token-file"
	)
	files := twoClusters(t)
	for _, c := range []struct{ variables, lock, want string }{
		{"RAFT_CONTEXT=shop", "--endpoints l:1", withheld},
		{"RAFT_CONTEXT=later RAFT_TOKEN=of-data", "--context none", withheld},
		{"RAFT_ENDPOINTS=d:1 RAFT_TOKEN_FILE=own", "--endpoints l:1", withheld},
		{data, "--endpoints l:1", withheld},
		{data, "--endpoints down:1", withheld},
		{ann, "--endpoints l:1", withheld},
		{ann, "--endpoints l:1 --user u", withheld},
		{data, "--context locks", "locks/of-lock"},
		{ann, "--context locks", "locks/of-lock"},
		{data, "--endpoints l:1 --token-file secret", "/of-lock"},
		{"RAFT_ENDPOINTS=d:1 RAFT_TOKEN_FILE=own", "--endpoints l:1 --token-file own", "/own"},
		{"RAFT_ENDPOINTS=d:1 RAFT_PASSWORD=p", "--endpoints l:1 --user u", "/p"},
		{"RAFT_TOKEN=t", "--endpoints l:1", "/t"},
		{data, "--endpoints down:1,d:2", "/of-data"},
		{"RAFT_CONTEXT=shop", "--endpoints d:2", "shop/of-shop"},
	} {
		env, got := environmentOf(t, files, strings.Fields(c.variables)), ""
		lock := &cli.Command{Name: "lock", Flags: MachineFlags()}
		lock.Action = Action(env, 0, 0, func(c *cli.Context, o Options) error {
			if _, err := o.Environment(c); err != nil {
				return err
			}
			nodes, err := o.OpenClient()
			if err != nil {
				return err
			}
			reply, err := nodes.Do(c.Context, client.Request{})
			got = fmt.Sprint(string(reply.Value), " ", core.IsDenied(err), " ", err)
			return nil
		})
		program.Run(t.Context(), env.Streams, lock, strings.Fields("lock "+c.lock))
		if !strings.Contains(got, c.want) || strings.Contains(got, " true ") != (c.want == withheld) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestCredentialsOfLockStayWithItsCluster(t *testing.T) {
	files := twoClusters(t)
	for _, c := range []struct{ variables, lock string }{
		{"", "--context locks"},
		{"", "--endpoints l:1 --token-file secret"},
		{"RAFT_TLS=true", "--context locks"},
		{"RAFT_TOKEN_FILE=own", "--endpoints l:1 --token-file secret"},
		{"RAFT_ENDPOINTS=l:1", "--user u --password-file secret"},
		{"RAFT_ENDPOINTS=d:1", "--context locks"},
		{"RAFT_CONTEXT=data", "--context locks"},
	} {
		_, child := connection(t, files, strings.Fields(c.variables), c.lock)
		for _, inner := range []struct{ variable, flags string }{
			{"", "--endpoints d:1"}, {"", "--context data"}, {"RAFT_ENDPOINTS=d:1", ""},
		} {
			got, _ := connection(t, files, append(child, inner.variable), inner.flags)
			if !strings.Contains(got, "d:1") || strings.Contains(got, "of-lock") {
				t.Errorf("%+v, then %+v: got %s", c, inner, got)
			}
		}
	}
}

func TestCommandOfLockNamesAConfiguration(t *testing.T) {
	files := twoClusters(t)
	_, child := connection(t, files, nil, "--context locks")
	if err := (Contexts{}).Write(files.Contexts); err != nil { // no current context
		t.Fatal(err)
	}
	got, _ := connection(t, files, append(child, "RAFT_CONFIG=node.ini"), "")
	if want, _ := connection(t, files, nil, "--endpoints 1=d:1"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	_, child = connection(t, files, []string{"RAFT_CONFIG=node.ini"}, "--endpoints l:1")
	if got, _ := connection(t, files, child, ""); !strings.Contains(got, "d:1") {
		t.Errorf("got %s, want the cluster of the configuration", got)
	}
}

func TestNestedLocksKeepTheirConnections(t *testing.T) {
	files := twoClusters(t)
	for _, c := range []struct{ variables, outer, inner, want string }{
		{"", "--context shop", "--context locks", "--context locks"},
		{"RAFT_ENDPOINTS=d:1", "--token-file own", "--token-file secret",
			"--endpoints d:1 --token-file secret"},
		{"RAFT_ENDPOINTS=d:1", "--token-file own", "--endpoints l:1 --token-file secret",
			"--endpoints d:1 --token-file own"},
	} {
		_, child := connection(t, files, strings.Fields(c.variables), c.outer)
		_, grandchild := connection(t, files, child, c.inner)
		got, _ := connection(t, files, grandchild, "")
		if want, _ := connection(t, files, nil, c.want); got != want {
			t.Errorf("%+v: got %s, want %s", c, got, want)
		}
	}
}

func TestLockDoesNotNeedTheContextOfItsCommand(t *testing.T) {
	_, child, warning := connectionAndWarning(t, twoClusters(t), []string{"RAFT_CONTEXT=later"},
		"--context locks")
	all := strings.Join(child, " ")
	if !strings.Contains(all, "RAFT_CONTEXT=later") || strings.Contains(all, program.LockConnection) {
		t.Errorf("the command has not kept its context, or has the connection of lock")
	}
	if want := `not that of lock: there is no context "later"`; !strings.Contains(warning, want) {
		t.Errorf("got %q, want %q", warning, want)
	}
}
