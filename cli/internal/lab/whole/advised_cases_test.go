package whole

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// withAdvice runs a test on healthy nodes that have the machines of the operator's seeds.
func withAdvice(t *testing.T, seed uint64, voters int, test func(*testing.T, *advisedWorld)) {
	withLearners(t, seed, voters, 0, test)
}

func withLearners(
	t *testing.T, seed uint64, voters, learners int, test func(*testing.T, *advisedWorld),
) {
	w := &advisedWorld{
		r: rand.New(rand.NewPCG(seed, 46)), sites: map[core.NodeID]*site{},
		acknowledged: map[string]int{}, written: map[string][]write{},
	}
	w.Acts = map[string]int{}
	defer func() {
		if t.Failed() || *verbose {
			t.Log(w.story.String())
		}
	}()
	o := Options{Seed: seed, Script: tally, Adjust: w.adjust, Latency: time.Millisecond}
	Run(t, o, func(t *testing.T, c *Cluster) {
		w.Cluster, w.start = c, time.Now()
		defer w.reap()
		w.issuer.Rotate("a")
		defer w.serve(rules.IssuerAddr, &w.issuer)()
		w.begin(voters, learners)
		w.checkQuiet()
		test(t, w)
		for _, v := range w.Violations {
			t.Errorf("rule %s", v)
		}
	})
}

// holders returns the hosts with a replica of a machine.
func (w *advisedWorld) holders(name string) (list []*site) {
	for _, id := range w.Directory().Find(name, directory.Ready).Replicas {
		list = append(list, w.sites[id])
	}
	return list
}

// TestRemediesLeadToTheNewestCopy removes two of the three nodes of a machine. Each case has the
// replica that misses the last writes, and the number of removed nodes that return by themselves.
func TestRemediesLeadToTheNewestCopy(t *testing.T) {
	for seed, c := range []struct{ behind, back int }{{0, 2}, {0, 1}, {0, 0}, {1, 2}, {2, 0}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			withAdvice(t, uint64(seed), 5, func(t *testing.T, w *advisedWorld) {
				all := w.holders("all")
				w.end(all[c.behind])
				w.Pass(settleTime)
				for range 3 {
					_ = w.writeAll(time.Second) // the machine with one replica may be down
				}
				w.Pass(2 * time.Second)
				w.end(all[1])
				w.end(all[2])
				w.launch(all[0])
				w.Pass(5 * time.Second)
				for _, s := range all[1:] {
					s.isRemoved = true
					w.must("cluster", "remove", fmt.Sprint(s.ID), "--force")
				}
				for _, s := range all[1:][:c.back] {
					w.launch(s)
				}
				if _, isCured := w.operate(); !isCured {
					return
				}
				w.checkWrites(maps.Clone(w.acknowledged))
				if w.givenUp != nil {
					t.Errorf("writes to %q were given up, though all logs can be read", w.givenUp)
				}
			})
		})
	}
}

// aboutDirectory returns the finding of why about the directory of a node.
func (w *advisedWorld) aboutDirectory(s *site) diagnose.Finding {
	w.Pass(settleTime)
	r, err := w.why(asking{endpoints: w.known(), data: s})
	w.check(err)
	return r.Findings[0]
}

func TestDirectoryWithoutItsIdentityIsDamaged(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"missing": os.Remove,
		"empty":   func(path string) error { return os.Truncate(path, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
				s := w.holders("one")[0]
				w.end(s)
				w.check(lose(filepath.Join(s.dir(), nodedir.IdentityName)))
				w.launch(s)
				if !errors.Is(s.exit, core.ErrCorrupt) {
					t.Fatalf("the node exits with %v, want damage", s.exit)
				}
				f := w.aboutDirectory(s)
				last := f.Remedies[len(f.Remedies)-1]
				if f.Cause != "damaged" || strings.Contains(fmt.Sprint(f), "node 0") ||
					last.Steps[0].Act != "start_empty" || !slices.Contains(last.Steps[0].Flags, "--join") ||
					last.Loses == nil || !slices.Equal(last.Loses.Machines, []string{"one"}) {
					t.Errorf("got %+v", f)
				}
				w.killAll(nil)
				if f := w.aboutDirectory(s); strings.Contains(fmt.Sprint(f), "start_empty") {
					t.Errorf("without the other nodes: got %+v", f)
				}
			})
		})
	}
}

func TestRejoinNamesTheMachinesThatNoOtherNodeHas(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		s := w.holders("one")[0]
		want := func(machines ...string) {
			t.Helper()
			f := w.aboutDirectory(s)
			i := slices.IndexFunc(f.Remedies, func(r diagnose.Remedy) bool {
				return slices.Contains(r.Steps[0].Command, "rejoin")
			})
			if i < 0 || f.Remedies[i].Loses == nil || !slices.Equal(f.Remedies[i].Loses.Machines, machines) {
				t.Errorf("got %+v, want a rejoin that names %v", f, machines)
			}
		}
		w.end(s)
		w.check(os.RemoveAll(filepath.Join(s.dir(), "wal")))
		want("one")
		w.killAll(nil)
		want(core.DefaultMachine, "all", "one")
	})
}

