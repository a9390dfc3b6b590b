package whole

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestCopyIsNotResumedBesideItsOriginal(t *testing.T) {
	b, dir := newBank(t), t.TempDir()
	withHosting(t, Options{Nodes: 1, Adjust: func(c *server.Config) {
		b.configure(c)
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: time.Second}
	}}, func(t *testing.T, h hosting) {
		o := operator(h)
		resume := func(machine, want string) {
			t.Helper()
			o.says("1", "calls resume --on-machine "+machine, want)
		}
		h.CreateMachine("a", payer, 1)
		h.CreateMachine("other", payer, 1)
		must(h.CallOn(1, "a", "later", 3_600_000, "bill"))
		h.Pass(12 * time.Second) // a round of the machines' backups
		resume("a", "OK")

		h.restore("file", 1, h.backupOf(1, "a"))
		o.says("1", "machine restore moment --of a --at latest", "OK")
		o.says("1", "machine restore url file://"+dir+"/machines/a", "OK")
		h.restore("second", 2, h.backupOf(1, "file"))
		for _, name := range []string{"file", "moment", "url"} {
			resume(name, "machine "+name+" is a copy of machine a, which runs in this cluster")
		}
		resume("second", "is a copy of machine")
		h.drop("file")
		h.Pass(time.Minute)
		resume("second", "is a copy of machine a,")

		h.drop("a")
		resume("moment", "OK")
		resume("url", "has the same origin as machine moment, which sends outgoing requests")
		resume("url --force", "OK")
		resume("url", "OK") // it is no longer paused
	})
}

func TestCopiesStayRelatedThroughRestoresOfTheCluster(t *testing.T) {
	for _, source := range []string{"file", "schedule"} {
		b, dir := newBank(t), t.TempDir()
		withFleet(t, 1, func(c *server.Config) {
			b.configure(c)
			c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: time.Second}
		}, func(t *testing.T, f *fleet) {
			o := operator{f.Cluster}
			f.CreateMachine("model", payer, 1)
			for _, n := range []string{"1", "2"} {
				o.says("1", "machine create t-"+n+" --like model", "OK")
				o.says("1", "call later 36000000 bill --on-machine t-"+n, "OK")
				o.says("1", "cluster snapshot save DIR/"+n+".snap --on-machine t-"+n, "OK")
				o.says("1", "machine restore copy-"+n+" DIR/"+n+".snap", "OK")
			}
			o.says("1", "machine drop t-2 --confirm t-2", "OK")
			f.Settle()
			o.says("1", "machine restore t-2 DIR/2.snap", "OK")
			o.says("1", "calls resume --on-machine t-2", "OK")
			for range 2 {
				f.Pass(22 * time.Second) // two rounds of the machines' backups
				from := "file://" + dir
				dir = t.TempDir() // for the restored cluster
				if source == "file" {
					from = dir + ".tar"
					o.says("1", "cluster snapshot save --all "+from, "OK")
				}
				f.loseDisks([]core.NodeID{1}, from, "machine restore --all")
				got := o.run("1", "machine restore --all "+from)
				if !strings.Contains(got, "OK restored=5") || strings.Contains(got, "digest") {
					t.Fatalf("from a %s: got %s", source, got)
				}
				f.Pass(2 * time.Second)
				o.says("1", "cluster why", "calls resume --on-machine '*'")
				o.says("1", "calls resume --on-machine copy-1", "is a copy of machine t-1")
				o.says("1", "calls resume --on-machine copy-2", "machine t-2, which has sent outgoing "+
					"requests later")
			}
			o.says("1", "calls resume --on-machine *", "5 machines: 3 changed, 2 failed")
			o.says("1", "calls resume --on-machine copy-2", "machine t-2, which sends outgoing requests")
			o.says("1", "calls resume", "for other machines, add --on-machine")
		})
	}
}

// screen is an output that is a terminal.
type screen struct{ strings.Builder }

func (*screen) IsTerminal() bool { return true }

func TestCallsAreListedAndRetriedByPattern(t *testing.T) {
	b := newBank(t)
	withHosting(t, Options{Nodes: 1, Adjust: b.configure}, func(t *testing.T, h hosting) {
		o := operator(h)
		h.CreateMachine("t-1", payer, 1)
		h.CreateMachine("t-2", strings.Replace(payer, "bank:call(what)",
			"bank:request({ path = { what } })", 1), 1) // allow lists none, so the call is held
		h.CreateMachine("t-3", adder, 1)
		must(h.CallOn(1, "t-2", "pay", "rent"))
		h.Pass(2 * time.Second)
		got := o.run("1", "calls list --on-machine t-*")
		if !strings.Contains(got, "t-2  bank:") || !strings.Contains(got, "3 machines: 3 ok") ||
			strings.Contains(got, "t-1") || strings.Contains(got, "t-3") {
			t.Errorf("got %s, want only the call of t-2", got)
		}
		for _, want := range []string{`"t-1","state":"ok","result":[]`, `"result":[{"id":"bank:`} {
			o.says("1", "calls list --on-machine t-* --output json", want)
		}
		h.restore("copy", 1, h.backupOf(1, "t-2"))
		const note = "the machine is paused"
		for machine, isPaused := range map[string]bool{"copy": true, "c*": true, "t-2": false} {
			line := "calls list --on-machine " + machine
			if got := o.runOn(&screen{}, "1", line); strings.Contains(got, note) != isPaused {
				t.Errorf("%s on a terminal: got %s", line, got)
			}
			if got := o.run("1", line); strings.Contains(got, note) {
				t.Errorf("%s without a terminal: got %s", line, got)
			}
		}
		o.says("1", "calls retry bank:1-1 --on-machine t-*", "give --service")
		o.says("1", "calls retry --service bank --on-machine t-*", "1 changed, 1 unchanged, 1 failed")
	})
}
