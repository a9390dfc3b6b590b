package whole

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// location is a cluster of one node with the machine shop. It backs up to the same directory after
// each restore.
type location struct {
	*fleet
	o        operator
	dir, url string
}

// withLocation runs a test with an archived log, and without one.
func withLocation(t *testing.T, test func(t *testing.T, l location, hasLog bool)) {
	for name, lag := range map[string]time.Duration{"log": time.Second, "no log": 0} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			withFleet(t, 1, func(c *server.Config) {
				c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: 20 * time.Second, LogLag: lag}
			}, func(t *testing.T, f *fleet) {
				f.CreateMachine("shop", teller, 1)
				f.missesMachines = true
				test(t, location{f, operator{f.Cluster}, dir, "file://" + dir}, lag != 0)
			})
		})
	}
}

// write stores a word in both machines, and waits for their backups.
func (l location) write(word string) {
	l.t.Helper()
	l.put("k", "default-"+word)
	l.o.says("1", "call put k shop-"+word+" --on-machine shop", "OK")
	l.Pass(42 * time.Second)
}

// restore loses the node, and restores both machines.
func (l location) restore(from string) {
	l.t.Helper()
	l.loseDisks([]core.NodeID{1}, from, "machine restore --all")
	l.o.says("1", "machine restore --all "+l.url, "OK restored=1")
}

// want checks the word that the URL has for both machines.
func (l location) want(moment, word string) {
	l.t.Helper()
	line := "query get k --from " + l.url + " --at " + moment
	l.o.says("", line, "default-"+word)
	l.o.says("", line+" --on-machine shop", "shop-"+word)
}

// newest returns the backup of the default machine that was made last.
func (l location) newest() archive.Backup {
	return must(archive.List(l.t.Context(), archive.Dir(l.dir)))[0]
}

// backUpAgain copies a backup, as if its cluster had made it now. It returns the path of the copy.
func (l location) backUpAgain(b archive.Backup) string {
	again := filepath.Join(l.dir, time.Now().UTC().Format("20060102T150405.000Z")+
		b.Name[strings.Index(b.Name, "-"):])
	for _, extension := range []string{"", ".sha256"} {
		l.Check(os.Link(filepath.Join(l.dir, b.Name)+extension, again+extension))
	}
	return again
}

// move moves the files of a history of the default machine from one directory to another.
func (l location) move(history, from, to string) {
	for _, folder := range []string{"", "log", "directory"} {
		l.Check(os.MkdirAll(filepath.Join(to, folder), 0o700))
		for _, path := range must(filepath.Glob(filepath.Join(from, folder, "*"+history+"*"))) {
			l.Check(os.Rename(path, filepath.Join(to, folder, filepath.Base(path))))
		}
	}
}

func TestNameSelectsTheMachineOfABackup(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("one")
		l.o.says("1", "cluster snapshot save DIR/default.snap --on-machine default", "OK")
		l.o.says("1", "cluster snapshot save DIR/all.tar --all", "OK")
		at, file := time.Now().UTC().Format(time.RFC3339Nano), l.url+"/"+l.newest().Name
		l.Pass(time.Second)
		kept := t.TempDir()
		l.Check(os.CopyFS(kept, os.DirFS(l.dir+"/machines")))
		for _, c := range []struct{ words, says, row string }{
			{l.url, "the backup is of machine shop", "shop-one"},
			{file, "the backup is of machine shop", "shop-one"},
			{l.url + "/machines/shop --of shop", "OK", "shop-one"},
			{"DIR/all.tar", "OK", "shop-one"},
			{l.url + " --of default", "the backup is of machine default", "default-one"},
			{"DIR/all.tar --of default", "OK", "default-one"},
			{"DIR/default.snap", "not of machine shop", ""},
			{"--at " + at, "not of machine shop", ""},
			{"DIR/default.snap --of shop", "--of is shop, but the backup is of machine default", ""},
			{"DIR/default.snap --of default", "OK", "default-one"},
		} {
			l.o.run("1", "machine drop shop --confirm shop")
			l.Settle()
			l.Check(os.RemoveAll(l.dir + "/machines")) // which may have a backup of the last case
			l.Check(os.CopyFS(l.dir+"/machines", os.DirFS(kept)))
			l.o.says("1", "machine restore shop "+c.words, c.says)
			if c.row != "" {
				l.o.says("1", "query get k --on-machine shop", c.row)
			}
		}
		l.o.says("1", "machine create new --like shop", "OK")
		l.Pass(time.Second) // for the list of machines
		l.Check(os.RemoveAll(l.dir + "/machines/new"))
		lacking := filepath.Join(t.TempDir(), "lacking")
		l.Check(os.CopyFS(lacking, os.DirFS(l.dir)))
		l.o.says("1", "machine drop new --confirm new", "OK")
		l.o.says("1", "machine restore new file://"+lacking, "machines/new has no usable backup")
		for _, words := range []string{l.url, file, l.url + " --at latest", "--at latest"} {
			l.o.exits(exit.Usage, "1", "machine restore shpo "+words, "no machine shpo; add --of")
		}
		l.o.says("1", "machine restore other DIR/default.snap", "OK")
		l.o.says("1", "machine restore third DIR/all.tar --of shop", "OK")
		l.o.says("1", "query get k --on-machine third", "shop-one")
	})
}

