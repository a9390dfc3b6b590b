package whole

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// TestRestoreOfAllLeavesOutNoArchivedWrite loses files of the default machine. The machine late is
// created after its backup and after what is left of its log.
func TestRestoreOfAllLeavesOutNoArchivedWrite(t *testing.T) {
	for name, lost := range map[string][]string{
		"the end of the log":   nil,
		"the log":              {"log"},
		"the list of machines": {"directory"},
		"both":                 {"log", "directory"},
		"the markers":          {"log/*.run", "machines/*/log/*.run"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			url := "file://" + dir
			withHosting(t, Options{Nodes: 1, Adjust: func(c *server.Config) {
				if _, err := os.Stat(dir + "/log"); err != nil { // the restored cluster makes none
					c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: time.Second}
				}
			}}, func(t *testing.T, h hosting) {
				h.Pass(2 * time.Second)
				early := filepath.Join(h.Dir, "early")
				h.Check(os.CopyFS(early, os.DirFS(dir+"/log")))
				h.CreateMachine("late", adder, 1)
				h.Pass(12 * time.Second) // a round of the machines' backups
				h.add(1, "late", 1)
				h.Pass(2 * time.Second)
				h.Host(1).Kill()
				h.Check(os.RemoveAll(dir + "/log"))
				h.Check(os.CopyFS(dir+"/log", os.DirFS(early)))
				for _, pattern := range lost {
					for _, path := range must(filepath.Glob(filepath.Join(dir, pattern))) {
						h.Check(os.RemoveAll(path))
					}
				}
				h.missesMachines = true
				h.Restore([]core.NodeID{1}, url)
				h.Check(os.MkdirAll(dir+"/log", 0o700))
				h.Host(1).Start()
				operator(h).says("1", "machine restore --all "+url, "OK restored=1 present=0")
				h.wantSum("late", 1)
				operator(h).says("1", "machine restore --all "+url, "OK restored=0 present=1")
			})
		})
	}
}

func TestRestoreOfAllDoesNotTakeAnEarlierStateAsDone(t *testing.T) {
	dir := t.TempDir()
	url, isFirst := "file://"+dir, true
	withHosting(t, Options{Nodes: 1, Adjust: func(c *server.Config) {
		if isFirst {
			c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: time.Second}
		}
	}}, func(t *testing.T, h hosting) {
		o := operator(h)
		h.CreateMachine("a", adder, 1)
		h.Pass(12 * time.Second) // a round of the machines' backups
		h.add(1, "a", 1)
		h.Pass(2 * time.Second)
		h.Host(1).Kill()
		isFirst = false
		h.missesMachines = true
		h.Restore([]core.NodeID{1}, url)
		h.Host(1).Start()
		file := "file://" + must(filepath.Glob(dir + "/*.snap"))[0]
		o.says("1", "machine restore --all "+file, "the writes in the archived log are left out")
		o.says("1", "machine restore --all "+url, "lacks later ones that are archived")
		h.drop("a")
		o.says("1", "machine restore a "+url, "OK machine=a")
		h.wantSum("a", 1)
	})
}
