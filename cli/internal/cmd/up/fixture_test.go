package up

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

const counter = `local n = state.value("n", 0)
return { name = "counter", version = 1,
  commands = { set = function(to) n:set(to) end },
  queries = { n = function() return n:get() end } }`

// within changes to a new directory with some files, which the command must leave as they are.
func within(t *testing.T, files map[string]string) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("TMPDIR", dir)
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		if got, _ := filepath.Glob(filepath.Join(dir, "*")); len(got) != len(files) {
			t.Errorf("the directory has %q, want %d files", got, len(files))
		}
	})
}

// runFixture runs the command, and ends its input after use, which it calls if the node is ready.
func runFixture(t *testing.T, line string, use func(ready)) (exit.Code, string) {
	in, input := io.Pipe()
	output, out := io.Pipe()
	var log strings.Builder
	code := make(chan exit.Code, 1)
	go func() {
		defer out.Close()
		s := program.Streams{In: in, Out: out, Err: &log}
		code <- program.Run(t.Context(), s, NewFixture(s), strings.Fields("fixture "+line))
	}()
	var r ready
	if json.NewDecoder(output).Decode(&r) == nil {
		use(r)
	}
	input.Close()
	return <-code, log.String()
}

func TestNodeIgnoresTheClusterOfTheFileAndTheEnvironment(t *testing.T) {
	taken, err := net.Listen("tcp", freePort)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	within(t, map[string]string{"counter.lua": counter, "real.ini": strings.ReplaceAll(`
id = 2
script = real.lua
data = real
api-listen = REAL
api.http.listen = REAL
routes.listen = REAL
backup = file:///none
api.tls.cert = none.pem
api.tls.key = none.key
transport.tls.cert = none.pem
[nodes]
2 = REAL
3 = 127.0.0.1:1
`, "REAL", taken.Addr().String())})
	t.Setenv("RAFT_JOIN", "3="+taken.Addr().String())
	t.Setenv("RAFT_CONFIG", "none.ini")
	t.Setenv("RAFT_STORE", "none")
	for _, line := range []string{"--script counter.lua", "--script counter.lua --config real.ini"} {
		var body []byte
		code, log := runFixture(t, line, func(r ready) {
			reply, err := http.Get(r.URL + "/v1/queries/n")
			if err != nil {
				t.Error(err)
				return
			}
			defer reply.Body.Close()
			body, _ = io.ReadAll(reply.Body)
		})
		if code != exit.OK || !strings.HasPrefix(string(body), `{"value":0,`) {
			t.Errorf("%s: got the code %d and the reply %q, want 0 and the value 0:\n%s", line, code,
				body, log)
		}
	}
}

func TestMistakeEndsTheCommand(t *testing.T) {
	within(t, map[string]string{
		"counter.lua": counter, "broken.lua": "return {{",
		"old.lua": `state.map("a", { colour = 1 }) ` + counter, // only the oldest language loads it
	})
	for _, c := range []struct {
		line string
		code exit.Code
		text string
	}{
		{"", exit.Usage, "want a script"},
		{"--script counter.lua --join 2", exit.Usage, "--join is not for a test"},
		{"--script counter.lua --data=real", exit.Usage, "--data is not for a test"},
		{"--script counter.lua --api.tls.cert a.pem", exit.Usage, "--api.tls.cert is not for a test"},
		{"--script counter.lua --store none", exit.Usage, `"none"`},
		{"--script broken.lua", exit.Refused, "broken.lua:1"},
		{"--script old.lua", exit.Refused, "old.lua:1: state.map has no option 'colour'"},
	} {
		code, log := runFixture(t, c.line, func(ready) { t.Errorf("%s: the node is ready", c.line) })
		if code != c.code || !strings.Contains(log, c.text) {
			t.Errorf("%s: got the code %d and %q, want %d and %q", c.line, code, log, c.code, c.text)
		}
	}
}
