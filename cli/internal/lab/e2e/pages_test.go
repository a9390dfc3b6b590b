package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/client"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

var (
	// fileName matches the name of the file that the next example is saved as.
	fileName = regexp.MustCompile("`(\\w+\\.(?:lua|ini|py|mjs))`:\n\n$")
	// prompted matches a line that is typed at the prompt of tidelock dev.
	prompted = regexp.MustCompile(`(?m)^\w+> (.*)$`)
	// varying matches what differs from run to run in the output of commands.
	varying = regexp.MustCompile(`(leader|index)=\d+`)
	// omitted matches a line that stands for any number of lines.
	omitted = regexp.MustCompile(`(?m)^…$`)
	// running matches the row of a running node in the output of cluster status. Any of them can lead.
	running = regexp.MustCompile(`(?m)^(\d+) +(leader|follower) .*$`)
	// settling matches a command that is repeated until its output is as expected, since nodes need
	// some time to catch up or to notice a failure.
	settling = regexp.MustCompile(`(cluster (status|why|members|upgrade)|--read stale|--safe .*|` +
		`machine (list|describe .*)|log blame .*|(client|tidelock) status .*|` +
		`^curl .*/(put|get\?.*|metrics .*))$`)
	// requesting matches a command that is repeated until it succeeds.
	requesting = regexp.MustCompile(`^(raft-client|tidelock (` + clientCommands() + `)) `)
	watching   = regexp.MustCompile(`^(raft-client|tidelock) watch`)
	// proseError matches an error as tidelock prints it on a terminal.
	proseError = regexp.MustCompile(`(?m)^error: `)
	// otherHost matches a loopback address that stands for a further host.
	otherHost = regexp.MustCompile(`\b127\.0\.0\.([2-9])\b`)
	// exited matches the exit code that the shell prints after each command.
	exited = regexp.MustCompile(`<exit (\d+)>\n`)
	// followed counts the pages, so that each has another address.
	followed atomic.Uint32
)

// onTerminal defines a function of the shell that runs a command on a pseudo-terminal.
const onTerminal = `on_terminal() {
	SHELL=$BASH script -qec "$(printf '%q ' "$@")" /dev/null </dev/null | tr -d '\r'
	return "${PIPESTATUS[0]}"
}
`

// TestPagesAreTrue saves the files of a page, runs its commands in a shell, and compares what they
// print. The nodes have the usual ports, on a loopback address of their own, as several tests may
// run at a time.
func TestPagesAreTrue(t *testing.T) {
	t.Run("README.md", func(t *testing.T) { follow(t, readPage(t, "../README.md")) })
	for _, page := range guidesIn(t, plainFolders...) {
		t.Run(page, func(t *testing.T) { followGuide(t, page) })
	}
}

