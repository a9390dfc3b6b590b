package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/client"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// linked returns the programs as a release has them: raft-node and raft-client are links.
func linked(t *testing.T, link func(target, name string) error) *Programs {
	t.Helper()
	p := &Programs{t.TempDir()}
	for _, name := range []string{"tidelock", "raft-node", "raft-client"} {
		if err := link(filepath.Join(programs.dir, "tidelock"), filepath.Join(p.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

// typed runs a command line as a shell would whose PATH is the directory of the programs.
func (p *Programs) typed(t *testing.T, line string, environment ...string) Outcome {
	t.Helper()
	words := strings.Fields(line)
	command := patient(exec.CommandContext(t.Context(), filepath.Join(p.dir, words[0])))
	command.Args, command.Env = words, append(append(command.Env, "PATH="+p.dir), environment...)
	var out, text strings.Builder
	command.Stdout, command.Stderr = &out, &text
	if err := command.Run(); command.ProcessState == nil {
		t.Fatal(err)
	}
	return Outcome{exit.Code(command.ProcessState.ExitCode()), out.String(), text.String(), line}
}

func TestLinksAnswerAsTheSeparatePrograms(t *testing.T) {
	links := linked(t, os.Symlink)
	c := links.Cluster(t, 1)
	c.Leader(t)
	c.Client(t, "put", "x", "1").Want(t, exit.OK, "OK leader=")

	lines := map[string]exit.Code{
		"raft-node --version": exit.OK, "raft-client --version": exit.OK,
		"raft-node --unknown": exit.Usage, "raft-client --unknown": exit.Usage,
		"raft-node --tick soon": exit.Usage, "raft-node config check missing.ini": exit.Usage,
		"raft-client get": exit.Usage, "raft-client get x": exit.OK,
		"raft-client call unknown": exit.Failed, "raft-client version": exit.OK,

		// Only tidelock has these. Its completion script covers all three programs.
		"raft-client completion bash": exit.Usage, "raft-client client get x": exit.Usage,
	}
	var s program.Streams
	for _, command := range program.Walk(node.New("raft-node", s), client.New("raft-client", s)) {
		lines[strings.Join(command.Path, " ")+" --help"] = exit.OK
	}
	environment := []string{"RAFT_ENDPOINTS=" + c.Endpoints(), "RAFT_MISSPELT=1"} // a warning
	for line, code := range lines {
		got, want := links.typed(t, line, environment...), programs.typed(t, line, environment...)
		if got != want {
			t.Errorf("got %+v\nwant %+v", got, want)
		}
		got.Want(t, code, "RAFT_MISSPELT")
	}
	// lock starts its file again.
	for _, client := range []string{"raft-client", "tidelock client", "tidelock"} {
		links.typed(t, client+" lock l -- raft-client get x", environment...).Want(t, exit.OK, "1\n")
	}
	if code := c.Node(1).Stop(t); code != exit.OK {
		t.Errorf("the node ended with code %d", code)
	}
}

func TestRenamedLinksKeepTheirProgram(t *testing.T) {
	p := linked(t, os.Link)
	at := func(name string) string { return filepath.Join(p.dir, name) }
	for _, err := range []error{
		os.Link(at("tidelock"), at("raft-node-0.4")),
		os.Link(at("tidelock"), at("Raft-Client.exe")),
		os.Link(at("tidelock"), at("other")),
		os.Symlink("tidelock", at("tl")),
		os.Symlink("raft-client", at("rc")),
		os.Symlink(at("rc"), at("rc2")),
		os.MkdirAll(at("opt/bin"), 0o700),
		os.Symlink("opt/bin", at("bin")),
		os.Symlink("../../rc", at("opt/bin/rc3")),
		os.Symlink("bin/rc3", at("rc4")),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{
		"tidelock": "tidelock", "other": "tidelock", "tl": "tidelock",
		"raft-node": "raft-node", "raft-node-0.4": "raft-node",
		"raft-client": "raft-client", "Raft-Client.exe": "raft-client",
		"rc": "raft-client", "rc2": "raft-client", "rc4": "raft-client",
	} {
		p.typed(t, name+" --version").Want(t, exit.OK, want+" ")
	}
}

// TestPackagesInitializeLittle bounds what each call of raft-client pays for the commands that it
// does not run.
func TestPackagesInitializeLittle(t *testing.T) {
	const maxBytes = 256 << 10
	trace := programs.typed(t, "tidelock --version", "GODEBUG=inittrace=1").Err
	ours := regexp.MustCompile(`init github.com/tidelock-raft/tidelock/(\S+) .* (\d+) bytes`)
	found := ours.FindAllStringSubmatch(trace, -1)
	if len(found) == 0 {
		t.Fatalf("no package in the trace:\n%s", trace)
	}
	for _, match := range found {
		if n, _ := strconv.Atoi(match[2]); n > maxBytes {
			t.Errorf("%s allocates %d bytes before main, want at most %d", match[1], n, maxBytes)
		}
	}
}
