package whole

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// withRareBackups runs a test in which only the archived logs show who has written.
func withRareBackups(t *testing.T, test func(t *testing.T, l location)) {
	dir := t.TempDir()
	withFleet(t, 1, func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: time.Second}
	}, func(t *testing.T, f *fleet) {
		f.CreateMachine("shop", teller, 1)
		f.missesMachines = true
		test(t, location{f, operator{f.Cluster}, dir, "file://" + dir})
	})
}

// writeShop stores a word only in the named machine, and waits for its backup.
func (l location) writeShop(word string) {
	l.o.says("1", "call put k shop-"+word+" --on-machine shop", "OK")
	l.Pass(42 * time.Second)
}

// addFiles gives the location the files of another directory that it lacks.
func (l location) addFiles(from string) {
	l.Check(fs.WalkDir(os.DirFS(from), ".", func(name string, d fs.DirEntry, err error) error {
		to := filepath.Join(l.dir, name)
		if _, missing := os.Stat(to); err != nil || missing == nil {
			return err
		}
		if d.IsDir() {
			return os.Mkdir(to, 0o700)
		}
		return os.Link(filepath.Join(from, name), to)
	}))
}

func TestURLRefusesAForkInANamedMachine(t *testing.T) {
	withRareBackups(t, func(t *testing.T, l location) {
		l.CreateMachine("idle", teller, 1)
		l.write("production")
		production, h := l.newest(), l.Host(1)
		h.Kill()
		disk, name := filepath.Join(t.TempDir(), "disk"), l.name
		l.Check(os.CopyFS(disk, os.DirFS(h.Dir())))
		l.loseDisks([]core.NodeID{1}, l.url, "machine restore --all")
		l.o.says("1", "machine restore --all "+l.url, "OK restored=2")
		l.write("staging")
		staging, before := l.newest(), filepath.Join(t.TempDir(), "before")
		h.Kill()
		l.Check(os.CopyFS(before, os.DirFS(l.dir)))

		h.LoseDisk()
		l.name = name
		l.Check(os.CopyFS(h.Dir(), os.DirFS(disk)))
		h.Start()
		l.Pass(5 * time.Second)
		l.writeShop("later")
		h.Kill()
		// The start has written to every machine, which a cluster that goes on does not.
		for _, folder := range []string{"log", "machines/idle"} {
			l.Check(os.RemoveAll(filepath.Join(l.dir, folder)))
		}
		// It has also answered the backup of staging, which may take such a cluster minutes.
		l.move(production.History, l.dir, t.TempDir())
		l.addFiles(before)

		named := l.url + "/" + production.Name
		fork := "went on after " + staging.History + " had begun, in machine shop"
		wantPlan(t, l.dir, 0, exit.Usage, fork, "history "+production.History+": machines=3 bytes=",
			"tidelock restore "+named+" --at latest",
			"tidelock restore "+l.url+"/"+staging.Name+" --at latest")
		l.o.says("", "query get k --on-machine idle --at latest --from "+l.url, fork)
		l.Restore([]core.NodeID{1}, named, "--at", "latest")
		h.Start()
		l.Pass(5 * time.Second)
		l.o.says("1", "machine restore --all "+named+" --at latest", "OK restored=2")
		l.o.says("1", "get k", "default-production")
		l.o.says("1", "query get k --on-machine shop", "shop-later")
	})
}

// filesIn returns the paths below a directory.
func filesIn(dir string) (paths []string) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		paths = append(paths, path)
		return nil
	})
	return paths
}

func TestSupersededNodesLeaveTheBackupsAlone(t *testing.T) {
	dir := t.TempDir()
	schedule := &archive.Schedule{
		Bucket: archive.Dir(dir), Every: 8 * time.Second, Keep: 1, LogLag: time.Second,
	}
	adjust := func(c *server.Config) { c.Backup = schedule }
	withAdjustedEstate(t, adjust, func(e *estate, old []*Host) {
		must(e.operate(old, "machine", "create", "shop", "--script", "kv"))
		e.Pass(noticeTime)
		backup, hosts, own := e.lose(old), e.add(3), schedule
		schedule = nil // so that only old nodes can change the directory
		e.restore(backup, "", hosts[0])
		e.run(hosts...)
		schedule = own
		before := filesIn(dir)
		e.Names.set(func() { e.Names.delay = 8 * time.Second }) // they have a leader before they know
		e.run(old[:2]...)
		e.Names.set(func() { e.Names.delay = 0 })
		e.Pass(noticeTime)
		if after := filesIn(dir); !slices.Equal(after, before) {
			e.t.Errorf("got the files %q, want %q", after, before)
		}
		kill(hosts...)
		e.Pass(2 * noticeTime)
		for _, folder := range []string{dir, dir + "/machines/shop"} {
			b := must(archive.List(e.t.Context(), archive.Dir(folder)))[0]
			if time.Since(b.Time) > noticeTime {
				e.t.Errorf("the old nodes serve again, but the newest backup in %s is %s", folder, b.Name)
			}
		}
	})
}

// supersede restores the node, and then starts its old disk, which knows nothing of that. The new
// history gets the word "new". It returns the last backups of both from before that start.
func (l location) supersede() (old, next archive.Backup) {
	l.write("old")
	old, h := l.newest(), l.Host(1)
	h.Kill()
	disk, name := filepath.Join(l.t.TempDir(), "disk"), l.name
	l.Check(os.CopyFS(disk, os.DirFS(h.Dir())))
	l.restore(l.url)
	l.write("new")
	l.write("new")
	next = l.newest()
	h.Kill()
	h.LoseDisk()
	l.name = name
	l.Check(os.CopyFS(h.Dir(), os.DirFS(disk)))
	h.Start()
	l.Pass(47 * time.Second) // the log has reached the last backups
	return old, next
}