func TestDamagedNodeCanBeRemovedAsAdvised(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		s := except(w.members(), w.holders("one")...)[0]
		w.end(s)
		w.check(os.RemoveAll(filepath.Join(s.dir(), "wal")))
		w.Pass(settleTime)
		f := w.aboutDirectory(s)
		remove := f.Remedies[len(f.Remedies)-1].Steps[1].Command
		if out, err := w.command(remove); err != nil || !slices.Contains(remove, "remove") {
			t.Errorf("%q: got %s, %v", remove, out, err)
		}
	})
}

// cure has the operator cure the faults, and returns the causes that were reported.
func (w *advisedWorld) cure() map[string]bool {
	kept := w.onDisks()
	raised, isCured := w.operate()
	if isCured {
		w.checkWrites(kept)
	}
	return raised
}

// except returns the hosts of a list without some.
func except(list []*site, some ...*site) []*site {
	return slices.DeleteFunc(list, func(s *site) bool { return slices.Contains(some, s) })
}

// TestRepairOfOneReplicaKeepsTheOthers has a copy of the directory that lacks the last write of
// another machine than the damaged one.
func TestRepairOfOneReplicaKeepsTheOthers(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		s, group := w.holders("one")[0], w.Directory().Find("all", directory.Ready).ID
		for w.snapshotsOf(s, group) == nil {
			w.check(w.writeAll(time.Second))
		}
		other := except(w.members(), s)[0]
		w.end(other)
		w.Pass(5 * time.Second)
		other.isRemoved = true
		w.must("cluster", "remove", fmt.Sprint(other.ID), "--force")
		w.end(s)
		paths := w.snapshotsOf(s, group)
		w.keepCopies(s, paths)
		for _, path := range paths {
			w.check(os.Truncate(path, 1))
		}
		s.isHarmed = true
		w.launch(s)
		w.Pass(settleTime)
		before := w.acknowledged["one"]
		_ = w.writeAll(time.Second)
		if w.acknowledged["one"] == before { // the machine all fails
			t.Fatal("the machine one takes no write")
		}
		w.cure()
		if w.Acts["replace_file"] != 1 {
			t.Errorf("got the acts %v, want that the file is replaced", w.Acts)
		}
	})
}

func TestLinkOfALearnerWithAReplicaIsChecked(t *testing.T) {
	withLearners(t, 1, 2, 1, func(t *testing.T, w *advisedWorld) {
		follower := w.sites[3-w.sites[1].Group().Leader]
		w.setCuts([]cutLink{{follower.ID, 3}, {3, follower.ID}})
		w.Pass(settleTime)
		if raised := w.cure(); !raised["partition"] {
			t.Errorf("got %v, want partition", raised)
		}
	})
}

// TestMachineIsSavedFromANodeThatHadJoined recovers the cluster while only a removed node has a
// machine.
func TestMachineIsSavedFromANodeThatHadJoined(t *testing.T) {
	withAdvice(t, 1, 5, func(t *testing.T, w *advisedWorld) {
		s := w.holders("one")[0]
		w.end(s)
		s.Join, s.isRemoved = true, true
		w.Pass(5 * time.Second)
		w.must("cluster", "remove", fmt.Sprint(s.ID), "--force")
		for _, lost := range w.members()[:2] {
			w.end(lost)
			lost.wipe()
		}
		if raised := w.cure(); !raised["other_history"] {
			t.Errorf("got %v, want other_history", raised)
		}
	})
}

func TestDirectoryIsComparedWithWhatItsPeersHaveSeen(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		s := w.sites[3]
		want := func(cause, act string) {
			t.Helper()
			for _, when := range []string{"before", "after"} {
				if f := w.aboutDirectory(s); f.Cause != cause || f.Remedies[0].Steps[0].Act != act {
					t.Errorf("%s a start: got %+v, want %s and %s", when, f, cause, act)
				}
				if cause != "down" {
					w.launch(s)
				}
			}
			w.Pass(settleTime)
			w.reap()
		}
		w.end(s)
		want("down", "start_node")
		putBack := w.copyOf(s)
		w.launch(s)
		w.Pass(settleTime)
		w.end(s)
		putBack()
		want("set_back", "put_back")
		w.check(os.Remove(filepath.Join(s.dir(), nodedir.RunsName)))
		want("damaged", "replace_file")
		s.isHarmed = true
		w.cure()
	})
}

