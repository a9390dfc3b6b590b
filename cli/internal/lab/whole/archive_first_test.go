package whole

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// archivingTo returns the configuration that archives the log in the directory that *dir names.
func archivingTo(dir *string) func(*server.Config) {
	return func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(*dir), Every: time.Hour, LogLag: time.Second}
	}
}

func TestAdvisedRestoreOfAMachineBringsBackWhatItsSurvivorLacks(t *testing.T) {
	dir := t.TempDir()
	withHosting(t, Options{Nodes: 5, Adjust: archivingTo(&dir)}, func(t *testing.T, h hosting) {
		a, o := h.CreateMachine("a", adder, 3), operator(h)
		other, survivor := h.outside(a)[0], h.Host(a.Replicas[0])
		h.add(other, "a", 1)
		h.Pass(11 * time.Second)
		survivor.Stop()
		h.Pass(5 * time.Second)
		h.add(other, "a", 2)
		h.Pass(3 * time.Second)
		for _, id := range a.Replicas[1:] {
			h.Host(id).Kill()
		}
		survivor.Start()
		h.Pass(10 * time.Second)

		const all = "12345"
		for _, line := range []string{
			"cluster recover --on-machine a --plan", "cluster recover --on-machine * --plan",
		} {
			o.says(all, line, "the archive reaches further")
			o.says(all, line, "drop nothing, and recover): tidelock restore file://"+dir+" --plan\n")
			if plan := o.run(all, line); strings.Contains(plan, "machine drop") {
				t.Errorf("got %s, want no drop", plan)
			}
		}
		_, told, _ := strings.Cut(o.run(all, "cluster why"), "machine_no_quorum")
		before, told, _ := strings.Cut(told, "file://"+dir+" --plan\n")
		holders := fmt.Sprintf("only nodes %d, %d and %d have):\n", a.Replicas[0], a.Replicas[1],
			a.Replicas[2])
		if !strings.Contains(before, holders) || strings.Contains(before, "--force") {
			t.Errorf("got %s, want the holders, and the test as the first step", before)
		}
		steps := commandsBeforeRecovery(told)
		if len(steps) != 3 || !strings.HasSuffix(steps[2][1], "--replicas 3") {
			t.Fatalf("got %s, want a removal, a drop and a restore", told)
		}
		for _, step := range steps {
			o.says(all, step[1], "OK")
		}
		h.Pass(time.Second)
		h.wantSum("a", 2)
	})
}

// commandsBeforeRecovery returns the commands in a part of a finding, each as its submatch 1.
func commandsBeforeRecovery(told string) [][]string {
	told, _, _ = strings.Cut(told, "cluster recover")
	return regexp.MustCompile(`tidelock (.*?)( --endpoints.*)?\n`).FindAllStringSubmatch(told, -1)
}

func TestAdvisedRestoreTakesTheArchivedLogOfItsOwnCluster(t *testing.T) {
	for name, c := range map[string]struct {
		replicas    int
		hasStranger bool
	}{
		"the only replica is lost":        {1, false},
		"another cluster has saved there": {3, true},
		"both":                            {1, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, ofStranger := t.TempDir(), t.TempDir()
			if c.hasStranger {
				Run(t, Options{Seed: 77, Nodes: 3, Adjust: archivingTo(&ofStranger)},
					func(_ *testing.T, stranger *Cluster) { stranger.Pass(30 * time.Second) })
			}
			withHosting(t, Options{Nodes: 5, Adjust: archivingTo(&dir)}, func(t *testing.T, h hosting) {
				a, o := h.CreateMachine("a", adder, c.replicas), operator(h)
				survivors, lost := a.Replicas[:c.replicas/2], a.Replicas[c.replicas/2:]
				other := h.outside(a)[0]
				h.add(other, "a", 1)
				h.Pass(30 * time.Second)
				// Two clusters of release 0.9 could save to one URL, and recorded no owner.
				h.Check(os.RemoveAll(ofStranger + "/owner"))
				h.Check(os.CopyFS(dir, os.DirFS(ofStranger)))
				for _, id := range survivors {
					h.Host(id).Stop()
				}
				h.Pass(5 * time.Second)
				h.add(other, "a", 2)
				h.Pass(3 * time.Second)
				for _, id := range lost {
					h.Host(id).Kill()
				}
				for _, id := range survivors {
					h.Host(id).Start()
				}
				h.Pass(10 * time.Second)

				_, told, _ := strings.Cut(o.run("12345", "cluster why"), "is lost for good")
				told, _, _ = strings.Cut(told, "More: ")
				steps := commandsBeforeRecovery(told)
				var out strings.Builder
				s := program.Streams{Out: &out, Err: &out}
				if program.Run(t.Context(), s, restore.New(s), strings.Fields(steps[0][1])) != exit.OK {
					t.Fatalf("%s: got %s", steps[0][1], &out)
				}
				for _, step := range steps[1:] {
					o.says("12345", step[1], "OK")
				}
				h.Pass(time.Second)
				h.wantSum("a", 2)
			})
		})
	}
}

func TestPlansOfStoppedNodesNameTheArchive(t *testing.T) {
	dir := t.TempDir() + "/backups"
	withFleet(t, 3, archivingTo(&dir), func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.Pass(30 * time.Second)
		f.Host(2).Stop()
		f.put("k", "late")
		f.Pass(3 * time.Second)
		f.Host(1).Stop()
		f.Host(3).Stop()
		line := "cluster recover " + f.Host(2).Dir() + " --plan"
		o.says("2", line, "the archive reaches further")
		o.says("2", line, " --plan\nfirst   then stop all nodes\n")
		o.says("2", line, "tidelock restore file://"+dir+"\n")
		current := "cluster recover " + f.Host(3).Dir() + " --plan"
		o.says("3", current, dir+", the archive has no later writes")
		f.Check(os.Rename(dir, dir+".away"))
		o.says("3", current, "the archive may reach further")
	})
}

func TestPlanDoubtsTheBackupBeneathAMountPoint(t *testing.T) {
	dir := t.TempDir() + "/backups"
	withFleet(t, 3, archivingTo(&dir), func(t *testing.T, f *fleet) {
		f.Pass(30 * time.Second)
		f.Check(os.Rename(dir, dir+".volume"))
		f.Check(os.Mkdir(dir, 0o700))
		f.Pass(30 * time.Second)
		for id := core.NodeID(1); id <= 3; id++ {
			f.Host(id).Stop()
		}
		operator{f.Cluster}.says("2", "cluster recover "+f.Host(2).Dir()+" --plan",
			"the archive may reach further than")
	})
}

func TestLostBackupOutlastsRestartsButNotItsURL(t *testing.T) {
	dir := t.TempDir() + "/backups"
	withFleet(t, 3, archivingTo(&dir), func(t *testing.T, f *fleet) {
		restart := func(between func()) {
			for id := core.NodeID(1); id <= 3; id++ {
				f.Host(id).Stop()
			}
			between()
			for id := core.NodeID(1); id <= 3; id++ {
				f.Host(id).Start()
			}
			f.Pass(30 * time.Second)
		}
		o := operator{f.Cluster}
		f.Pass(30 * time.Second)
		restart(func() {})
		f.wantCauses("")
		restart(func() { f.Check(os.RemoveAll(dir)) })
		o.says("123", "cluster why", "warning backup_lost")
		restart(func() {})
		o.says("123", "cluster why", "warning backup_lost")
		restart(func() { dir += "2" })
		f.wantCauses("")
	})
}