func TestOnlyMachineNeedsNoNameExceptInScheduledBackups(t *testing.T) {
	adjust, url := archiving(t, time.Hour)
	withFleet(t, 1, adjust, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.put("k", "v")
		f.Pass(5 * time.Second)
		o.says("1", "cluster snapshot save DIR/plain", "OK")
		o.says("1", "cluster snapshot save DIR/all --all", "OK")
		o.exits(exit.Usage, "1", "machine restore unsaved "+url, "no machine unsaved; add --of")
		at := " --at " + time.Now().UTC().Format(time.RFC3339Nano)
		f.Pass(time.Second)
		for _, words := range []string{"a" + at, "b DIR/plain", "c DIR/all"} {
			o.exits(exit.OK, "1", "machine restore "+words, "the backup is of machine default")
		}
		o.exits(exit.Usage, "1", "machine restore d"+at, "no machine d; add --of")
	})
}

func TestURLLeadsToTheNewestDescendant(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, hasLog bool) {
		var histories, times []string
		for i := range 3 {
			times = append(times, time.Now().Add(time.Second).UTC().Format(time.RFC3339Nano))
			l.write(fmt.Sprint(i))
			l.write(fmt.Sprint(i, "-late"))
			l.want("latest", fmt.Sprint(i, "-late"))
			histories = append(histories, l.newest().History)
			l.restore(l.url)
			l.o.says("1", "query get k --on-machine shop", fmt.Sprint("shop-", i, "-late"))
		}
		l.write("last")
		l.o.says("", "cluster snapshot inspect "+l.url, "which continues "+histories[2])
		l.o.says("1", "machine restore --all "+l.url, "OK restored=0 present=1")
		for i := 0; hasLog && i < len(times); i++ {
			at := must(time.Parse(time.RFC3339Nano, times[i])).Add(30 * time.Second)
			l.want(at.Format(time.RFC3339Nano), fmt.Sprint(i))
		}
		l.move(histories[1], l.dir, t.TempDir())
		l.want("latest", "last")
	})
}

func TestURLRefusesForks(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("early")
		early := l.newest()
		l.write("late")
		late := l.newest()
		l.restore(l.url)
		l.write("second")
		second, latest := l.newest(), "query get k --at latest --from "+l.url

		again := l.backUpAgain(late)
		l.o.says("", latest, "history "+late.History+" went on after "+second.History)
		l.o.says("1", "machine restore --all "+l.url, "OK restored=0 present=1")
		l.Check(os.Remove(again))
		l.want("latest", "second")

		l.loseDisks([]core.NodeID{1}, l.url+"/"+early.Name, "machine restore --all")
		l.o.says("1", "machine restore --all "+l.url+"/"+early.Name, "OK restored=1")
		l.write("third")
		l.backUpAgain(second)
		l.o.says("", latest, "history "+second.History+" went on after ")
		l.move(second.History, l.dir, t.TempDir())
		l.want("latest", "third")
	})
}

func TestURLLeadsToTheRestoreThatWasDoneAgain(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("old")
		old := l.newest()
		l.restore(l.url)
		l.write("wrong")
		wrong, latest := l.newest(), "query get k --at latest --from "+l.url
		l.o.says("", latest, "from before it: tidelock restore "+l.url+"/"+old.Name)

		l.restore(l.url + "/" + old.Name)
		l.o.says("1", "query get k --on-machine shop", "shop-old")
		for _, word := range []string{"right", "next"} {
			l.write(word)
			l.want("latest", word)
			wantPlan(t, l.dir, 0, exit.OK, "OK machines=2", "history "+wrong.History+" in ")
			l.restore(l.url)
			l.o.says("1", "query get k --on-machine shop", "shop-"+word)
		}
	})
}

