package whole

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// says runs raft-client as an admin, and checks that its output or its error has some texts. One
// that begins with ! must be absent.
func (d *disaster) says(line string, texts ...string) {
	d.t.Helper()
	var out strings.Builder
	words := append([]string{line, "--endpoints", strings.Join(apisOf(d.named), ",")}, d.login...)
	operator{d.Cluster}.runOn(&out, "", strings.Join(words, " "))
	for _, text := range texts {
		if text, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(out.String(), text) ==
			isAbsent {
			d.t.Errorf("%s: got %s\nwant %q: %v", line, &out, text, !isAbsent)
		}
	}
}

// noteIn writes a word to some machines, and waits for the archive.
func (d *disaster) noteIn(word string, machines ...string) {
	for _, machine := range machines {
		d.says("call note "+word+" --on-machine "+machine, "OK")
	}
	d.Pass(promisedLag + 2*time.Second)
}

// restoreUntil destroys all hosts, and returns the output of a restore that is killed at a text.
func (d *disaster) restoreUntil(last string, source ...string) string {
	d.destroy()
	d.begin(MinVoters)
	d.Pass(5 * time.Second)
	r := &rescue{disaster: d, running: map[*Host]*attempt{}}
	r.launchWith(d.named[0], last, source...)
	a := r.running[d.named[0]]
	<-a.done
	d.Pass(30 * time.Second)
	return a.out.String() + a.complaints.String()
}

func TestInterruptedRestoreIsFinishedAtItsMoment(t *testing.T) {
	for _, name := range []string{"moment", "idle default", "file", "named backup", "newest"} {
		t.Run(name, func(t *testing.T) {
			withDisaster(t, 2, func(d *disaster) {
				url, want := "file://"+d.bucket, []string{"good", "!harm"}
				d.noteIn("good", d.machines...)
				d.says("cluster snapshot save DIR/all.tar --all", "OK")
				source := []string{url, "--assume-idle", "--at", time.Now().UTC().Format(time.RFC3339Nano)}
				d.Pass(time.Second)
				d.noteIn("harm", "a", "b", "c")
				switch name {
				case "moment":
					d.says("machine drop b --confirm b", "OK")
					d.says("machine create late --like a", "OK")
					d.noteIn("harm", core.DefaultMachine)
				case "file":
					source = []string{d.Dir + "/all.tar"}
				case "named backup":
					first := must(archive.List(t.Context(), archive.Dir(d.bucket)))[0].Name
					source, want = []string{url + "/" + first}, []string{"!harm"}
				case "newest":
					source, want = []string{url}, []string{"harm"}
				}
				d.restoreUntil("waiting for the cluster to form", source...)
				d.says("cluster why", "machines_not_restored", "has recorded the moment", "!any --at")

				for _, machine := range []string{"--all ", "a "} {
					d.says("machine restore "+machine+url+" --assume-idle --at 40s", "omit --at",
						"restore "+machine+url+"\n", "!is restored", "!OK")
				}
				if name != "newest" {
					d.says("machine restore --all "+url+" --at latest", "omit --at", "!is restored", "!OK")
				}

				d.says("machine restore a "+url, "OK machine=a", "has chosen", "!warning")
				if name == "newest" {
					d.says("machine restore c "+url+" --at latest", "OK machine=c", "!warning")
				} else {
					d.says("machine restore c "+url+" --at latest", "OK machine=c", "another moment")
				}
				d.says("query words --on-machine c", "harm")
				d.says("machine restore --all "+url, "OK restored=1 present=2", "has chosen", "!warning")
				d.says("query words --on-machine a", want...)
				d.says("query words --on-machine b", want...)
				d.says("machine restore --all "+url, "!restored=1", "!to get them")
				d.says("machine list --state ready,unrestored", "!late", "!unrestored")
			})
		})
	}
}

func TestInterruptedRestoreAcceptsItsOwnTime(t *testing.T) {
	withDisaster(t, 2, func(d *disaster) {
		d.noteIn("good", d.machines...)
		source := []string{"file://" + d.bucket, "--assume-idle", "--at",
			time.Now().UTC().Format(time.RFC3339Nano)}
		d.Pass(time.Second)
		d.noteIn("harm", d.machines...)
		d.restoreUntil("waiting for the cluster to form", source...)
		d.says("machine restore --all "+strings.Join(source, " "), "OK restored=3", "!another moment")
		d.says("query words --on-machine a", "good", "!harm")
	})
}

