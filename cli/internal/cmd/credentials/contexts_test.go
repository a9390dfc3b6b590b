package credentials

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// host runs commands with files of its own.
type host struct {
	t     *testing.T
	files program.Files
}

func newHost(t *testing.T) host {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "RAFT_") {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
	dir := t.TempDir()
	return host{t, program.Files{
		Contexts: filepath.Join(dir, "config", "contexts.json"), Node: filepath.Join(dir, "node.ini"),
	}}
}

// run runs a command line, and checks its exit code and a part of its output. The command probe
// prints how a client would connect. Standard input has a secret.
func (h host) run(line string, code exit.Code, want string) string {
	h.t.Helper()
	var out strings.Builder
	env := connect.Env{Streams: program.Streams{
		In: strings.NewReader("s3cret\n"), Out: &out, Err: &out, Files: h.files,
	}}
	probe := &cli.Command{Name: "probe", Flags: connect.MachineFlags()}
	probe.Action = connect.Action(env, 0, 0, func(_ *cli.Context, o connect.Options) error {
		fmt.Fprint(&out, o.Endpoints, " tls=", o.TLS != nil)
		if c := o.Credentials; c != nil {
			fmt.Fprintf(&out, " %s:%s:%s", c.User, c.Password, c.Token)
		}
		fmt.Fprintf(&out, ". machine=%q", o.OnMachine)
		return nil
	})
	root := &cli.Command{Subcommands: []*cli.Command{NewContext(env), probe}}
	got := program.Run(h.t.Context(), env.Streams, root, strings.Fields("prog "+line))
	if got != code || !strings.Contains(out.String(), want) {
		h.t.Errorf("%s: got %d and %q, want %d and %q", line, got, &out, code, want)
	}
	return out.String()
}

func (h host) write(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

const usual = "[{1 127.0.0.1:8101} {2 127.0.0.1:8102} {3 127.0.0.1:8103}] tls=false."

func TestFlagsWinOverTheEnvironmentWhichWinsOverTheContext(t *testing.T) {
	h := newHost(t)
	h.run("context add prod --endpoints p:1 --tls --user ada --password-stdin", 0, "current=none")
	h.run("probe", 0, usual)
	h.run("context add ci --endpoints c:1 --token-stdin --use", 0, "current=ci")
	for _, c := range []struct{ variable, flags, want string }{
		{"", "", "[{0 c:1}] tls=false ::s3cret."},
		{"", "--context prod", "[{0 p:1}] tls=true ada:s3cret:."},
		{"", "--context none", usual},
		{"", "--endpoints x:1", "[{0 x:1}] tls=false."},
		{"", "--context prod --endpoints x:1 --tls=false", "[{0 x:1}] tls=false ada:s3cret:."},
		{"RAFT_ENDPOINTS=e:1", "", "[{0 e:1}] tls=false."},
		{"RAFT_ENDPOINTS=e:1", "--context ci", "[{0 c:1}] tls=false ::s3cret."},
		{"RAFT_CONTEXT=prod", "", "[{0 p:1}]"},
		{"RAFT_CONTEXT=prod", "--context ci", "[{0 c:1}]"},
		{"RAFT_TOKEN=t", "--context prod", "tls=true ::t."},
		{"RAFT_PASSWORD=p", "--context prod", "ada:p:."},
		{"RAFT_PASSWORD=p", "--user bob", "bob:p:."},
	} {
		t.Run(c.variable+c.flags, func(t *testing.T) {
			if name, value, ok := strings.Cut(c.variable, "="); ok {
				t.Setenv(name, value)
			}
			host{t, h.files}.run("probe "+c.flags, 0, c.want)
		})
	}
	h.run("probe --context prod --user bob", exit.Usage, "with context prod: --user needs")
	h.run("probe --context prd", exit.Usage, "the contexts are: ci, prod")
	h.run("context remove ci", 0, "current=none")
	h.run("probe", 0, usual)
	h.run("context use ci", exit.Usage, "no context")
	h.run("context use prod", 0, "current=prod")
	h.run("context use none", 0, "current=none")
}

func TestSecretsStayInAPrivateFile(t *testing.T) {
	h := newHost(t)
	t.Setenv("RAFT_USER", "other")
	h.run("context add a --endpoints a:1 --token-stdin --use", 0, "OK")
	h.run("context add b --endpoints a:1 --user ada --password-stdin", 0, "OK")
	for _, line := range []string{"list", "show", "show b"} {
		for _, output := range []string{"table", "json"} {
			got := h.run("context "+line+" --output "+output, 0, "a:1")
			if strings.Contains(got, "s3cret") || strings.Contains(got, "other") {
				t.Errorf("%s prints %s", line, got)
			}
		}
	}
	if info, err := os.Stat(h.files.Contexts); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v", info, err)
	}
	t.Setenv("RAFT_USER", "")
	h.write(h.files.Contexts, "{\n\"contexts\": s3cret")
	h.run("context add c --endpoints a:1", exit.Usage, "contexts.json:2: invalid JSON\n")
	h.run("probe", exit.Usage, "contexts.json:2")
	h.run("probe --endpoints x:1 --on-machine default", 0, "x:1")
}