func TestIndexChoosesAmongGenerations(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		var ends []core.Index
		for i := range 3 {
			l.write(fmt.Sprint(i))
			ends = append(ends, l.Host(1).Group().AppliedIndex)
			l.restore(l.url)
		}
		l.write("last")
		for i, end := range ends {
			l.o.says("", fmt.Sprint("query get k --from ", l.url, " --before ", end+1),
				fmt.Sprint("default-", i))
		}
	})
}

func TestNameSelectsTheMachineOfANode(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		f.CreateMachine("shop", teller, 1)
		l := location{fleet: f, o: operator{f.Cluster}}
		l.write("one")
		l.write("two") // whose entry stores the commit index of the first; only a digest covers both
		l.Host(1).Kill()
		stopped := filepath.Join(t.TempDir(), "node1")
		l.Check(os.CopyFS(stopped, os.DirFS(l.Host(1).Dir())))
		l.Host(1).Start()
		l.Pass(5 * time.Second)
		from := " --at latest --from " + l.Host(1).API
		l.o.says("1", "machine restore other"+from, "no machine other; add --of")
		choice := resolve.Choice{Name: "shop"}
		l.wantChosen(choice, "shop")
		l.o.says("1", "machine drop shop --confirm shop", "OK")
		l.o.says("1", "machine restore shop "+stopped+" --at latest", "of=shop")
		l.o.says("1", "query get k --on-machine shop", "shop-two")
		replay := "log replay " + stopped + " --on-machine shop"
		l.o.exits(exit.OK, "", replay+" --query get k", "shop-two")
		l.Check(os.Remove(filepath.Join(stopped, nodedir.DigestsName)))
		fourth := "machine restore fourth " + stopped + " --at latest --of shop"
		l.o.exits(exit.Usage, "1", fourth, "may have been acknowledged")
		l.o.exits(exit.Usage, "", replay+" --save DIR/x", "add --unverified")
		l.o.exits(exit.Usage, "", replay+" --query get k", "add --unverified")
		l.o.exits(exit.OK, "", replay+" --unverified --query get k", "shop-two")
		l.o.says("1", fourth+" --unverified", "OK")
		l.o.says("1", "query get k --on-machine fourth", "shop-two")
		l.o.says("1", "machine restore third "+stopped+" --at latest --unverified", "add --of")
	})
}

// wantChosen checks which machine a choice takes from the running cluster, given as --from.
func (l location) wantChosen(choice resolve.Choice, want string) {
	l.t.Helper()
	env := connect.Env{Connect: func(c client.Config) (connect.Client, error) {
		c.Dial = l.Dial
		return connect.Dial(c)
	}}
	env.Streams = program.Streams{Out: io.Discard, Err: io.Discard}
	command := &cli.Command{Name: "one", Flags: source.Flags(), Action: func(c *cli.Context) error {
		at := must(source.Parse(c, env, "", nil))
		b, _, err := resolve.One(c.Context, env.Streams, "", at, choice)
		if err != nil {
			return err
		}
		if b.Meta.Name != want {
			l.t.Errorf("got the machine %q, want %q", b.Meta.Name, want)
		}
		return b.Close()
	}}
	words := []string{"one", "--at", "latest", "--from", l.Host(1).API}
	if code := program.Run(l.t.Context(), env.Streams, command, words); code != exit.OK {
		l.t.Errorf("got the exit code %d", code)
	}
}

func TestRestoreOfAllBringsBackNothingThatWasDroppedOrGivenUp(t *testing.T) {
	withLostTenants(t, nil, func(h hosting, o operator) {
		o.says("123", "cluster snapshot save DIR/all.tar --all", "OK")
		h.restoreDefault(h.Dir+"/all.tar", 1, 2, 3)
		const all = "machine restore --all DIR/all.tar"
		o.says("123", "machine drop a --unrestored --confirm a", "OK")
		o.exits(exit.Failed, "123", all, "to bring it back, run: tidelock machine restore a ")
		o.says("123", "machine drop b --confirm b", "OK")
		o.exits(exit.Failed, "123", all, "2 of 2 machines were not restored")
		o.says("123", "machine restore a DIR/all.tar", "OK")
		o.says("123", "machine restore b DIR/all.tar", "OK")
		o.says("123", all, "OK restored=0 present=2")
	})
}

