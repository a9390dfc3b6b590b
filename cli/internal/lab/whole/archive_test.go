package whole

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// TestArchivedLogSurvivesAnOutageAndTheLossOfAllDisks makes one backup, before all writes.
func TestArchivedLogSurvivesAnOutageAndTheLossOfAllDisks(t *testing.T) {
	dir := t.TempDir() + "/backups"
	url := "file://" + dir
	withFleet(t, 3, func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: 2 * time.Second}
	}, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.CreateMachine("shop", teller, 3)
		f.Pass(11 * time.Second) // a round of the machines' backups
		f.put("k", "early")
		at := time.Now().UTC().Format(time.RFC3339Nano)
		f.Pass(3 * time.Second)
		f.Check(os.Rename(dir, dir+".away"))
		f.put("k", "late")
		f.Pass(5 * time.Second)
		o.says("123", "cluster why", "archive_lags")
		f.Check(os.Rename(dir+".away", dir))
		f.Pass(3 * time.Second)

		o.says("123", "machine restore then "+url+" --of default --at "+at,
			"has the cluster's digest at entry")
		o.says("123", "get k --on-machine then", "early")
		idle := fmt.Sprint("machine restore idle ", url, " --of shop --at ", at)
		o.says("123", idle, "were not archived; add --assume-idle")
		o.says("123", idle+" --assume-idle", "have been idle")
		o.says("123", "machine restore never "+url+" --before 9999", "is not covered; covered is --at")
		f.Pass(11 * time.Second)

		f.missesMachines = true
		f.loseDisks([]core.NodeID{1, 2, 3}, url, "(idle, shop and then)")
		o.says("123", "get k", "late")
		f.Pass(2 * time.Second)
		o.says("123", "cluster why", "the restored cluster lacks 3 machines (idle, shop, then)")
	})
}

// A lost entry may have the time of the one before it, so that time is refused. The command that
// restore --before prints for the named machines must work all the same.
func TestRestoreUpToABreakInTheArchivedLog(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(string) error
		lasts time.Duration // after the writes
		shop  string
	}{
		"gap": {os.Remove, 0, "later"}, "damage": {flipLateByte, 0, "later"},
		"gap before a backup":    {os.Remove, time.Minute, "kept"},
		"damage before a backup": {flipLateByte, time.Minute, "kept"},
	} {
		t.Run(name, func(t *testing.T) {
			adjust, url := archiving(t, time.Minute)
			pieces := strings.TrimPrefix(url, "file://") + "/log/*/*.log"
			withFleet(t, 1, adjust, func(t *testing.T, f *fleet) {
				o := operator{f.Cluster}
				f.CreateMachine("shop", teller, 1)
				f.Pass(11 * time.Second) // a round of the machines' backups
				write := func(word string) (files []string) {
					o.says("1", "call put k "+word+" --on-machine shop", "OK")
					f.Pass(time.Millisecond)
					o.says("1", "call put k "+word, "OK")
					f.Pass(5 * time.Second)
					return must(filepath.Glob(pieces))
				}
				write("early")
				intact, files := write("kept"), write("lost")
				inBreak := time.Now().Add(-time.Second).UTC().Format(time.RFC3339Nano)
				write("later")
				f.Pass(c.lasts)
				f.Host(1).Kill()
				for _, path := range files {
					if !slices.Contains(intact, path) {
						f.Check(c.spoil(path))
					}
				}

				query := "query get k --from " + url + " --at "
				refusal := o.run("", query+inBreak)
				ends := regexp.MustCompile(`to (\S+) \(--before \d+ to (\d+)\)`).FindStringSubmatch(refusal)
				if ends == nil {
					t.Fatalf("got %s, want the covered range", refusal)
				}
				o.says("", query+ends[1], "early")
				last := must(time.Parse(time.RFC3339Nano, ends[1])).Add(1)
				o.says("", query+last.Format(time.RFC3339Nano), "covered is --at")

				f.missesMachines = true
				said := f.Restore([]core.NodeID{1}, url, "--before", ends[2])
				f.Host(1).Start()
				f.Pass(5 * time.Second)
				advice := regexp.MustCompile(`machine restore --all \S+ --at \S+`).FindString(said)
				o.says("1", advice, "OK restored=1")
				o.says("1", "query get k", "kept")
				o.says("1", "query get k --on-machine shop", c.shop)
			})
		})
	}
}
