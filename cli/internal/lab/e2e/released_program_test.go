package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
)

// releasedPrograms are the programs of testdata/released/program, after the first call of
// releasedProgram.
var releasedPrograms *Programs

// releasedProgram builds programs that were written for the released version with the packages of
// this one. Under the names raft-node, raft-client and tidelock, there is a program with its own
// plugins.
func releasedProgram(t *testing.T) *Programs {
	t.Helper()
	if releasedPrograms != nil {
		return releasedPrograms
	}
	dir := filepath.Join(programs.dir, "released")
	source := filepath.Join(dir, "source")
	if err := os.CopyFS(source, os.DirFS("testdata/released/program")); err != nil {
		t.Fatal(err)
	}
	buildModule(t, source)
	for name, command := range map[string]string{
		"raft-node": "raftd node", "raft-client": "raftd client", "tidelock": "raftd",
	} {
		script := fmt.Sprintf("#!/bin/sh\nexec %s/%s \"$@\"\n", dir, command)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	releasedPrograms = &Programs{dir}
	return releasedPrograms
}

// buildModule builds the programs in a directory into its parent directory, as a module that
// requires this one.
func buildModule(t *testing.T, source string) {
	t.Helper()
	const module = "github.com/tidelock-raft/tidelock"
	root, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		content := []byte(text(t, root, name) + "\n")
		if err := os.WriteFile(filepath.Join(source, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, words := range [][]string{
		{"mod", "edit", "-module=example.com/released", "-require=" + module + "@v0.0.0",
			"-replace=" + module + "=" + root},
		{"build", "-o", "../", "./embed", "./raftd"},
	} {
		command := exec.CommandContext(t.Context(), "go", words...)
		command.Dir = source
		command.Env = append(os.Environ(), "GOWORK=off",
			"GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=mod")
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("go %s: %v\n%s", strings.Join(words, " "), err, output)
		}
	}
}

// TestReleasedProgramEmbedsNodes runs three processes that embed a node, with a machine in Go and
// then in Lua. Each writes and reads three times.
func TestReleasedProgramEmbedsNodes(t *testing.T) {
	embed := releasedProgram(t)
	answered := regexp.MustCompile(`(?m)^read: value=\d+ index=\d+ err=<nil>$`)
	for _, lua := range []bool{false, true} {
		var addresses []string
		for _, port := range FreePorts(t, 6) {
			addresses = append(addresses, fmt.Sprintf("127.0.0.1:%d", port))
		}
		var nodes []*Process
		for id := 1; id <= 3; id++ {
			nodes = append(nodes, embed.Start(t, t.TempDir(), "embed", "-id", fmt.Sprint(id),
				"-data", ".", fmt.Sprint("-lua=", lua), "-peers", strings.Join(addresses[:3], ","),
				"-apis", strings.Join(addresses[3:], ",")))
		}
		for _, n := range nodes {
			Eventually(t, "three answers", func() bool {
				return len(answered.FindAllString(n.Output(), -1)) == 3
			})
		}
		for _, n := range nodes {
			n.Signal(t, syscall.SIGINT)
			check(t, n, exit.OK, "read: ")
		}
	}
}

// TestReleasedPluginsRun runs three nodes with a transport and a store of another module.
func TestReleasedPluginsRun(t *testing.T) {
	onSockets(t)
	c := releasedProgram(t).Cluster(t, 3, "--transport", "unixsock", "--store", "onefile")
	c.Leader(t)
	c.Client(t, "put", "x", "1").Want(t, exit.OK, "OK leader=")
	c.Client(t, "get", "x").Want(t, exit.OK, "1\n")
	c.Settled(t, 3)
}

// onSockets creates a temporary directory for the sockets of transport unixsock. Its path is short,
// because the names of Unix sockets are limited.
func onSockets(t *testing.T) {
	t.Helper()
	dir, err := os.MkdirTemp(programs.dir, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", dir)
}