func TestAddDoesNotRepeatATokenInPlaceOfItsFile(t *testing.T) {
	got := newHost(t).run("context add a --endpoints a:1 --token-file t0ken", exit.Usage,
		"--token-file takes the name of a file")
	if strings.Contains(got, "t0ken") {
		t.Errorf("got %s", got)
	}
}

func TestAddChecksItsFlags(t *testing.T) {
	h := newHost(t)
	t.Chdir(t.TempDir())
	h.write("token", "t0ken")
	h.run("context add a --endpoints a:1 --token-file token", 0, "OK")
	t.Chdir(t.TempDir())
	h.run("probe --context a", 0, "::t0ken.")
	for flags, want := range map[string]string{
		"a --endpoints b:1": "--force", "none --endpoints b:1": "the name",
		"b --endpoints b": "host:port", "b --endpoints b:1 --tls.ca no": "--tls.ca",
		"b --endpoints b:1 --password-stdin":       "needs --user",
		"b --endpoints b:1 --user u --token-stdin": "excludes --user",
	} {
		h.run("context add "+flags, exit.Usage, want)
	}
	h.run("context add a --endpoints b:1 --force", 0, "OK")
}

func TestChangeKeepsTheSettingsThatAreNotGiven(t *testing.T) {
	h := newHost(t)
	h.run("context add a --endpoints a:1 --tls.name n --token-stdin --use", 0, "OK")
	for _, c := range []struct{ flags, want string }{
		{"--endpoints b:1", "[{0 b:1}] tls=true ::s3cret."},
		{"--user ada --password-stdin", "[{0 b:1}] tls=true ada:s3cret:."},
		{"--endpoints c:1 --user ada", "[{0 c:1}] tls=true ada:s3cret:."},
		{"--token-stdin", "[{0 c:1}] tls=true ::s3cret."},
		{"--tls=false", "[{0 c:1}] tls=false ::s3cret."},
		{"--token-file=", "[{0 c:1}] tls=false."},
	} {
		h.run("context add a --force "+c.flags, 0, "kept from before")
		h.run("probe", 0, c.want)
	}
	h.run("context add a --force --user ada --password-stdin", 0, "OK")
	h.run("context add a --force --user bob", 0, "OK")
	h.run("probe", exit.Usage, "--user needs")
}

func TestChangeOfAContextWithAMachineMustNameTheMachine(t *testing.T) {
	h := newHost(t)
	for machine, want := range map[string]string{"shop": "shop", "blog": "blog", "default": ""} {
		h.run("context add job --endpoints a:1 --tls --token-stdin --on-machine shop --force", 0, "OK")
		for _, flags := range []string{"", "--endpoints b:1", "--token-stdin"} {
			h.run("context add job --force "+flags, exit.Usage,
				"add --on-machine shop to keep that machine, or --on-machine default")
		}
		h.run("context add job --endpoints b:1 --force --use --on-machine "+machine, 0, "OK")
		h.run("probe", 0, fmt.Sprintf("[{0 b:1}] tls=true ::s3cret. machine=%q", want))
	}
	h.run("context add job --force --on-machine shop", 0, "OK")
	t.Setenv("RAFT_ON_MACHINE", "blog") // it is not saved, so it does not decide
	h.run("context add job --force", exit.Usage, "--on-machine shop")
	h.run("context add job --force --on-machine default", 0, "OK")
	h.run("context add job --force", 0, "OK")
}

func TestNameOfTheClusterOutlastsItsEndpoints(t *testing.T) {
	h := newHost(t)
	for flags, want := range map[string]string{
		"--token-stdin": "old", "--endpoints 2=b:1,c:1": "old", "--endpoints c:1": "old",
		"--endpoints c:1 --cluster new": "new", "--endpoints c:1 --cluster=": "",
	} {
		h.run("context add a --endpoints a:1,b:1 --cluster old --force", 0, "OK")
		h.run("context add a --force "+flags, 0, "OK")
		if all, err := connect.ReadContexts(h.files.Contexts); all.ByName["a"].Cluster != want {
			t.Errorf("%s: got %v, %v, want the cluster %q", flags, all, err, want)
		}
	}
}

