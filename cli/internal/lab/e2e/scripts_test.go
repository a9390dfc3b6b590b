package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

// maxScripts is the number of concurrent scripts.
const maxScripts = 2

// steady is the election timeout in scripts. It is so long that a busy machine causes no election,
// since the scripts depend on the leader.
const steady = "3s"

// TestScripts runs the scripts in testdata/script, which check the output and the exit code of each
// command. They have these commands in addition to those of testscript:
//
//	cluster N [FLAG…]           start N nodes; sets RAFT_ENDPOINTS, DATA, LEADER, A, B (who follow)
//	crash N                     kill a node
//	halt N                      stop a node cleanly; the exit code must be 0
//	start N [FLAG…]             restart a node with additional flags
//	leader                      wait for a leader, and set LEADER, A and B again
//	settled N                   wait until N nodes have applied all committed entries
//	exits CODE PROGRAM ARG…     run a program that must exit with this code
//	until REGEXP PROGRAM ARG…   run a program until its output matches
//	capture NAME REGEXP         set a variable to the group of REGEXP in the last output
//	ports NAME…                 set variables to free ports
//	raft ARGS, halt-raft        start raft-node in the background, and stop it
//	sums DIR                    print every file below DIR, except locks, with a checksum
//	watch NAME ARG…             start raft-client watch in the background
//	seen NAME REGEXP            wait until the output of this watcher matches
//
// The programs are commands, too; their exit code must be 0.
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/script/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	slots := make(chan struct{}, maxScripts)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			t.Parallel()
			slots <- struct{}{}
			defer func() { <-slots }()
			runScript(t, file)
		})
	}
}

// sequential makes testscript run a script before it returns, not in parallel.
type sequential struct{ *testing.T }

func (s sequential) Parallel()                          {}
func (s sequential) Verbose() bool                      { return testing.Verbose() }
func (s sequential) Run(_ string, f func(testscript.T)) { f(s) }

func runScript(t *testing.T, file string) {
	s := &scripted{t: t, watchers: map[string]*Process{}}
	words := map[string]func(*testscript.TestScript, bool, []string){
		"cluster": s.start, "leader": s.leader, "settled": s.settled, "exits": s.exits,
		"until": s.until, "capture": s.capture, "ports": s.ports, "raft": s.raft, "watch": s.watch,
		"seen": s.seen, "halt-raft": s.haltRaft, "sums": s.sums,
	}
	for _, name := range []string{"crash", "halt", "start"} {
		words[name] = func(ts *testscript.TestScript, _ bool, args []string) { s.node(ts, name, args) }
	}
	for _, name := range []string{"raft-node", "raft-client", "tidelock"} {
		words[name] = func(ts *testscript.TestScript, _ bool, args []string) {
			s.exits(ts, false, append([]string{"0", name}, args...))
		}
	}
	params := testscript.Params{
		Files: []string{file}, Cmds: words, RequireExplicitExec: true, ContinueOnError: true,
		Setup: func(e *testscript.Env) error {
			e.Setenv("PATH", programs.dir+string(os.PathListSeparator)+e.Getenv("PATH"))
			here, err := filepath.Abs(".")
			e.Setenv("TESTDATA", filepath.Join(here, "testdata"))
			e.Setenv("EXAMPLES", filepath.Join(here, "..", "..", "..", "..", "examples"))
			e.Setenv("RAFT_TIMEOUT", fmt.Sprint(Patience/2))
			e.Setenv("ZONEINFO", os.Getenv("ZONEINFO"))
			zones := t.TempDir()
			e.Setenv("ZONES_2030A", zones)
			e.Setenv("ZONES_2025C", filepath.Join(e.Getenv("EXAMPLES"), "..", "scripting", "internal",
				"libraries", "zoneinfo-2025c.zip"))
			return errors.Join(err,
				zoneinfo.WriteFixed(zones, "2030a", map[string]int32{"Asia/Tokyo": 3600, "Asia/Newtown": 0}))
		},
	}
	if isReleased() {
		s.runReleased(params)
		return
	}
	testscript.RunT(sequential{t}, params)
}

// scripted is a running script with its cluster.
type scripted struct {
	t        *testing.T
	cluster  *Cluster
	watchers map[string]*Process
	raftNode *Process
}

func (s *scripted) start(ts *testscript.TestScript, _ bool, args []string) {
	n, err := strconv.Atoi(args[0])
	ts.Check(err)
	s.cluster = programs.Cluster(s.t, n, append([]string{"--election", steady}, args[1:]...)...)
	ts.Setenv("RAFT_ENDPOINTS", s.cluster.Endpoints())
	ts.Setenv("DATA", s.cluster.Dir)
	if isReleased() {
		s.awaitReady()
	}
	s.leader(ts, false, nil)
}

