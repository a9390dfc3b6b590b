package advice

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// TestRemediesLeadToTheNewestCopy removes two of the three nodes of a machine. Each case has the
// replica that misses the last writes, and the number of removed nodes that return by themselves.
func TestRemediesLeadToTheNewestCopy(t *testing.T) {
	for seed, c := range []struct{ behind, back int }{{0, 2}, {0, 1}, {0, 0}, {1, 2}, {2, 0}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			losing(uint64(seed), 5).run(t, func(o *operator) {
				all := holders(o, replicated)
				o.end(all[c.behind])
				o.Pass(settleTime)
				for range 3 {
					_ = o.tally.writeAll(time.Second, 0) // the machine with one replica may be down
				}
				o.Pass(2 * time.Second)
				o.end(all[1])
				o.end(all[2])
				o.launch(all[0])
				o.Pass(5 * time.Second)
				for _, h := range all[1:] {
					o.remove(h)
				}
				for _, h := range all[1:][:c.back] {
					o.launch(h)
				}
				o.tally.observe()
				want := o.tally.acknowledged[replicated]
				o.cure() // which sets acknowledged to what the machine has
				if got := o.tally.acknowledged[replicated]; got < want {
					t.Errorf("got %d of %d writes, though all logs can be read", got, want)
				}
			})
		})
	}
}

func TestDirectoryWithoutItsIdentityIsDamaged(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"missing": os.Remove,
		"empty":   func(path string) error { return os.Truncate(path, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			losing(1, 3).run(t, func(o *operator) {
				h := holders(o, single)[0]
				o.end(h)
				o.Check(lose(filepath.Join(h.Dir(), nodedir.IdentityName)))
				o.launch(h)
				if !errors.Is(h.exit, core.ErrCorrupt) {
					t.Errorf("the node exits with %v, want damage", h.exit)
				}
				f := aboutDirectory(o, h)
				last := f.Remedies[len(f.Remedies)-1]
				if f.Cause != "damaged" || strings.Contains(fmt.Sprint(f), "node 0") ||
					last.Steps[0].Act != "start_empty" || !slices.Contains(last.Steps[0].Flags, "--join") ||
					last.Loses == nil || !slices.Equal(last.Loses.Machines, []string{single}) {
					t.Errorf("got %+v", f)
				}
				killAll(o)
				if f := aboutDirectory(o, h); strings.Contains(fmt.Sprint(f), "start_empty") {
					t.Errorf("without the other nodes: got %+v", f)
				}
			})
		})
	}
}

func TestRejoinNamesTheMachinesThatNoOtherNodeHas(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := holders(o, single)[0]
		want := func(machines ...string) {
			t.Helper()
			f := aboutDirectory(o, h)
			i := slices.IndexFunc(f.Remedies, func(r diagnose.Remedy) bool {
				return slices.Contains(r.Steps[0].Command, "rejoin")
			})
			if i < 0 || f.Remedies[i].Loses == nil || !slices.Equal(f.Remedies[i].Loses.Machines, machines) {
				t.Errorf("got %+v, want a rejoin that names %v", f, machines)
			}
		}
		o.end(h)
		o.Check(os.RemoveAll(filepath.Join(h.Dir(), "wal")))
		want(single)
		killAll(o)
		want(core.DefaultMachine, single, replicated)
	})
}

func TestDamagedNodeCanBeRemovedAsAdvised(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := except(o.members(), holders(o, single)...)[0]
		o.end(h)
		o.Check(os.RemoveAll(filepath.Join(h.Dir(), "wal")))
		o.Pass(settleTime)
		f := aboutDirectory(o, h)
		remove := f.Remedies[len(f.Remedies)-1].Steps[1].Command
		if out, err := o.console.run(remove); err != nil || !slices.Contains(remove, "remove") {
			t.Errorf("%q: got %s, %v", remove, out, err)
		}
	})
}

// TestRepairOfOneReplicaKeepsTheOthers has a copy of the directory that lacks the last write of
// another machine than the damaged one.
func TestRepairOfOneReplicaKeepsTheOthers(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h, group := holders(o, single)[0], o.Directory().Find(replicated, directory.Ready).ID
		for len(faults.SnapshotsOf(o.World, h.ID, group)) == 0 {
			o.Check(o.tally.writeAll(time.Second, 0))
		}
		other := except(o.members(), h)[0]
		o.end(other)
		o.Pass(5 * time.Second)
		o.remove(other)
		o.end(h)
		o.damage(h, faults.Damages[1], true, faults.SnapshotsOf(o.World, h.ID, group)...)
		o.Pass(settleTime)
		before := o.tally.acknowledged[single]
		_ = o.tally.writeAll(time.Second, 0)
		if o.tally.acknowledged[single] == before { // the other machine fails
			o.Check(errors.New("the machine with one replica takes no write"))
		}
		o.cure()
		if acts := o.judge(ruleKept).Verdict().Judged; acts["act replace_file"] != 1 {
			t.Errorf("got %v, want that the file is replaced", acts)
		}
	})
}

