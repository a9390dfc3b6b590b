package whole

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestAdvisedSeeds(t *testing.T) {
	s := newSeries(t, 12)
	cured := runAdvised(s, "whole-advised", RunAdvisedSeed)
	if s.seeds >= coveringSeeds && !s.isCaught {
		checkCoverage(t, cured)
	}
}

func TestForkedSeeds(t *testing.T) {
	runAdvised(newSeries(t, 8), "whole-forked", RunForkedSeed)
}

// runAdvised runs the seeds of a scenario, and returns the findings that were cured.
func runAdvised(
	s *series, target string, run func(*testing.T, uint64, slog.Handler) AdvisedResult,
) map[string]int {
	raised, cured, done := map[string]int{}, map[string]int{}, map[string]int{}
	s.runAll(target, func(t *testing.T, seed uint64, log slog.Handler) Result {
		r := run(t, seed, log)
		add(raised, r.Raised)
		add(cured, r.Cured)
		add(done, r.Acts)
		for _, v := range r.Violations {
			rule, violation, _ := strings.Cut(v, ": ")
			s.fail(t, rule, violation)
		}
		return Result{Story: r.Story, Faults: r.Faults}
	})
	fmt.Printf("raised: %s\ncured: %s\nacts: %s\n", listed(raised), listed(cured), listed(done))
	return cured
}

// TestOlderCopyIsRefusedAtEveryStart does what a supervisor does, and the first remedy of down.
func TestOlderCopyIsRefusedAtEveryStart(t *testing.T) {
	Run(t, Options{Nodes: 3}, func(t *testing.T, c *Cluster) {
		s := &site{Host: c.Host(3)}
		w := &advisedWorld{Cluster: c, sites: map[core.NodeID]*site{3: s}}
		c.Pass(2 * time.Second)
		s.Stop()
		putBack := w.copyOf(s)
		s.Start()
		c.Pass(2 * time.Second)
		s.Stop()
		putBack()
		for start := range 3 {
			w.launch(s)
			c.Pass(2 * time.Second)
			w.reap()
			if !errors.Is(s.exit, core.ErrCorrupt) {
				t.Fatalf("start %d: got %v, want that it exits for its data", start+1, s.exit)
			}
		}
	})
}

func TestLostIncarnationsAreNotWrittenAsDamage(t *testing.T) {
	Run(t, Options{Nodes: 3}, func(t *testing.T, c *Cluster) {
		s := &site{Host: c.Host(3)}
		w := &advisedWorld{Cluster: c, sites: map[core.NodeID]*site{3: s}}
		c.Pass(2 * time.Second)
		s.Stop()
		c.check(os.Remove(filepath.Join(s.dir(), nodedir.RunsName)))
		for start := range 3 {
			w.launch(s)
			c.Pass(2 * time.Second)
			w.reap()
			if _, err := nodedir.ReadRuns(vfs.OS(), s.dir()); err != nil ||
				!errors.Is(s.exit, core.ErrCorrupt) {
				t.Fatalf("start %d: it exits with %v, and leaves a file with %v", start+1, s.exit, err)
			}
		}
	})
}

// TestAdvisedCommandsExist reads the commands of remedies from the source, since the seeds do not
// raise all findings.
func TestAdvisedCommandsExist(t *testing.T) {
	paths, err := filepath.Glob("../../../../transport/api/diagnose/*.go")
	if err != nil || paths == nil {
		t.Fatalf("got %q, %v", paths, err)
	}
	advised := regexp.MustCompile(`(?:run|look)\("((?:raft-client|tidelock) [^"]*)"`)
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range advised.FindAllStringSubmatch(string(source), -1) {
			words := strings.Fields(m[1])
			c := rootOf(words[0], connect.Env{})
			for _, word := range words[1:] {
				if name, isFlag := strings.CutPrefix(word, "--"); isFlag && !hasFlag(c, name) {
					t.Errorf("%s: %s: no flag %s", path, m[1], word)
				} else if !isFlag && c.Subcommands != nil {
					if c = c.Command(word); c == nil {
						t.Fatalf("%s: %s: no command %s", path, m[1], word)
					}
				}
			}
		}
	}
}

func hasFlag(c *cli.Command, name string) bool {
	return slices.ContainsFunc(c.Flags, func(f cli.Flag) bool {
		return slices.Contains(f.Names(), name)
	})
}

// TestOnlyReplicaWithoutItsLogIsNotAwaited has a replica that no other node can fill again.
func TestOnlyReplicaWithoutItsLogIsNotAwaited(t *testing.T) {
	Run(t, Options{Nodes: 3}, func(t *testing.T, c *Cluster) {
		c.Pass(2 * time.Second)
		c.CreateMachine("one", `return { name = "one", version = 1, commands = { f = function() end } }`,
			1)
		c.Pass(2 * time.Second)
		var census directory.Census
		c.check(c.Ask(1, directory.Request{Verb: directory.Survey}, &census))
		h := c.Host(census.Directory.Find("one", directory.Ready).Replicas[0])
		h.Stop()
		c.check(os.RemoveAll(filepath.Join(h.dir(), "wal")))
		_, err := (&advisedWorld{Cluster: c}).command([]string{"tidelock", "rejoin", h.dir()})
		c.check(err)
		h.Start()
		c.Pass(5 * time.Second)
		var own directory.Census
		c.check(c.Ask(h.ID, directory.Request{Verb: directory.Survey, Stale: true}, &own))
		if got := own.Nodes[0].Replicas; len(got) != 1 || !got[0].Damaged {
			t.Errorf("got %+v, want a damaged replica", got)
		}
	})
}