func TestRestoreOfAllTakesAMachineThatWasCreatedDuringTheBackup(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		o, content := operator{f.Cluster}, map[string][]byte{}
		var m backupset.Manifest
		for _, name := range []string{core.DefaultMachine, "late"} {
			if name == "late" {
				f.CreateMachine(name, teller, 3)
			}
			o.says("123", "cluster snapshot save DIR/one --force --on-machine "+name, "OK")
			content[name] = must(os.ReadFile(f.Dir + "/one"))
			meta := must(files.VerifyBackup(f.Dir+"/one", nil))
			m.Machines = append(m.Machines, backupset.Machine{
				Name: name, History: meta.History.ID, Index: meta.Snapshot.Index, Replicas: 3,
				Bytes: int64(len(content[name])),
			})
		}
		f.Check(files.Replace(f.Dir+"/all.tar", func(w io.Writer) error {
			return backupset.Write(w, m, time.Now(), func(w io.Writer, one backupset.Machine) error {
				_, err := w.Write(content[one.Name])
				return err
			})
		}))
		f.loseDisks([]core.NodeID{1, 2, 3}, f.Dir+"/all.tar", "(late)")
		o.says("123", "machine restore --all DIR/all.tar", "OK restored=1")
	})
}

func TestRestoreOfAnUnfinishedRestoreLosesNothing(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("old")
		l.loseDisks([]core.NodeID{1}, l.url, "(shop)")
		l.put("k", "default-new")
		l.Pass(42 * time.Second)
		l.loseDisks([]core.NodeID{1}, l.url, "(shop)")
		l.o.says("1", "cluster snapshot save DIR/default.snap --on-machine default", "OK")
		l.o.says("1", "machine restore shop DIR/default.snap", "not of machine shop")
		l.o.says("1", "machine restore --all "+l.url, "had not restored machine shop yet")
		l.o.says("1", "get k", "default-new")
		l.o.says("1", "query get k --on-machine shop", "shop-old")
	})
}

func TestMachineWithoutABackupSinceItsRestoreGetsTheStateBefore(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("old")
		folder, kept := filepath.Join(l.dir, "machines"), filepath.Join(t.TempDir(), "machines")
		l.Check(os.CopyFS(kept, os.DirFS(folder)))
		l.restore(l.url)
		l.Pass(22 * time.Second)
		l.Host(1).Kill()
		l.Check(os.RemoveAll(folder))
		l.Check(os.Rename(kept, folder))
		l.loseDisks([]core.NodeID{1}, l.url, "(shop)")
		l.o.says("1", "machine restore --all "+l.url, "shop has no backup since it was restored")
		l.o.says("1", "query get k --on-machine shop", "shop-old")
		l.o.says("1", "machine restore --all "+l.url, "OK restored=0 present=1")
	})
}

// loseBackups stops the node, and deletes the backups of shop that a pattern of histories matches.
func (l location) loseBackups(history string) {
	l.Host(1).Kill()
	for _, path := range must(filepath.Glob(l.dir + "/machines/shop/*-" + history + "-*.snap*")) {
		l.Check(os.Remove(path))
	}
}

// loseNewestBackups is loseBackups for the newest history.
func (l location) loseNewestBackups() {
	l.loseBackups(must(archive.List(l.t.Context(), archive.Dir(l.dir+"/machines/shop")))[0].History)
}