func TestConcurrentChangesAreAllKept(t *testing.T) {
	h := newHost(t)
	var adding sync.WaitGroup
	for i := range 4 {
		adding.Go(func() {
			if _, err := changeContexts(h.files.Contexts, "", func(all *connect.Contexts) error {
				all.ByName[fmt.Sprint(i)] = connect.Context{}
				return nil
			}); err != nil {
				t.Error(err)
			}
		})
	}
	adding.Wait()
	if all, err := connect.ReadContexts(h.files.Contexts); len(all.ByName) != 4 {
		t.Errorf("got %v, %v", all, err)
	}
}

func TestClientFindsTheNodeOfItsHost(t *testing.T) {
	h := newHost(t)
	for text, want := range map[string]string{
		"id = 1\ncluster = tidelock\n[nodes]\n1 = 127.0.0.1\n":     usual,
		"id = 2\n[nodes]\n1 = a\n2 = b:7\n[store.x]\ny = 1\n":      "[{2 b:8102} {1 a:8101}] tls=false.",
		"id = 4\nbind = 0.0.0.0\n":                                 "[{4 127.0.0.1:8104}]",
		"id = 1\napi_listen = :7\npeers = 2=b:9\n":                 "[{1 127.0.0.1:7} {2 b:8102}]",
		"peer-apis = 1=a:7,2=b:7\n[api.tls]\ncert = c\n":           "[{1 a:7} {2 b:7}] tls=true.",
		"base_address = h\n[api.tls]\ncert = c\nmode = optional\n": "{3 h:8103}] tls=false.",
	} {
		h.write(h.files.Node, text)
		h.run("probe", 0, want)
		h.run("probe --context none", 0, usual)
		h.run("probe --endpoints x:1", 0, "[{0 x:1}] tls=false.")
	}
	h.write(h.files.Node, "id\n")
	h.run("probe", exit.Usage, "node.ini:1")
	h.write(h.files.Node, "id = 4\n")
	h.run("context add a --endpoints a:1 --use", 0, "OK")
	h.run("probe", 0, "[{0 a:1}]")
}

func TestAddRefusesATokenThatWouldBePrinted(t *testing.T) {
	const token = "tl.ada.ABCDEFGHIJKLMNOPQRSTUVW234"
	h := newHost(t)
	for _, words := range []string{"", "a --user ", "a --user ci-", "a --cluster ", "a --tls.name "} {
		out := h.run("context add "+words+token+" --endpoints p:1", exit.Usage, "--token-stdin")
		if out += h.run("context list", exit.OK, ""); strings.Contains(out, token) {
			t.Errorf("%q: the token is printed: %s", words, out)
		}
	}
}

func TestErrorsHideACutTokenAndOneFromTheEnvironment(t *testing.T) {
	const token = "tl.annabelle.lee@platform.example.co.uk.ABCDEFGHIJKLMNOPQRSTUVW234"
	h := newHost(t)
	h.run("context remove "+token, exit.Usage, `there is no context "(a token)"`)
	t.Setenv("RAFT_CONTEXT", token)
	h.run("context show", exit.Usage, `there is no context "(a token)"`)
}

func TestSavedTokenIsRefusedAndNotPrinted(t *testing.T) {
	const token = "tl.ada.ABCDEFGHIJKLMNOPQRSTUVW234"
	h := newHost(t)
	h.run("context add a", exit.OK, "") // creates the directory
	for flag := range (connect.Context{}).Flags() {
		key := strings.NewReplacer(".", "_", "-", "_").Replace(flag)
		h.write(h.files.Contexts, fmt.Sprintf(`{"contexts": {"a": {%q: %q}, %[2]q: {}}}`, key, token))
		out := h.run("probe --context a", exit.Usage, flag+" of the context a is not kept secret")
		for _, line := range []string{"list", "list --output json", "show a", "remove " + token} {
			out += h.run("context "+line, exit.OK, "(a token)")
		}
		if strings.Contains(out, token) {
			t.Errorf("%s: the token is printed: %s", flag, out)
		}
	}
}

func TestClientRefusesATokenInTheFileOfANode(t *testing.T) {
	h := newHost(t)
	h.write(h.files.Node, "peer-apis = 1=tl.ada.ABCDEFGHIJKLMNOPQRSTUVW234:1")
	h.run("probe", exit.Usage, "node.ini:1: peer-apis is not kept secret, so it must not contain a "+
		"token; remove the token from it\n")
}

func TestTokenWithOtherTextIsRefused(t *testing.T) {
	h := newHost(t)
	for _, text := range []string{"Bearer t0ken", `"t0ken"`, "'t0ken'"} {
		t.Setenv("RAFT_TOKEN", text)
		h.run("probe", exit.Usage, "give it alone")
	}
	t.Setenv("RAFT_TOKEN", " t0ken ")
	h.run("probe", exit.OK, "::t0ken.")
}