func TestOfflineRestoreIsNotFinishedAtALaterMoment(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, hasLog bool) {
		l.write("good")
		l.put("k", "default-good") // which is then the last write of all
		l.o.says("1", "cluster snapshot save DIR/good.tar --all", "OK")
		l.Pass(time.Second)
		l.write("harm")
		l.o.says("1", "cluster snapshot save DIR/harm.tar --all", "OK")
		again := func() {
			l.loseDisks([]core.NodeID{1}, l.Dir+"/good.tar", "machine restore --all")
		}
		again()
		l.o.says("1", "cluster why", "command that tidelock restore has printed")
		for _, words := range []string{"shop " + l.url, "shop " + l.url + "/machines/shop"} {
			l.o.exits(exit.Usage, "1", "machine restore "+words, "has later writes")
		}
		l.o.exits(exit.Usage, "1", "machine restore --all "+l.url, "has later writes")
		if hasLog {
			advice := regexp.MustCompile(`tidelock (machine restore --all \S+ --at 2.*)`).
				FindStringSubmatch(l.o.run("1", "machine restore --all "+l.url))
			if advice == nil {
				t.Fatal("got no command")
			}
			if got := l.o.run("1", advice[1]); strings.Contains(got, "another moment") {
				t.Errorf("got %s", got)
			}
			l.o.says("1", "query get k --on-machine shop", "shop-good")
			l.o.says("1", "machine restore --all "+l.url, "OK restored=0 present=1")
		}
		for _, machine := range []string{"--all ", "shop "} {
			for _, source := range []string{l.url + " --at latest", "DIR/harm.tar"} {
				again()
				line := "machine restore " + machine + source
				if line == "machine restore --all DIR/harm.tar" {
					l.o.exits(exit.Usage, "1", line, "run: tidelock machine restore shop ")
					continue
				}
				l.o.exits(exit.OK, "1", line, "another moment")
				l.o.says("1", "query get k --on-machine shop", "shop-harm")
			}
		}
	})
}

// The default machine has the same state at both moments, so only the note of the node tells.
func TestOfflineRestoreToATimeIsNotFinishedWithTheNewestState(t *testing.T) {
	withRareBackups(t, func(t *testing.T, l location) {
		l.write("good")
		at, h := time.Now().UTC().Format(time.RFC3339), l.Host(1)
		l.Pass(2 * time.Second)
		l.writeShop("harm")
		original := l.url + "/" + l.newest().Name
		h.Kill()
		l.Restore([]core.NodeID{1}, l.url, "--at", at, "--assume-idle")
		for range 2 { // the note outlasts a restart
			h.Start()
			l.Pass(15 * time.Second)
			for _, machine := range []string{"--all ", "shop "} {
				command := "machine restore " + machine + l.url
				l.o.exits(exit.Usage, "1", command, "of the restore: tidelock "+command+" --at "+at)
				l.o.exits(exit.Usage, "1", command+" --assume-idle --at 20s", command+" --at "+at)
			}
			h.Kill()
		}
		h.Start()
		l.Pass(5 * time.Second)
		got := l.o.run("1", "machine restore --all "+l.url+" --assume-idle --at "+at)
		if !strings.Contains(got, "OK restored=1") || strings.Contains(got, "another moment") {
			t.Errorf("got %s", got)
		}
		l.o.says("1", "query get k --on-machine shop", "shop-good")
		l.Pass(15 * time.Second)
		if lines := must(nodedir.ReadUnrestored(vfs.OS(), h.Dir())); len(lines) > 0 {
			t.Errorf("got the lines %q after the restore, want none", lines)
		}
		for _, machine := range []string{"--all ", "shop "} {
			h.Kill()
			l.Restore([]core.NodeID{1}, original, "--at", at, "--assume-idle")
			h.Start()
			l.Pass(5 * time.Second)
			l.o.exits(exit.OK, "1", "machine restore "+machine+original+" --at latest", "another moment")
		}
	})
}

func TestRestorePrintsTheDigestOfItsPlan(t *testing.T) {
	withDisaster(t, 2, func(d *disaster) {
		d.noteIn("word", d.machines...)
		d.says("cluster snapshot save DIR/all.tar --all", "OK")
		file := d.Dir + "/all.tar"
		digestOf := regexp.MustCompile(`digest=\d+`).FindString
		run := func(words ...string) string {
			var out strings.Builder
			s := program.Streams{Out: &out, Err: &out}
			program.Run(t.Context(), s, restore.New(s), append([]string{"restore", file}, words...))
			return out.String()
		}
		want := digestOf(run("--plan"))
		offline := run("--cluster", "second", "--id", "1", "--peers", "2,3", "--data", d.Dir+"/second")
		for _, got := range []string{offline, d.restoreUntil("", file)} {
			if want == "" || digestOf(got) != want {
				t.Errorf("got %s\nwant %s", got, want)
			}
		}
	})
}