func TestMachineWithoutABackupIsRestoredFromItsLog(t *testing.T) {
	for name, restores := range map[string]int{"created": 0, "restored": 1} {
		t.Run(name, func(t *testing.T) {
			withLocation(t, func(t *testing.T, l location, hasLog bool) {
				l.o.says("1", "call put kept first --on-machine shop", "OK")
				for range restores {
					l.write("old")
					l.restore(l.url)
				}
				if !hasLog {
					l.Pass(22 * time.Second)
					l.loseBackups("*")
					want := []string{"needs --partial", "has no usable backup"}[restores]
					wantPlan(t, l.dir, 0, exit.Corrupt, want)
					return
				}
				for _, word := range []string{"new", "newer"} { // whose ancestor has no backup either
					l.write(word)
					l.loseNewestBackups()
					wantPlan(t, l.dir, 0, exit.OK, "OK machines=2")
					l.restore(l.url)
					l.o.says("1", "query get k --on-machine shop", "shop-"+word)
					l.o.says("1", "query get kept --on-machine shop", "first")
					l.o.says("1", "machine restore --all "+l.url, "OK restored=0 present=1")
				}
				l.write("last")
				shop := l.dir + "/machines/shop"
				last := must(archive.List(t.Context(), archive.Dir(shop)))[0].History
				l.loseBackups("*")
				for _, path := range must(filepath.Glob(shop + "/log/*")) {
					if !strings.Contains(path, last) {
						l.Check(os.RemoveAll(path))
					}
				}
				wantPlan(t, l.dir, 0, exit.Corrupt, "the state that it began with cannot be rebuilt")
			})
		})
	}
}

func TestRecoveredMachineWithoutABackupIsRestoredFromItsLog(t *testing.T) {
	dir := t.TempDir()
	withHosting(t, Options{Nodes: 5, Adjust: func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: time.Second}
	}}, func(t *testing.T, h hosting) {
		const command = "cluster recover --replicas 1 --on-machine shop "
		o := operator(h)
		h.placeOn("shop", 1, 4, 5)
		h.Pass(2 * time.Second)
		h.Host(4).Kill()
		h.Host(5).Kill()
		h.Pass(20 * time.Second)
		plan := o.run("123", command+"--plan")
		o.says("123", command+regexp.MustCompile(`--destroyed 4,5 --confirm \w+`).FindString(plan), "OK")
		h.Pass(5 * time.Second)
		h.add(1, "shop", 2)
		h.Pass(5 * time.Second)
		status := must(h.Host(1).Machine(t.Context(), "shop")).Status()
		for _, id := range h.Running() {
			h.Host(id).Kill()
		}
		for _, path := range must(filepath.Glob(fmt.Sprint(dir, "/*/shop/*", status.History.ID, "*"))) {
			h.Check(os.Remove(path))
		}
		wantPlan(t, dir, 0, exit.OK, "OK machines=2", fmt.Sprint("digest=", status.Groups[0].Digest))
	})
}

func TestRestoreOfAllWithADamagedListIsNotOK(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("old")
		for _, path := range must(filepath.Glob(l.dir + "/directory/*.json")) {
			l.Check(os.WriteFile(path, []byte("{}"), 0o600))
		}
		l.loseDisks([]core.NodeID{1}, l.url, "OK node=1", "--partial")
		l.o.says("1", "machine restore --all "+l.url, "others may have been created after the backup")
		l.o.says("1", "query get k --on-machine shop", "shop-old")
	})
}

func TestOlderDamagedBackupStopsOnlyARestoreWithoutALog(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, hasLog bool) {
		l.write("old")
		old := l.newest()
		l.write("new")
		l.Check(os.Truncate(filepath.Join(l.dir, old.Name), 10))
		if hasLog {
			l.want("latest", "new")
		} else {
			l.o.says("", "query get k --at latest --from "+l.url, "which may be newer: 1")
		}
	})
}

func TestOlderBackupBringsTheMachinesOfItsTime(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.CreateMachine("gone", teller, 1)
		l.write("old")
		file := l.url + "/" + l.newest().Name
		l.Pass(20 * time.Second)
		l.o.says("1", "machine drop gone --confirm gone", "OK")
		l.CreateMachine("late", teller, 1)
		l.CreateMachine("gone", teller, 1)
		l.o.says("1", "call put k second --on-machine gone", "OK")
		l.write("new")
		l.o.says("1", "machine restore first "+file+" --of gone", "OK")
		if got := l.o.run("1", "query get k --on-machine first"); strings.Contains(got, "second") {
			t.Errorf("got %s of a later machine of that name", got)
		}
		l.o.says("1", "machine restore then "+file+" --of shop", "OK")
		l.o.says("1", "query get k --on-machine then", "shop-old")
		l.loseDisks([]core.NodeID{1}, file, "(gone and shop)")
		l.o.says("1", "machine restore --all "+file, "OK restored=2")
		l.o.says("1", "query get k --on-machine shop", "shop-old")
	})
}
