package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const echoScript = `return { name = "echo", version = 1,
	commands = { refuse = function(text) fail("refused", text) end } }`

// TestAdviceOfTidelockNamesNoLink runs a tidelock with and without the links beside it.
func TestAdviceOfTidelockNamesNoLink(t *testing.T) {
	c := programs.Cluster(t, 3)
	leader := c.Leader(t)
	c.Node(leader%3 + 1).Kill(t)
	alone := t.TempDir()
	shell, err := exec.LookPath("sh")
	err = errors.Join(err,
		os.Link(filepath.Join(programs.dir, "tidelock"), filepath.Join(alone, "tidelock")))
	if err != nil {
		t.Fatal(err)
	}
	run := func(dir, path string, words ...string) string {
		command := patient(exec.Command(filepath.Join(dir, "tidelock"), words...))
		command.Env = append(command.Env, "PATH="+path, "RAFT_ENDPOINTS="+c.Endpoints())
		command.Dir = alone
		output, _ := command.CombinedOutput() // most of them fail
		return string(output)
	}
	other := regexp.MustCompile(`raft-(client|node) \S`)
	for line, advice := range map[string]string{
		"client cluster status":                "cluster why",
		"client get x --context gone":          "context add", // on standard error
		"client lock l --context gone -- true": "context add", // from the second process
		"client cluster add 4 a:1 --plan":      "node --id 4",
		"rejoin --help":                        "node --config",
	} {
		words := strings.Fields(line)
		for _, dir := range []string{alone, programs.dir} {
			if got := run(dir, dir, words...); !strings.Contains(got, "tidelock "+advice) ||
				other.MatchString(got) {
				t.Errorf("%.40s, in %s: got %s, want tidelock %s", line, dir, got, advice)
			}
		}
	}

	const data = "raft-client cluster why"
	run(alone, alone, "client", "put", "x", data)
	for _, words := range [][]string{
		{"get", "x"}, {"export", "kv"}, {"cluster", "snapshot", "save", "-"},
		{"lock", "l", "--", shell, "-c", fmt.Sprintf("echo %s >&2", data)},
	} {
		got := run(alone, alone, append([]string{"client"}, words...)...)
		if !strings.Contains(got, data) {
			t.Errorf("%s has changed the data: %.200q", words, got)
		}
	}

	if err := os.WriteFile(filepath.Join(alone, "echo.lua"), []byte(echoScript), 0o600); err != nil {
		t.Fatal(err)
	}
	run(alone, alone, "client", "machine", "create", "echo", "--script", "echo.lua", "--replicas", "1")
	got := run(alone, alone, "client", "call", "refuse", data, "--on-machine", "echo")
	if !strings.Contains(got, `"refused"`) || !strings.Contains(got, data) {
		t.Errorf("got %s, want the message of the script", got)
	}
}
