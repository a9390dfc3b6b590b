package whole

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// loseDisks restores some nodes from a backup, and checks a part of what tidelock restore says.
func (f *fleet) loseDisks(ids []core.NodeID, backup, want string, flags ...string) {
	f.t.Helper()
	for _, id := range f.Running() {
		f.Host(id).Kill()
	}
	f.missesMachines = true
	if said := f.Restore(ids, backup, flags...); !strings.Contains(said, want) {
		f.t.Errorf("got %s\nwant %q", said, want)
	}
	for _, id := range ids {
		f.Host(id).Start()
	}
	f.Pass(5 * time.Second)
}

func TestBackupHasEveryMachine(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.CreateMachine("shop", teller, 3)
		f.put("k", "of default")
		o.says("123", "call put k of-shop --on-machine shop", "OK")
		f.Pass(time.Second)
		check := func(ids, flags string) {
			t.Helper()
			o.exits(exit.OK, ids, "cluster snapshot save DIR/all --force"+flags, " machines=2 ")
			o.says("", "export kv --snapshot DIR/all", "of default")
			o.says("", "export kv --snapshot DIR/all --on-machine shop", "of-shop")
		}
		for _, flags := range []string{"", " --all", " --partial", " --target 2"} {
			check("123", flags)
		}
		o.says("", "export kv --snapshot DIR/all --on-machine shpo", "no backup of machine shpo")
		o.says("123", "cluster snapshot save DIR/one --on-machine default", "OK")
		o.exits(exit.Usage, "", "export kv --snapshot DIR/one --on-machine shop", "not of shop")
		f.Host(1).Kill()
		f.Host(2).Kill()
		f.Pass(10 * time.Second)
		check("3", " --from 3")
		f.Host(1).Start()
		f.Host(2).Start()
	})
}

func TestBackupIsCompleteIfTheLastMachineIsDroppedMeanwhile(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.CreateMachine("shop", teller, 1)
		connections := 0
		wrap := func(c connect.Client) connect.Client {
			if connections++; connections == 2 { // the first has saved the default machine
				o.says("1", "machine drop shop --confirm shop", "OK")
			}
			return c
		}
		got := o.runWith(new(strings.Builder), "1", "cluster snapshot save DIR/all", wrap)
		if !strings.Contains(got, "shop was dropped meanwhile") || !strings.Contains(got, "machines=1 ") {
			t.Errorf("got %s, want an archive without shop", got)
		}
		var said strings.Builder
		s := program.Streams{Out: &said, Err: &said}
		code := program.Run(t.Context(), s, restore.New(s), []string{"restore", f.Dir + "/all",
			"--cluster", "second", "--id", "1", "--data", f.Dir + "/second"})
		if code != exit.OK {
			t.Errorf("got the code %d, %s, want a restore without --partial", code, &said)
		}
	})
}

func TestBackupSaysWhatItLacks(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		o, lost := operator{y.Cluster}, y.alone[3]
		o.says("123", "cluster snapshot save DIR/one.snap --on-machine default", "OK file=")
		o.says("123", "machine restore --all DIR/one.snap", "has only one machine")
		o.says("123", "cluster snapshot save DIR/x --all --on-machine a", "do not apply")
		o.says("123", "cluster snapshot save DIR/x --partial --on-machine a", "do not apply")
		o.says("123", "cluster snapshot save DIR/x --from 3", "no file was written")
		y.Host(3).Kill()
		o.says("12", "cluster snapshot save DIR/all.tar", "it would lack "+lost+";")
		if left := must(filepath.Glob(y.Dir + "/all.tar*")); len(left) > 0 {
			t.Errorf("a failed backup has left %v", left)
		}
		o.says("12", "cluster snapshot save DIR/all.tar --partial", "machines=4 lacks=1")
		y.Check(os.Rename(y.Dir+"/all.tar.partial", y.Dir+"/all.tar"))
		var said strings.Builder
		s := program.Streams{Out: &said, Err: &said}
		code := program.Run(t.Context(), s, restore.New(s), []string{"restore", y.Dir + "/all.tar",
			"--cluster", "second", "--id", "1", "--data", y.Dir + "/second"})
		if code == exit.OK || !strings.Contains(said.String(), "add --partial") {
			t.Errorf("got the code %d, %s, want a refusal", code, &said)
		}
		y.loseDisks([]core.NodeID{1, 2, 3}, y.Dir+"/all.tar", "partial, and lacks "+lost, "--partial")
		o.says("123", "machine restore --all DIR/all.tar", "1 of 4 machines were not restored ("+lost)
		o.says("123", o.find("machine restore --all DIR/all.tar", `give it up: tidelock ([^"\n]*)`), "OK")
		if d := y.Settle(); len(d.Groups) != 3 {
			t.Errorf("got %s, want three machines", directory.Encode(d))
		}
	})
}