func TestWhyWithoutATokenHasARemedy(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		w.must("user", "add", "root", "--role", "admin", "--no-password")
		w.must("token", "create", "root")
		w.must("access", "enable")
		w.Pass(time.Second)
		for output, want := range map[string][]string{
			"table": {"error denied: node 1, node 2, node 3 could not", "next  ask again with RAFT_TOKEN"},
			"json":  {`"error":"unauthenticated"`, `"healthy":false`, `"act":"log_in"`},
		} {
			y := asking{endpoints: w.known()}
			got, err := w.command(w.flags(y, "cluster", "why", "--output", output))
			failed, _ := errors.AsType[*failedCommand](err)
			if failed == nil || failed.code != exit.Failed ||
				slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(got, part) }) {
				t.Errorf("got %s, %v\nwant exit code 1, and %q", got, err, want)
			}
		}
	})
}

func TestFailedSnapshotIsRepeatedOnceThereIsRoom(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		s := w.sites[w.sites[1].Group().Leader%3+1]
		for i := 0; s.Group().SnapshotFailure == nil; i++ {
			if i == 100 {
				t.Fatal("no snapshot fails")
			}
			s.fill()
			_, _ = s.call(core.DefaultMachine, "write", 300*time.Millisecond, "0", "x")
			w.Pass(100 * time.Millisecond)
		}
		s.freeSpace()
		w.Pass(10 * time.Second) // an idle replica makes a checkpoint after 100 ticks
		if f := s.Group().SnapshotFailure; f != nil {
			t.Errorf("got %+v, want no failure", f)
		}
	})
}

func TestFullDiskIsCuredAndNotTakenForACut(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		s := w.sites[w.sites[1].Group().Leader%3+1]
		s.isFilled, s.wasFilled = true, true
		for i := 0; s.Status().Disk.State != core.DiskFull; i++ {
			if i == 100 {
				t.Fatal("the disk takes all writes")
			}
			s.fill()
			_, _ = s.call("all", "write", 300*time.Millisecond, "0", strings.Repeat("x", 40<<10))
		}
		if raised := w.cure(); !raised["disk_full"] {
			t.Errorf("got %v, want disk_full", raised)
		}
	})
}

// TestNodeThatHasMissedAnAddressCallsNobodyDown asks a node that is empty and cut off.
func TestNodeThatHasMissedAnAddressCallsNobodyDown(t *testing.T) {
	withAdvice(t, 1, 5, func(t *testing.T, w *advisedWorld) {
		moved, s := w.sites[1], w.sites[5]
		w.end(s)
		s.wipe()
		w.end(moved)
		moved.port, moved.hasMoved = 9500, true
		w.launch(moved)
		w.must("cluster", "address", "1", "127.0.0.1:9500", "--force")
		w.setCuts([]cutLink{{2, 5}, {3, 5}, {4, 5}, {5, 2}, {5, 3}, {5, 4}})
		w.launch(s)
		w.Pass(settleTime)
		y := asking{endpoints: []*site{s}}
		r, err := w.why(y)
		w.check(err)
		if len(r.Findings) == 0 {
			t.Error("got no finding")
		}
		for _, f := range r.Findings {
			w.judge(y, f)
		}
	})
}

func TestReplaySavesOnlyANamedMachineToANewFile(t *testing.T) {
	withAdvice(t, 1, 3, func(t *testing.T, w *advisedWorld) {
		s, file := w.holders("one")[0], filepath.Join(w.Dir, "one.snap")
		w.end(s)
		for _, c := range []struct{ flags, want string }{
			{"", "--save needs --on-machine"}, {"--on-machine one", "committed=yes"},
			{"--on-machine one", "one.snap exists"},
		} {
			line := []string{"tidelock", "log", "replay", s.dir(), "--save", file}
			got, err := w.command(append(line, strings.Fields(c.flags)...))
			if got += fmt.Sprint(err); !strings.Contains(got, c.want) {
				t.Errorf("%q: got %s, want %q", c.flags, got, c.want)
			}
		}
		if meta, err := backup.Verify(file); err != nil || meta.Name != "one" || meta.Node != s.ID {
			t.Errorf("got %+v, %v", meta, err)
		}
	})
}

// TestKeptAdvisedSeeds runs seeds in which a restore has lacked space, a member has exited when a
// node of the old history ran, and an old address was taken for a cut.
func TestKeptAdvisedSeeds(t *testing.T) {
	for _, seed := range []uint64{137, 577, 609} {
		if r := RunAdvisedSeed(t, seed, nil); r.Violations != nil {
			t.Errorf("%q\n%s", r.Violations, r.Story)
		}
	}
}

// TestKeptForkedSeeds runs seeds in which a resync has replayed entries of the other side, and
// has lacked the endpoint of its node.
func TestKeptForkedSeeds(t *testing.T) {
	for _, seed := range []uint64{20, 27, 43} {
		if r := RunForkedSeed(t, seed, nil); r.Violations != nil {
			t.Errorf("%q\n%s", r.Violations, r.Story)
		}
	}
}
