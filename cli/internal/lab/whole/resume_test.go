package whole

import (
	"testing"
	"time"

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
		resume("url", "has the same origin as machine moment, which sends calls")
		resume("url --force", "OK")
		resume("url", "OK") // it is no longer paused
	})
}
