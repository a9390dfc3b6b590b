package connect

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// TestOnlyDefaultEndpointsAreGuesses: status leaves out guesses that do not answer.
func TestOnlyDefaultEndpointsAreGuesses(t *testing.T) {
	dir := t.TempDir()
	contexts, node := filepath.Join(dir, "contexts.json"), filepath.Join(dir, "node.ini")
	all := Contexts{Current: "a", ByName: map[string]Context{"a": {Endpoints: "a:1"}}}
	if err := all.Write(contexts); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(node, []byte("id = 7\napi-listen = 127.0.0.1:77\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		files program.Files
		flags string
		want  bool
	}{
		{program.Files{}, "", true},
		{program.Files{}, "--endpoints a:1", false},
		{program.Files{Contexts: contexts}, "", false},
		{program.Files{Contexts: contexts}, "--context none", true},
		{program.Files{Node: node}, "", false},
	} {
		env := Env{Streams: program.Streams{Out: io.Discard, Err: t.Output(), Files: c.files}}
		var got Options
		probe := &cli.Command{Name: "probe", Flags: Flags()}
		probe.Action = Action(env, 0, 0, func(_ *cli.Context, o Options) error { got = o; return nil })
		code := program.Run(t.Context(), env.Streams, probe, strings.Fields("probe "+c.flags))
		if code != exit.OK || got.isGuessed != c.want {
			t.Errorf("%+v: got %d, guessed %t", c, code, got.isGuessed)
		}
	}
}

func TestTokenOfInitGoesOnlyToTheClusterOfItsFile(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	own, err := authority.Shared("db")
	if err != nil {
		t.Fatal(err)
	}
	node := filepath.Join(t.TempDir(), "node.ini")
	for path, text := range map[string]string{
		node: "discover = db\n[api.tls]\ncert = " + own.Cert + "\nca = " + own.CA,

		configfile.TokenPath(node): "of-init\n",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for flags, want := range map[string]string{
		"":                "of-init",
		"--token-file -":  "of-input",
		"--endpoints a:1": "",
		"--tls=false":     "",
		"--context none":  "",
		"--tls.cert " + own.Cert + " --tls.key " + own.Key: "",
	} {
		env := Env{Streams: program.Streams{
			In: strings.NewReader("of-input\n"), Out: io.Discard, Err: t.Output(),
			Files: program.Files{Node: node},
		}}
		got := ""
		probe := &cli.Command{Name: "probe", Flags: Flags()}
		probe.Action = Action(env, 0, 0, func(_ *cli.Context, o Options) error {
			got = o.Credentials.Key().Token
			return nil
		})
		code := program.Run(t.Context(), env.Streams, probe, strings.Fields("probe "+flags))
		if code != exit.OK || got != want {
			t.Errorf("%q: got code %d and the token %q, want %q", flags, code, got, want)
		}
	}
}

func TestSecretInPlaceOfItsFileIsNotRepeated(t *testing.T) {
	_, err := secretOf("token-file", "the-secret", "")
	if !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), "the-secret") {
		t.Errorf("got %v, want a missing file without its name", err)
	}
}

func TestUnreadableConfigurationIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"broken": "[nodes", "address": "peer-apis = 1=a"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		path    string
		isNamed bool // by the variable
		flags   string
		want    exit.Code
	}{
		{"missing", false, "", exit.OK},
		{"missing", true, "", exit.Usage},
		{"", true, "", exit.Usage},
		{".", false, "", exit.Usage},
		{"broken", false, "", exit.Usage},
		{"address", false, "", exit.Usage},
		{"broken", true, "--endpoints a:1", exit.OK},
		{"broken", true, "--context none", exit.OK},
	} {
		env := environmentOf(t, program.Files{}, nil)
		env.Files.Node = c.path
		if c.isNamed {
			t.Setenv(configVariable, c.path)
		}
		probe := &cli.Command{Name: "probe", Flags: Flags()}
		probe.Action = Action(env, 0, 0, func(*cli.Context, Options) error { return nil })
		got := program.Run(t.Context(), env.Streams, probe, strings.Fields("probe "+c.flags))
		if got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// TestDamagedContextsDoNotLeadToDefault, because the current one may name a machine.
func TestDamagedContextsDoNotLeadToDefault(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("damaged", []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path, flags string
		want        exit.Code
	}{
		{"damaged", "", exit.Usage}, {"damaged", "--on-machine default", exit.OK},
		{"damaged", "--context none", exit.OK}, {"damaged/no-home", "", exit.OK},
	} {
		env := environmentOf(t, program.Files{}, nil)
		env.Files.Contexts = c.path
		probe := &cli.Command{Name: "probe", Flags: MachineFlags()}
		probe.Action = Action(env, 0, 0, func(*cli.Context, Options) error { return nil })
		words := strings.Fields("probe --endpoints a:1 " + c.flags)
		if got := program.Run(t.Context(), env.Streams, probe, words); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