func TestBackupNamesAReplicaThatCanBeCopied(t *testing.T) {
	withFleet(t, 5, nil, func(t *testing.T, f *fleet) {
		f.CreateMachine("shop", teller, 3)
		o, replicas := operator{f.Cluster}, f.Settle().Find("shop", directory.Ready).Replicas
		var relays string
		for _, id := range f.Running() {
			if !slices.Contains(replicas, id) {
				relays += fmt.Sprint(id)
			}
		}
		f.Host(replicas[0]).Kill()
		f.Host(replicas[1]).Kill()
		f.Pass(10 * time.Second)
		advice := fmt.Sprintf("cluster snapshot save FILE --from %d --on-machine shop", replicas[2])
		o.says(relays, "cluster snapshot save DIR/all.tar --all --partial", advice)
		o.says(relays, strings.Replace(advice, "FILE", "DIR/shop.snap", 1), "OK file=")
		f.Host(replicas[2]).Kill()
		f.Pass(10 * time.Second)
		got := o.run(relays, "cluster snapshot save DIR/none.snap --on-machine shop")
		if !strings.Contains(got, "no replica") || strings.Contains(got, "--from") {
			t.Errorf("got %s, want no node to copy", got)
		}
		for _, id := range replicas {
			f.Host(id).Start()
		}
	})
}

func TestPartialBackupFailsAndKeepsTheCompleteOne(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		const save, strict = "cluster snapshot save DIR/all.tar", " --all --partial --strict"
		o, path := operator{y.Cluster}, y.Dir+"/all.tar"
		o.exits(exit.OK, "123", save+strict, "OK file="+path+" machines=5")
		complete := must(os.ReadFile(path))

		y.Host(3).Kill()
		o.exits(exit.Failed, "12", save+" --partial --force",
			"PARTIAL file="+path+".partial machines=4")
		o.exits(exit.Failed, "12", save+strict+" --force --output json", `all.tar.partial","machines"`)
		o.says("", "cluster snapshot inspect DIR/all.tar.partial", y.alone[3])
		if !bytes.Equal(must(os.ReadFile(path)), complete) {
			t.Error("a partial backup has replaced the complete one")
		}

		y.Check(os.Remove(path))
		o.exits(exit.Usage, "12", save+strict, "all.tar.partial exists")
		if left := must(filepath.Glob(path + "*")); len(left) != 1 {
			t.Errorf("got the files %v, want only the partial backup", left)
		}
		o.exits(exit.Failed, "12", "cluster snapshot save - --partial", "PARTIAL file=- machines=4")
	})
}

func TestBackupOfAllNeedsRightsOnEachMachine(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		y.addUser("cron", "")
		y.says("root", "1", "role grant cron operate --on-machine default", "OK")
		y.says("root", "1", "access enable", "OK")
		y.says("cron", "123", "cluster snapshot save DIR/all.tar --all",
			"on machine a; no file was written, because it would lack a, b, c and shop")
	})
}

func TestRestoreOfAllChangesNoMachine(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		o := operator{y.Cluster}
		o.says("123", "call put k old --on-machine a", "OK")
		o.says("123", "cluster snapshot save DIR/old.tar --all", "OK")
		o.says("123", "call put k new --on-machine a", "OK")
		o.says("123", "cluster snapshot save DIR/new.tar --all", "OK")
		o.says("123", "machine drop b --confirm b", "OK")
		o.says("123", "machine restore --all DIR/old.tar", "b was not restored: it was dropped after")
		o.says("123", "query get k --on-machine a", "new")
		o.says("123", "machine restore b DIR/old.tar", "OK machine=b")
		o.says("123", "machine restore z DIR/old.tar", "without a machine z")

		y.loseDisks([]core.NodeID{1, 2}, y.Dir+"/old.tar", "machine restore --all")
		o.says("12", "machine restore --all DIR/old.tar", "1 of 4 machines were not restored (shop)")
		o.says("12", "machine restore --all DIR/old.tar --replicas 1", "OK restored=1 present=3")
		o.says("12", "machine restore --all DIR/new.tar", "a machine a exists that does not come from")
		o.says("12", "query get k --on-machine a", "old")
	})
}