func (s *scripted) leader(ts *testscript.TestScript, _ bool, _ []string) {
	leader, n := s.cluster.Leader(s.t), core.NodeID(len(s.cluster.nodes))
	ts.Setenv("LEADER", fmt.Sprint(leader))
	ts.Setenv("A", fmt.Sprint(leader%n+1))
	ts.Setenv("B", fmt.Sprint((leader+1)%n+1))
}

func (s *scripted) settled(ts *testscript.TestScript, _ bool, args []string) {
	n, err := strconv.Atoi(args[0])
	ts.Check(err)
	s.cluster.Settled(s.t, n)
}

func (s *scripted) node(ts *testscript.TestScript, verb string, args []string) {
	id, err := strconv.Atoi(args[0])
	ts.Check(err)
	switch n := s.cluster.Node(core.NodeID(id)); verb {
	case "crash":
		n.Kill(s.t)
	case "halt":
		if code := n.Stop(s.t); code != exit.OK {
			ts.Fatalf("node %d ended with code %d", id, code)
		}
	case "start":
		n.Restart(s.t, args[1:]...)
	}
}

func (s *scripted) exits(ts *testscript.TestScript, _ bool, args []string) {
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	if isReleased() && args[1] == "raft-node" {
		args = slices.Insert(args, 1, "timeout", "20")
	}
	got := codeOf(ts, ts.Exec(args[1], args[2:]...))
	if args[1] == "timeout" && got == timedOut {
		stopReleased("a node starts where the release has refused")
	}
	if got != want {
		ts.Fatalf("%s ended with code %d, want %d", strings.Join(args[1:], " "), got, want)
	}
}

func codeOf(ts *testscript.TestScript, err error) int {
	var ended *exec.ExitError
	if errors.As(err, &ended) {
		return ended.ExitCode()
	}
	ts.Check(err)
	return 0
}

func (s *scripted) until(ts *testscript.TestScript, _ bool, args []string) {
	_, err := ts.Stdout().Write(s.poll(ts, args[0], args[1], args[2:]...))
	ts.Check(err)
}

// poll runs a program until its output matches, and returns the output.
func (s *scripted) poll(
	ts *testscript.TestScript, wanted, program string, args ...string,
) (output []byte) {
	s.awaitOutput(ts, wanted, func() string {
		command := patient(exec.Command(filepath.Join(programs.dir, program), args...))
		command.Env = append(command.Env, "RAFT_ENDPOINTS="+ts.Getenv("RAFT_ENDPOINTS"),
			"ZONEINFO="+ts.Getenv("ZONEINFO"))
		var err error
		output, err = command.Output()
		codeOf(ts, err)
		return string(output)
	})
	return output
}

func (s *scripted) capture(ts *testscript.TestScript, _ bool, args []string) {
	pattern, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	found := pattern.FindStringSubmatch(ts.ReadFile("stdout"))
	if len(found) != 2 {
		stopIfReworded(args[1])
		ts.Fatalf("%s finds %d groups", args[1], len(found))
	}
	ts.Setenv(args[0], found[1])
}

func (s *scripted) ports(ts *testscript.TestScript, _ bool, args []string) {
	for i, port := range FreePorts(s.t, len(args)) {
		ts.Setenv(args[i], fmt.Sprint(port))
	}
}

func (s *scripted) raft(ts *testscript.TestScript, _ bool, args []string) {
	words := strings.Fields(strings.Join(args, " "))
	s.raftNode = programs.Start(s.t, ts.Getenv("WORK"), "raft-node", words...)
	s.raftNode.WaitFor(s.t, "node is running")
}

func (s *scripted) haltRaft(*testscript.TestScript, bool, []string) { s.raftNode.Stop(s.t) }

func (s *scripted) sums(ts *testscript.TestScript, _ bool, args []string) {
	_, err := fmt.Fprintln(ts.Stdout(), fingerprint(s.t, ts.MkAbs(args[0])))
	ts.Check(err)
}

func (s *scripted) watch(ts *testscript.TestScript, _ bool, args []string) {
	query := []string{"query", "@changes", "null", "0", "0", "--applied", "--output", "json"}
	for _, n := range s.cluster.nodes { // makes the node keep changes, as watch does after its start
		s.poll(ts, `"first":`, "raft-client",
			append(query, "--read", "stale", "--target", fmt.Sprint(n.ID))...)
	}
	var seen struct{ Index core.Index }
	ts.Check(json.Unmarshal(s.poll(ts, `"index":`, "raft-client", query...), &seen))
	words := append([]string{"watch", "--from", fmt.Sprint(seen.Index + 1), "--endpoints",
		s.cluster.Endpoints()}, args[1:]...)
	s.watchers[args[0]] = programs.Start(s.t, s.cluster.Dir, "raft-client", words...)
}

func (s *scripted) seen(ts *testscript.TestScript, _ bool, args []string) {
	s.awaitOutput(ts, args[1], s.watchers[args[0]].Output)
}
