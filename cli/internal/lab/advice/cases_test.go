package advice

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func TestWhyWithoutATokenHasARemedy(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		o.Must("user add root --role admin --no-password")
		o.Must("token create root")
		o.Must("access enable")
		o.Pass(time.Second)
		for output, want := range map[string][]string{
			"table": {"error denied: ", "at nodes 1, 2 and 3", "1. ask again with RAFT_TOKEN"},
			"json":  {`"error":"unauthenticated"`, `"healthy":false`, `"act":"log_in"`},
		} {
			y := asking{endpoints: o.known()}
			got, err := o.console.run(o.console.line(y, "cluster", "why", "--output", output))
			failed, _ := errors.AsType[*commandError](err)
			if failed == nil || failed.code != exit.Failed ||
				slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(got, part) }) {
				t.Errorf("got %s, %v\nwant exit code 1, and %q", got, err, want)
			}
		}
	})
}

// TestGatewayPassesOnTheWholeStatus asks a gateway, which itself may read only the public part.
// Seed 6600242 of the whole nodes got false findings from it.
func TestGatewayPassesOnTheWholeStatus(t *testing.T) {
	scenario{seed: 1, voters: 3, parts: "mistakes,access"}.run(t, func(o *operator) {
		for _, h := range o.known() {
			h.isUnreached = true
		}
		o.rewire()
		r, err := o.console.why(asking{hasToken: true})
		o.Check(err)
		if !strings.HasPrefix(r.Headline, "3 voters") {
			t.Errorf("got %q, want 3 voters", r.Headline)
		}
		for _, f := range r.Findings {
			if f.Severity == diagnose.Error {
				t.Errorf("got the error %s: %s", f.Cause, f.Text)
			}
		}
	})
}

func TestFailedSnapshotIsRepeatedOnceThereIsRoom(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := follower(o)
		for i := 0; h.Group().SnapshotFailure == nil; i++ {
			if i == 100 {
				o.Check(errors.New("no snapshot fails"))
			}
			h.Volume.Fill(0)
			_, _ = h.call(core.DefaultMachine, "write", 300*time.Millisecond, "0", "x")
			o.Pass(100 * time.Millisecond)
		}
		h.freeSpace()
		o.Pass(10 * time.Second) // an idle replica makes a checkpoint after 100 ticks
		if f := h.Group().SnapshotFailure; f != nil {
			t.Errorf("got %+v, want no failure", f)
		}
	})
}

func TestFullDiskIsCuredAndNotTakenForACut(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := follower(o)
		for i := 0; h.Status().Disk.State != core.DiskFull; i++ {
			if i == 100 {
				o.Check(errors.New("the disk takes all writes"))
			}
			h.Volume.Fill(0)
			_, _ = h.call(replicated, "write", 300*time.Millisecond, "0", strings.Repeat("x", 200<<10))
		}
		mustCure(o, "disk_full")
	})
}

// TestNodeThatHasMissedAnAddressCallsNobodyDown asks a node that is empty and cut off.
func TestNodeThatHasMissedAnAddressCallsNobodyDown(t *testing.T) {
	losing(1, 5).run(t, func(o *operator) {
		moved, h := o.host(1), o.host(5)
		o.end(h)
		h.wipe()
		o.end(moved)
		moved.port, moved.hasMoved = 9500, true
		o.launch(moved)
		o.Must("cluster address 1 127.0.0.1:9500 --force")
		faults.Cut(o.World, "cut it off", []core.NodeID{5}, []core.NodeID{2, 3, 4})
		o.launch(h)
		o.Pass(settleTime)
		y := asking{endpoints: []*host{h}}
		r, err := o.console.why(y)
		o.Check(err)
		if len(r.Findings) == 0 {
			t.Error("got no finding")
		}
		for _, f := range r.Findings {
			checkFinding(o, y, f)
		}
	})
}

func TestReplaySavesOnlyANamedMachineToANewFile(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h, file := holders(o, single)[0], filepath.Join(o.Dir, "one.snap")
		o.end(h)
		for _, c := range []struct{ flags, want string }{
			{"", "--save needs --on-machine"}, {"--to-end --on-machine " + single, "committed="},
			{"--on-machine " + single, "one.snap exists"},
		} {
			line := []string{"tidelock", "log", "replay", h.Dir(), "--save", file}
			got, err := o.console.run(append(line, strings.Fields(c.flags)...))
			if got += fmt.Sprint(err); !strings.Contains(got, c.want) {
				t.Errorf("%q: got %s, want %q", c.flags, got, c.want)
			}
		}
		if meta, err := backup.Verify(file); err != nil || meta.Name != single || meta.Node != h.ID {
			t.Errorf("got %+v, %v", meta, err)
		}
	})
}

func TestPushAsksOnlyTheMembersThatAnswerForItsWebhook(t *testing.T) {
	scenario{seed: 1, voters: 5, parts: "webhook-mistakes"}.run(t, func(o *operator) {
		push := func(flags ...string) error {
			words := append(o.app.push(single, withRoute("")), flags...)
			_, err := o.console.run(o.console.line(asking{endpoints: o.running()}, words...))
			return err
		}
		h := except(o.members(), holders(o, single)...)[0]
		restartWith(settings{lacksWebhook: true})(o, h)
		for _, err := range []error{push("--plan"), push()} {
			if err == nil || !strings.Contains(err.Error(), "has no [webhook.tally]") {
				t.Errorf("got %v, want a refusal", err)
			}
		}
		faults.Cut(o.World, "isolate it", []core.NodeID{h.ID}, o.IDs())
		o.Pass(settleTime)
		if err := push(); err != nil {
			t.Errorf("while the member is cut off: %v", err)
		}
	})
}

// TestOperatorMeetsAndCures has the findings that need a gateway, backups, an old feature level, a
// size limit or a node without room.
func TestOperatorMeetsAndCures(t *testing.T) {
	for _, c := range []struct{ cause, parts, strike string }{
		{"gateway", "mistakes", "leave only the gateway in reach"},
		{"nobody_answers", "advice,gateway", "end the gateway"},
		{"backup_fails", "advice,broken-backups", "break the backups"},
		{"backup_missing", "mistakes,scheduled-backups", "forget the backups"},
		{"not_upgraded", "tally,old-level", ""},
		{"machine_not_upgraded", "mistakes,old-level", "upgrade while a machine has no leader"},
		{"machine_full", "mistakes", "set a size limit too low"},
		{"stalled", "mistakes", "leave a replica no disk"},
		{"stalled", "mistakes", "leave a replica no memory"},
	} {
		t.Run(c.cause, func(t *testing.T) {
			scenario{seed: 1, voters: 4, parts: c.parts}.run(t, func(o *operator) {
				for _, p := range o.Parts {
					for _, s := range p.Strikes {
						if s.Name == c.strike && !s.Begin(o.World) {
							t.Error("the strike has no target")
						}
					}
				}
				mustCure(o, c.cause)
			})
		})
	}
}