func TestLinkOfALearnerWithAReplicaIsChecked(t *testing.T) {
	scenario{seed: 1, voters: 2, parts: "learner"}.run(t, func(o *operator) {
		faults.Cut(o.World, "cut a link", []core.NodeID{follower(o).ID}, []core.NodeID{3})
		o.Pass(settleTime)
		mustCure(o, "partition")
	})
}

// TestMachineIsSavedFromANodeThatHadJoined recovers the cluster while only a removed node has a
// machine.
func TestMachineIsSavedFromANodeThatHadJoined(t *testing.T) {
	losing(1, 5).run(t, func(o *operator) {
		h := holders(o, single)[0]
		o.end(h)
		h.Join = true
		o.Pass(5 * time.Second)
		o.remove(h)
		for _, lost := range o.members()[:2] {
			o.end(lost)
			lost.wipe()
		}
		mustCure(o, "machine_no_quorum")
	})
}

func TestDirectoryIsComparedWithWhatItsPeersHaveSeen(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := o.host(3)
		want := func(cause, act string) {
			t.Helper()
			for _, when := range []string{"before", "after"} {
				f, hasAct := aboutDirectory(o, h), func(s diagnose.Step) bool { return s.Act == act }
				if f.Cause != cause || !slices.ContainsFunc(f.Remedies[0].Steps, hasAct) {
					t.Errorf("%s a start: got %+v, want %s and %s", when, f, cause, act)
				}
				if cause != "down" {
					o.launch(h)
				}
			}
			o.Pass(settleTime)
			o.reap()
		}
		o.end(h)
		want("down", "start_node")
		putBack := o.copyDisk(h)
		o.launch(h)
		o.Pass(settleTime)
		o.end(h)
		putBack()
		want("set_back", "put_back")
		o.Check(os.Remove(filepath.Join(h.Dir(), nodedir.RunsName)))
		want("damaged", "replace_file")
		h.isHarmed = true
		o.cure()
	})
}

func TestOnlyReplicaIsOpenedAfterItsRecordWasLost(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := holders(o, single)[0]
		o.end(h)
		o.damage(h, faults.Damages[1], false, nodedir.ReplicasName)
		mustCure(o, "damaged")
	})
}

// TestRemovedNodeSavesItsOnlyCopy has a node that returns without knowing what it has committed.
func TestRemovedNodeSavesItsOnlyCopy(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := holders(o, single)[0]
		o.Check(o.tally.writeAll(time.Second, 0))
		o.end(h)
		o.Pass(5 * time.Second)
		o.remove(h)
		o.launch(h)
		o.Pass(settleTime)
		o.reboot(h) // now it starts as a removed node
		mustCure(o, "removed")
		if o.tally.givenUp != nil {
			t.Errorf("the remedies have given up %q", o.tally.givenUp)
		}
	})
}

// TestOnlyCopyOfARemovedNodeLosesNothing saves a machine from a node that runs, and from one that
// has stopped.
func TestOnlyCopyOfARemovedNodeLosesNothing(t *testing.T) {
	for _, runs := range []bool{true, false} {
		losing(1, 3).run(t, func(o *operator) {
			h := holders(o, single)[0]
			o.Check(o.tally.writeAll(time.Second, 0))
			o.end(h)
			o.Pass(5 * time.Second)
			o.remove(h)
			if runs {
				o.launch(h)
			}
			o.Pass(settleTime)
			o.raised, o.next = map[string]bool{}, &asking{endpoints: o.known(), hasToken: true}
			findings, _ := o.ask(false)
			if next := fmt.Sprint(findings[0].Remedies[0].Lines()); !strings.Contains(next, "save") {
				t.Errorf("runs %t: got %s", runs, next)
			}
			mustCure(o, "machine_no_quorum")
			if n := o.judge(ruleKept).Verdict().Judged["rescues"]; o.tally.givenUp != nil || runs && n == 0 {
				t.Errorf("runs %t: %q is given up, after %d checks", runs, o.tally.givenUp, n)
			}
		})
	}
}

// TestHalfOfTheVotersHaveAllWrites loses two voters of four, which are no majority.
func TestHalfOfTheVotersHaveAllWrites(t *testing.T) {
	losing(1, 4).run(t, func(o *operator) {
		destroy(o, except(o.members(), holders(o, single)...)[:2]...)
		mustCure(o, "no_quorum")
		if slices.Contains(o.tally.givenUp, core.DefaultMachine) {
			t.Errorf("the remedies have given up %q", o.tally.givenUp)
		}
	})
}
