package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// connection parses flags in an environment. It returns how a client would connect, and the
// environment for its children.
func connection(
	t *testing.T, files program.Files, environment []string, flags string,
) (how string, next []string) {
	t.Helper()
	how, next, _ = connectionAndWarning(t, files, environment, flags)
	return how, next
}

// connectionAndWarning is connection that also returns what Environment has printed.
func connectionAndWarning(
	t *testing.T, files program.Files, environment []string, flags string,
) (how string, next []string, warning string) {
	t.Helper()
	env := environmentOf(t, files, environment)
	probe := &cli.Command{Name: "probe", Flags: MachineFlags()}
	probe.Action = Action(env, 0, 0, func(c *cli.Context, o Options) (err error) {
		how = fmt.Sprint(o.Endpoints, o.Cluster, o.TLS != nil, " ", c.String("tls.name"), "/",
			o.OnMachine)
		if who := o.Credentials; who != nil {
			how += fmt.Sprintf(" %s:%s:%s", who.User, who.Password, who.Token)
		}
		var printed strings.Builder
		o.Err = &printed
		next, err = o.Environment(c)
		warning = printed.String()
		return err
	})
	code := program.Run(t.Context(), env.Streams, probe, strings.Fields("p "+flags))
	if code != exit.OK {
		t.Fatalf("%q with %q: got exit code %d", flags, environment, code)
	}
	return how, next, warning
}

// environmentOf replaces the variables of this process, and returns an Env with fake nodes.
func environmentOf(t *testing.T, files program.Files, environment []string) Env {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "RAFT_") {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
	for _, entry := range environment {
		if name, value, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "RAFT_") {
			t.Setenv(name, value)
		}
	}
	files.Node = os.Getenv(configVariable)
	return Env{
		Streams: program.Streams{Out: t.Output(), Err: t.Output(), Files: files},
		Connect: func(c client.Config) (Client, error) { return guardedNodes{t: t, config: c}, nil },
	}
}

func TestChildInheritsTheConnection(t *testing.T) {
	overridingFlags := map[string]*regexp.Regexp{ // after these, it has that of the variables
		"RAFT_CONTEXT=prod":  regexp.MustCompile("context|endpoints|user|token"),
		"RAFT_ENDPOINTS=e:1": regexp.MustCompile("staging|endpoints"),
	}
	dir := t.TempDir()
	files := program.Files{Contexts: filepath.Join(dir, "contexts.json")}
	all := Contexts{ByName: map[string]Context{
		"prod":    {Endpoints: "p:1", TLS: true, Token: "s3cret", Machine: "m"},
		"staging": {Endpoints: "s:1", User: "ada", Password: "s3cret", ServerName: "s"},
		"other":   {Endpoints: "o:1"},
	}}
	if err := os.WriteFile(filepath.Join(dir, "file"), []byte("s3cret2"), 0o600); err != nil {
		t.Fatal(err)
	}
	use := func(name string) {
		all.Current = name
		if all.Write(files.Contexts) != nil {
			t.Fatal("cannot write the contexts")
		}
	}
	for _, variables := range []string{
		"", "RAFT_CONTEXT=prod", "RAFT_ENDPOINTS=e:1", "RAFT_TOKEN=t", "RAFT_USER=u RAFT_PASSWORD=p",
		"RAFT_TLS=false", "RAFT_TLS_NAME=n", "RAFT_ON_MACHINE=v", "RAFT_TOKEN_FILE=file",
	} {
		for _, flags := range []string{
			"", "--context staging", "--context none",
			"--endpoints x:1 --cluster c --tls.name x --on-machine default",
			"--user bob --password-file file", "--token-file file", "--on-machine default",
			"--context staging --endpoints x:1", "--tls=false",
		} {
			use("prod")
			if variables == "RAFT_ENDPOINTS=e:1" {
				use("staging") // it names no machine that the endpoints would drop
			}
			t.Chdir(dir)
			want, child, warning := connectionAndWarning(t, files, strings.Fields(variables), flags)
			if overriding, ok := overridingFlags[variables]; ok && overriding.MatchString(flags) {
				want, _ = connection(t, files, strings.Fields(variables), "")
				if warning == "" {
					t.Errorf("%s %s: got no warning", variables, flags)
				}
			} else if warning != "" {
				t.Errorf("%s %s: got %s", variables, flags, warning)
			}
			if strings.Contains(strings.Join(child, " "), "s3cret") {
				t.Errorf("%s %s: the environment has a secret from a file", variables, flags)
			}
			use("other")
			t.Chdir(os.TempDir())
			got, grandchild := connection(t, files, child, "")
			if again, _ := connection(t, files, grandchild, ""); got != want || again != want {
				t.Errorf("%s %s: got %s and then %s, want %s", variables, flags, got, again, want)
			}
			if variables != "" {
				continue
			}
			for _, elsewhere := range []string{"--context other", "--endpoints o:1"} {
				got, _ := connection(t, files, child, elsewhere+" --on-machine default")
				if want, _ := connection(t, files, nil, elsewhere); got != want {
					t.Errorf("%s, then %s: got %s, want %s", flags, elsewhere, got, want)
				}
			}
		}
	}
}

func TestAnotherContextBringsItsMachine(t *testing.T) {
	files := program.Files{Contexts: filepath.Join(t.TempDir(), "contexts.json")}
	all := Contexts{ByName: map[string]Context{
		"a": {Endpoints: "e:1", Machine: "a"}, "b": {Endpoints: "e:1", Machine: "b"},
		"plain": {Endpoints: "e:1"},
	}}
	if err := all.Write(files.Contexts); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ variables, lock, child, want string }{
		{"", "--context a", "--context b", "b"},
		{"", "--context a", "--context plain", ""},
		{"", "--context a", "--context none", ""},
		{"", "--context a", "--context b --on-machine m", "m"},
		{"", "--context a", "--endpoints e:1", "a"},
		{"", "--context a --on-machine m", "--context a", "m"},
		{"", "--context a --on-machine m", "--context b", "b"},
		{"", "--context a --on-machine m", "--context plain", "m"},
		{"", "--on-machine default", "--context b", "b"},
		{"RAFT_ON_MACHINE=v", "--context a", "--context b", "v"}, // as outside of lock
	} {
		_, child := connection(t, files, strings.Fields(c.variables), c.lock)
		_, grandchild := connection(t, files, child, "")
		for _, environment := range [][]string{child, grandchild} {
			if got, _ := connection(t, files, environment, c.child); !strings.HasSuffix(got, "/"+c.want) {
				t.Errorf("%+v: got %s", c, got)
			}
		}
	}
}
