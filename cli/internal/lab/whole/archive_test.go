package whole

import (
	"fmt"
	"os"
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