// TestBillingGuideIsTrue follows the guide in a copy of the example, from where its programs are
// built. The transcript of tidelock dev is checked with those of the other examples.
func TestBillingGuideIsTrue(t *testing.T) {
	const example = "../../../../examples/billing"
	dir, address := t.TempDir(), ownAddress()
	build := exec.Command("go", "build", "-o", filepath.Join(dir, "provider"), example)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var text []byte
	for _, name := range []string{
		"billing.lua", "config.ini", "stripe.headers", "stripe.secret", "README.md",
	} {
		var err error
		if text, err = os.ReadFile(filepath.Join(example, name)); err == nil {
			own := strings.ReplaceAll(string(text), "127.0.0.1", address)
			err = os.WriteFile(filepath.Join(dir, name), []byte(own), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	guide, _, _ := strings.Cut(string(text), "## Test it")
	followIn(t, dir, address, guide)
}

func ownAddress() string {
	return fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(250), 1+rand.IntN(250), 100+followed.Add(1)%100)
}

// follow runs the examples of a page, from the first to the last, in one directory.
func follow(t *testing.T, page string) { followIn(t, t.TempDir(), ownAddress(), page) }

// followIn is follow for a directory that has files, which may name the address of the nodes.
func followIn(t *testing.T, dir, address, page string) {
	var script strings.Builder
	var commands, want []string
	fmt.Fprintf(&script, "set -m\ntrap 'kill -9 $(jobs -p); tidelock down >&2' EXIT\nln -s %s/* .\n",
		programs.dir)
	script.WriteString(onTerminal + installing(t, page))
	page = strings.ReplaceAll(page, "127.0.0.1", address)
	page = otherHost.ReplaceAllString(page, address[:strings.LastIndex(address, ".")]+".$1")
	page = strings.ReplaceAll(page, "tidelock up --", "tidelock up --gateway "+address+":8001 --")
	parts := strings.Split(page, "```") // text and examples by turns
	for i := 1; i < len(parts); i += 2 {
		language, text, _ := strings.Cut(parts[i], "\n")
		switch language {
		case "ini", "lua", "diff":
			name := fileName.FindStringSubmatch(parts[i-1])
			if name == nil {
				t.Fatalf("no file is named before the example\n%s", text)
			}
			script.WriteString(saving(name[1], language, text))
		case "python", "js": // one without a name is an excerpt
			if name := fileName.FindStringSubmatch(parts[i-1]); name != nil {
				script.WriteString(saving(name[1], language, text))
			}
		case "console":
			for _, one := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, output, _ := strings.Cut(one, "\n")
				commands, want = append(commands, command), append(want, strings.TrimSpace(output))
				fmt.Fprintf(&script, "echo '<next>'\n%s\necho \"<exit $?>\"\n",
					repeated(command, output)+typedInput(output))
			}
		}
	}
	endpoints := fmt.Sprintf("%[1]s:8101,%[1]s:8102,%[1]s:8103", address)
	shell := exec.Command("bash", "-c", script.String())
	shell.Dir = dir
	shell.Env = append(os.Environ(), "PATH="+programs.dir+":"+os.Getenv("PATH"),
		"RAFT_BIND="+address, "RAFT_ENDPOINTS="+endpoints, fmt.Sprint("RAFT_TIMEOUT=", Patience/2))
	output, _ := shell.Output() // the shell ends as its last command does
	compareOutput(t, commands, want, string(output))
}

// compareOutput compares the output of the shell with what the page shows for each command.
func compareOutput(t *testing.T, commands, want []string, output string) {
	parts := strings.Split(output, "<next>\n")[1:]
	if len(parts) != len(commands) || len(parts) == 0 {
		t.Fatalf("%d of %d commands ran:\n%s", len(parts), len(commands), output)
	}
	for i, command := range commands {
		got, code := exited.ReplaceAllString(parts[i], ""), "none"
		if found := exited.FindStringSubmatch(parts[i]); found != nil {
			code = found[1]
		}
		if pattern := patternOf(want[i]); isReleased() {
			printCommand(t, i, command, code, got, want[i])
		} else if !regexp.MustCompile("^" + pattern + "$").MatchString(strings.TrimSpace(got)) {
			t.Errorf("$ %s\ngot\n%s\nwant\n%s", command, got, want[i])
		}
	}
}

// installing returns commands that let the programs of a page import the packages of transport/sdk.
func installing(t *testing.T, page string) string {
	if dir := os.Getenv(packagesVariable); dir != "" {
		return fmt.Sprintf("export PYTHONPATH='%[1]s/site'\nln -s '%[1]s/node_modules' .\n", dir)
	}
	sdk, err := filepath.Abs("../../../../transport/sdk")
	if err != nil {
		t.Fatal(err)
	}
	commands := fmt.Sprintf("export PYTHONPATH='%s/python' PYTHONDONTWRITEBYTECODE=1\n", sdk)
	if strings.Contains(page, `from "tidelock"`) {
		commands += fmt.Sprintf("'%s/javascript/build.sh' node_modules/tidelock 2>&1 || exit\n", sdk)
	}
	return commands
}

// patternOf returns a regular expression for the output that a page shows.
func patternOf(output string) string {
	pattern := omitted.ReplaceAllString(regexp.QuoteMeta(strings.TrimSpace(output)), "(?s:.*)")
	pattern = strings.ReplaceAll(pattern, "…", ".*")
	pattern = varying.ReplaceAllString(pattern, `$1=\d+`)
	return running.ReplaceAllString(pattern, `$1 +(leader|follower) .*`)
}

// clientCommands returns a regular expression for the names of the client commands.
func clientCommands() string {
	var names []string
	for _, c := range client.New("client", program.Streams{}).Subcommands {
		names = append(names, c.Name)
	}
	return strings.Join(names, "|")
}

// repeated returns commands that repeat one as a reader would, and print its last output. A reader
// asks again until the cluster has settled, and repeats a request that fails, as in an election.
// Once a command has used up its time, the page has failed, and no other is repeated. In a released
// page only the wording may have changed, so each command has its own time.
func repeated(command, output string) string {
	done := "false"
	switch {
	case watching.MatchString(command): // it has no time limit of its own
		return fmt.Sprint("timeout ", Patience.Seconds(), " ", command)
	case requesting.MatchString(command) && proseError.MatchString(output):
		command, done = "on_terminal "+command, "((exited == 0))"
	case strings.TrimSpace(output) == "" || strings.HasSuffix(command, "&"):
		return command
	case settling.MatchString(command):
	case requesting.MatchString(command):
		done = "((exited == 0))"
	default:
		return command
	}
	pattern := strings.NewReplacer("\n", `\n`, "'", `'\''`).Replace(patternOf(output))
	late, pause := fmt.Sprintf("late |= SECONDS > %.0f", Patience.Seconds()/2), 0.1
	if isReleased() {
		late, pause = fmt.Sprintf("SECONDS > %.0f", grace().Seconds()), rest.Seconds()
	}
	return fmt.Sprintf(`SECONDS=0; until { %s
		} >.got; exited=$?; %s || printf %%s "$(<.got)" | grep -qzP '\A\s*%s\s*\z' || ((%s))
		do sleep %g; done; cat .got; (exit $exited)`, command, done, pattern, late, pause)
}

// saving returns commands that write a file, or that apply a diff of one hunk to it.
func saving(file, language, text string) string {
	if language != "diff" {
		return fmt.Sprintf("cat >%s <<'END'\n%sEND\n", file, text)
	}
	var before, after string
	for line := range strings.Lines(strings.ReplaceAll(text, "'", `'\''`)) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	return fmt.Sprintf(`old='%s' new='%s' text=$(<%[3]s)$'\n'; echo -n "${text/"$old"/"$new"}" >%[3]s`,
		before, after, file) + "\n"
}

// typedInput returns a here-document with the lines that were typed in a transcript, if any.
func typedInput(transcript string) (input string) {
	for _, found := range prompted.FindAllStringSubmatch(transcript, -1) {
		input += found[1] + "\n"
	}
	if input == "" {
		return ""
	}
	return " <<'END'\n" + input + "END"
}