// wantFork checks that the URL is refused, and which history comes first.
func (l location) wantFork(first archive.Backup) {
	l.t.Helper()
	wantPlan(l.t, l.dir, 0, exit.Usage, "has a fork", "keep all files",
		"the most entries since the fork:\n  history "+first.History)
}

// An old history without a write may be a production cluster that is idle beside a trial.
func TestIdleOldHistoryIsAFork(t *testing.T) {
	withLocation(t, func(_ *testing.T, l location, _ bool) {
		_, next := l.supersede()
		l.wantFork(next)
	})
}

// With rare backups, old hosts that run for seconds leave only archived entries.
func TestWhyReportsAForkOfTheBackups(t *testing.T) {
	for name, query := range map[string]string{"backups": "every=20s", "log": "every=1h&log=1s"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			withFleet(t, 1, func(c *server.Config) {
				s, _, _ := backupurl.Parse("file://"+dir+"?"+query, os.Getenv)
				s.Auditor = &backupurl.Auditor{Schedule: s}
				c.Backup = &s
			}, func(t *testing.T, f *fleet) {
				f.CreateMachine("shop", teller, 1)
				l, h := location{f, operator{f.Cluster}, dir, "file://" + dir}, f.Host(1)
				const cause = "backup_url_shared"
				wantFinding := func(want bool) {
					t.Helper()
					l.Pass(5*time.Minute + 10*time.Second)
					if got := l.o.run("1", "cluster why"); strings.Contains(got, cause) != want {
						t.Errorf("got %s\nwant %s: %v", got, cause, want)
					}
				}
				save := func() (startAgain func()) {
					h.Kill()
					disk, name := filepath.Join(t.TempDir(), "disk"), l.name
					l.Check(os.CopyFS(disk, os.DirFS(h.Dir())))
					return func() {
						h.LoseDisk()
						l.name = name
						l.Check(os.CopyFS(h.Dir(), os.DirFS(disk)))
						h.Start()
					}
				}
				l.write("old")
				startOld := save()
				l.restore(l.url)
				wantFinding(false)
				startNew := save()
				startOld()
				l.Pass(5 * time.Second)
				l.put("k", "astray")
				l.Pass(5 * time.Second)
				h.Kill()
				startNew()
				wantFinding(true)
				wantPlan(t, dir, 0, exit.Usage, "has a fork")
				h.Kill()
				dir = t.TempDir() // as the remedy says
				h.Start()
				wantFinding(false)
			})
		})
	}
}

func TestForkListsTheBusierHistoryFirst(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		old, next := l.supersede()
		l.move(old.History, l.dir, t.TempDir()) // it now seems to have begun last
		l.Pass(25 * time.Second)
		l.wantFork(next)
		for range 50 {
			l.o.says("1", "call put k busy --on-machine shop", "OK")
		}
		l.Pass(25 * time.Second)
		l.wantFork(old)
	})
}

func TestURLWarnsOfWritesThatARestoreLeftOut(t *testing.T) {
	withRareBackups(t, func(t *testing.T, l location) {
		l.write("early")
		original, at := l.newest(), time.Now().UTC().Format(time.RFC3339)
		l.Pass(2 * time.Second)
		first := time.Now().UTC().Format(time.RFC3339)
		l.writeShop("late")
		l.Host(1).Kill()
		l.Restore([]core.NodeID{1}, l.url, "--at", at, "--assume-idle")
		l.Host(1).Start()
		l.Pass(5 * time.Second)
		l.o.says("1", "machine restore --all "+l.url+" --assume-idle --at "+at, "OK restored=1")
		for range 2 { // also after a restore of the mistake
			l.Pass(42 * time.Second)
			wantPlan(t, l.dir, 0, exit.OK, "left out the writes from about "+first[:len(first)-2],
				"(machines: shop)", "tidelock restore "+l.url+"/"+original.Name+" --at latest")
			l.restore(l.url)
		}
	})
}

func TestURLGivesNoAlarmAfterARecovery(t *testing.T) {
	dir := t.TempDir()
	withHosting(t, Options{Nodes: 4, Adjust: func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: time.Second}
	}}, func(t *testing.T, h hosting) {
		survivors := h.CreateMachine("a", adder, 3).Replicas[:2]
		h.Pass(20 * time.Second)
		for _, id := range h.Running() {
			h.Host(id).Kill()
		}
		h.recoverCluster(survivors...)
		start := survivors[0]
		for _, id := range survivors {
			h.Host(id).Start()
		}
		h.Pass(20 * time.Second)
		h.add(start, "a", 1)
		h.Pass(5 * time.Second)
		const hint = "continue a recent restore or recovery"
		wantPlan(t, dir, 0, exit.OK, "OK machines=2", hint)
		operator(h).says(fmt.Sprint(start), "machine drop a --confirm a", "OK")
		h.Pass(5 * time.Second)
		wantPlan(t, dir, 0, exit.OK, "OK machines=1", hint)
	})
}

func TestURLGivesNoAlarmAfterACompleteRestore(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("old")
		l.restore(l.url)
		l.write("new")
		got := l.o.run("", "query get k --at latest --from "+l.url)
		if !strings.Contains(got, "default-new") || strings.Contains(got, "which left out") {
			t.Errorf("got %s", got)
		}
	})
}
