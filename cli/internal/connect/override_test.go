package connect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// twoClusters writes contexts and files for the clusters d:1 and l:1 into a new working directory.
func twoClusters(t *testing.T) program.Files {
	t.Chdir(t.TempDir())
	files := program.Files{Contexts: filepath.Join(t.TempDir(), "contexts.json")}
	all := Contexts{ByName: map[string]Context{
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
		{"RAFT_ENDPOINTS=d:1\r", toLocks, "--endpoints d:1", atData},
		{"RAFT_CONTEXT=data", "--context locks", "--context data", atData + " (context data)"},
		{"RAFT_CONTEXT=data", toLocks, "--context data", atData},
		{"RAFT_CONTEXT=shop", "--context locks", "--context shop", "the machine shop of " + atData},
		{"RAFT_CONTEXT=first", "--cluster second", "--context first", atData},
		{"RAFT_CONTEXT=none", "--context locks --on-machine m", "--on-machine m", defaultEndpoints},
		{"RAFT_CONFIG=node.ini", toLocks, "--endpoints 1=d:1", "because of RAFT_CONFIG"},
		// Credentials and TLS without a cluster are meant for the default one.
		{"RAFT_TOKEN=own", toLocks, "--token-file own", defaultEndpoints},
		{"RAFT_TLS_NAME=own", toLocks, "--tls.name own", defaultEndpoints},
		// The same cluster.
		{data + "RAFT_TOKEN=own", "--token-file secret", "--endpoints d:1 --token-file own", atData},
		{"RAFT_CONTEXT=shop", "--context data", "--context shop", atData},
		{"RAFT_CONTEXT=shop", "--on-machine m", "--context shop --on-machine m", silently},
		{data, "--token-file secret", "--endpoints d:1 --token-file secret", silently},
		{data, "--context shop", "--context shop", silently},
		{"RAFT_CONTEXT=data", "--context shop", "--context shop", silently},
		{"RAFT_ENDPOINTS=d:2,d:1", "--endpoints d:1,d:2 --token-file secret",
			"--endpoints d:2,d:1 --token-file secret", silently},
		{"RAFT_PASSWORD=own", "--context data --user u", "--context data --user u --password-file own",
			silently},
		// The machine.
		{data + "RAFT_ON_MACHINE=v", toLocks + "--on-machine m", "--endpoints d:1 --on-machine v",
			"the machine v"},
		{data, toLocks + "--on-machine m", "--endpoints d:1 --on-machine m", "the machine m"},
		{"RAFT_CONTEXT=shop", toLocks + "--on-machine m", "--context shop", "the machine shop"},
		{data + "RAFT_ON_MACHINE=v", "--on-machine m", "--endpoints d:1 --on-machine m", silently},
		{data + "RAFT_ON_MACHINE=v", "--endpoints d:1,d:2 --on-machine m",
			"--endpoints d:1 --on-machine m", "the machine m"},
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

func TestCredentialsOfLockStayWithItsCluster(t *testing.T) {
	files := twoClusters(t)
	for _, c := range []struct{ variables, lock string }{
		{"", "--context locks"},
		{"", "--endpoints l:1 --token-file secret"},
		{"RAFT_TLS=true", "--context locks"},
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
	got, _ := connection(t, files, append(child, "RAFT_CONFIG=node.ini"), "")
	if want, _ := connection(t, files, nil, "--endpoints 1=d:1"); got != want {
		t.Errorf("got %s, want %s", got, want)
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
