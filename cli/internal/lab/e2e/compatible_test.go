package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compatible/wording"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// The program lab/compatible runs the tests of guides and scripts in the directory of a release,
// with these variables. They then ignore wording, and print their checks instead of failing.
const (
	// packagesVariable names the directory in which the packages are installed.
	packagesVariable = "E2E_RELEASED_PACKAGES"
	// graceVariable says how long a command is repeated until it has the wording of the release.
	graceVariable = "E2E_RELEASED_GRACE"
)

// rest is the pause before a command of a release is repeated. Starting a process for each attempt
// would otherwise take a large part of the processor time.
const rest = 400 * time.Millisecond

var (
	// outputCheck matches the start of a line of a script that checks output.
	outputCheck = regexp.MustCompile(`(?m)^(! )?(stdout|stderr) `)
	// failedLine matches a failure in the log of a script, with its command and the output before.
	failedLine = regexp.MustCompile(`(?m)^((?:.*\n){0,6}?)FAIL: \S+:(\d+): (.*)`)
	// signalling matches a command whose exit code depends on when a signal arrives.
	signalling = regexp.MustCompile(`(^|; )(kill|wait)\b`)
)

// isReleased reports whether the guides and scripts are those of a release.
func isReleased() bool { return os.Getenv(packagesVariable) != "" }

func grace() time.Duration {
	d, _ := time.ParseDuration(os.Getenv(graceVariable)) // lab/compatible has printed it
	return d
}

// printCheck prints a line of the Test Anything Protocol, and its explanation.
func printCheck(passed bool, name, detail string) {
	fmt.Printf("%s - %s\n  %s\n", map[bool]string{true: "ok", false: "not ok"}[passed], name,
		strings.ReplaceAll(strings.TrimSpace(detail), "\n", "\n  "))
}

// printCommand prints the check of the command of a released guide that has the index i.
func printCommand(t *testing.T, i int, command, code, got, want string) {
	matches, err := wording.Matches(`\A`+patternOf(want)+`\z`, strings.TrimSpace(got))
	if err != nil {
		t.Fatal(err)
	}
	name := fmt.Sprint("command ", i+1)
	if !signalling.MatchString(command) {
		name += " # exit " + code
	}
	printCheck(matches, name, fmt.Sprintf("$ %s\ngot\n%swant\n%s", command, got, want))
}

// releasedScript reports the failed lines of a script as checks.
type releasedScript struct{ sequential }

// reworded is the value of the panic that ends a script early. testscript has no other way.
type reworded struct{}

func (r releasedScript) Run(_ string, f func(testscript.T)) {
	defer func() {
		if cause := recover(); cause != nil && cause != (reworded{}) {
			panic(cause)
		}
	}()
	f(r)
}

// FailNow is called after a script in which a line has failed. Log reports that.
func (r releasedScript) FailNow() {}

func (r releasedScript) Log(args ...any) {
	log := fmt.Sprint(args...)
	for _, found := range failedLine.FindAllStringSubmatch(log, -1) {
		printCheck(false, "line "+found[2], found[1]+found[3])
	}
	printCheck(true, "the other lines", "")
}

// runReleased runs a script with other commands in the place of stdout and stderr, which cannot be
// replaced under their names. Standard error has only messages.
func (s *scripted) runReleased(params testscript.Params) {
	text, err := os.ReadFile(params.Files[0])
	if err != nil {
		s.t.Fatal(err)
	}
	script, files, hasFiles := strings.Cut(string(text), "\n-- ")
	script = outputCheck.ReplaceAllString(script, "${1}released-$2 ")
	if hasFiles {
		script += "\n-- " + files
	}
	params.Files = []string{filepath.Join(s.t.TempDir(), filepath.Base(params.Files[0]))}
	if err := os.WriteFile(params.Files[0], []byte(script), 0o600); err != nil {
		s.t.Fatal(err)
	}
	params.Cmds["released-stdout"] = releasedStdout
	params.Cmds["released-stderr"] = func(*testscript.TestScript, bool, []string) {}
	testscript.RunT(releasedScript{sequential{s.t}}, params)
}

func releasedStdout(ts *testscript.TestScript, negated bool, args []string) {
	text, output := args[len(args)-1], ts.ReadFile("stdout")
	pattern, err := regexp.Compile("(?m)" + text)
	ts.Check(err)
	n, isExact := len(pattern.FindAllString(output, -1)), !wording.IsIn(text)
	count, isCounted := strings.CutPrefix(args[0], "-count=")
	switch {
	case negated && isExact && n > 0:
		ts.Fatalf("unexpected match for %s", text)
	case isCounted && isExact && n > 0 && strconv.Itoa(n) != count:
		ts.Fatalf("got %d matches for %s, want %s", n, text, count)
	case !negated:
		wantButForWording(ts, text, output)
	}
}

func wantButForWording(ts *testscript.TestScript, pattern, output string) {
	matches, err := wording.Matches(pattern, output)
	ts.Check(err)
	if !matches {
		ts.Fatalf("no match for %s in %.600q", pattern, output)
	}
}

// awaitOutput waits until some output matches. For a released script, its wording may differ once
// the grace is over.
func (s *scripted) awaitOutput(ts *testscript.TestScript, wanted string, output func() string) {
	pattern, err := regexp.Compile("(?m)" + wanted)
	ts.Check(err)
	began, last := time.Now(), ""
	Eventually(s.t, wanted, func() bool {
		if last = output(); pattern.MatchString(last) {
			return true
		}
		return isReleased() && (time.Since(began) > grace() || !testcluster.Sleep(s.t.Context(), rest))
	})
	wantButForWording(ts, wanted, last)
}

// awaitReady waits until a node of a new cluster is ready. Unlike Leader, it starts no processes.
func (s *scripted) awaitReady() {
	Eventually(s.t, "a node that is ready", func() bool {
		status, _, err := s.cluster.nodes[0].ask(s.t.Context(), "GET", "/readyz", "", http.Header{})
		return err != nil || status != http.StatusServiceUnavailable // Leader copes with the rest
	})
}

// stopIfReworded ends a released script that cannot take a value from a message any more.
func stopIfReworded(pattern string) {
	if isReleased() && wording.IsIn(pattern) {
		stopReleased("it takes a value from the reworded " + pattern)
	}
}

// timedOut is the exit code of the program timeout if it has ended its command.
const timedOut = 124

// stopReleased ends a released script.
func stopReleased(why string) {
	printCheck(false, "the rest", why)
	panic(reworded{})
}