func TestDamageInABackupCostsOneMachine(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		o, path := operator{y.Cluster}, y.Dir+"/all.tar"
		o.says("123", "call put k precious --on-machine a", "OK")
		o.says("123", "cluster snapshot save DIR/all.tar --all", "OK")
		file := bytes.Replace(must(os.ReadFile(path)), []byte("precious"), []byte("previous"), 1)
		y.Check(os.WriteFile(path, file, 0o600))
		y.loseDisks([]core.NodeID{1, 2, 3}, path, "partial, and lacks a", "--partial")
		o.says("123", "machine restore --all DIR/all.tar", `"corrupt","message":"1 of 4 machines`)
		o.says("123", "machine restore --all DIR/all.tar", "machine drop a --unrestored --confirm a")
		o.says("123", "query get k --on-machine shop", "(nil)")
	})
}

func TestScheduledBackupsKnowOfLaterDropsAndCreations(t *testing.T) {
	dir := t.TempDir()
	withFleet(t, 3, func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Minute}
	}, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.CreateMachine("gone", teller, 1)
		f.CreateMachine("again", teller, 1)
		f.Pass(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + 2*time.Second)))
		o.says("123", "machine drop gone --confirm gone", "OK")
		f.CreateMachine("late", teller, 3)
		f.Pass(21 * time.Second) // two rounds of the machines' backups
		o.says("123", "machine drop again --confirm again", "OK")
		f.Settle()
		f.CreateMachine("again", teller, 1)
		f.Pass(time.Second)
		url := "file://" + dir + "/" + must(archive.List(t.Context(), archive.Dir(dir)))[0].Name
		f.loseDisks([]core.NodeID{1, 2, 3}, "file://"+dir, "(again and late)")
		o.says("123", "machine restore --all "+url, "gone was dropped later, and is left out")
		o.says("123", "machine restore --all "+url, "1 of 2 machines were not restored (again)")
		o.says("123", "machine restore --all file://"+dir+"/machines/late", "--all needs the URL")
		if d := f.Settle(); len(d.Groups) != 1 || len(d.Find("late", directory.Ready).Replicas) != 3 {
			t.Errorf("got %s, want only the machine late", directory.Encode(d))
		}
	})
}

func TestTransferOfAMachineLasts(t *testing.T) {
	withFleet(t, 4, nil, func(t *testing.T, f *fleet) {
		g := f.CreateMachine("shop", teller, 3)
		far := hosting{f.Cluster}.outside(g)[0]
		y := guarded(f)
		y.addUser("ann", "--role write")
		transfer := func(user string, to any, want string) {
			t.Helper()
			y.says(user, fmt.Sprint(far), fmt.Sprint("cluster transfer --on-machine shop ", to), want)
		}
		leader := func() core.NodeID {
			return must(f.Host(g.Replicas[0]).Machine(t.Context(), "shop")).Status().Groups[0].Leader
		}
		for _, to := range append(g.Replicas, g.Replicas[2]) {
			transfer("root", to, fmt.Sprintf("OK leader=%d ", to))
			f.Pass(11 * time.Second)
			if leader() != to { // two sweeps of the reconciler
				t.Errorf("node %d leads, want %d", leader(), to)
			}
		}
		transfer("ann", g.Replicas[0], "forbidden")
		transfer("root", far, "is not a member")
		transfer("root", "", "OK leader=")
		if leader() == g.Replicas[2] {
			t.Errorf("node %d still leads", leader())
		}
		transfer("root", "--plan", "nothing was changed; the plan is:\nleader")
		if got := f.Host(1).Group().Leader; got != 1 {
			t.Errorf("node %d leads the default machine, want 1", got)
		}
	})
}
