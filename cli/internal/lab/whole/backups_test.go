package whole

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// indexOfBackup makes a backup of a node, and returns the index of its state.
func indexOfBackup(n *server.Node) (core.Index, error) {
	var file bytes.Buffer
	if err := n.Backup(context.Background(), &file); err != nil {
		return 0, err
	}
	r, err := backup.NewReader(&file, "file")
	if err != nil {
		return 0, err
	}
	return r.Meta().Snapshot.Index, nil
}

func TestBackupHasEveryAcknowledgedWrite(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		for _, c := range []struct {
			what     string
			fault    func()
			succeeds bool
		}{
			{"slow", func() { f.delay(3, 30*time.Millisecond) }, true},
			{"cut off", func() { f.isolate(3) }, false},
			{"back", f.Heal, true},
			{"removed", func() { f.do(1, core.RequestChange, removeThird) }, false},
		} {
			c.fault()
			acknowledged := f.do(1, core.RequestProbe, "").Index
			got, err := indexOfBackup(f.Host(3).Node)
			if (err == nil) != c.succeeds || err == nil && got < acknowledged {
				t.Errorf("%s: got entry %d of %d, %v", c.what, got, acknowledged, err)
			}
		}
	})
}

// TestBackupDoesNotWaitForALeaderThatIsGone begins at a follower that has yet to notice that.
func TestBackupDoesNotWaitForALeaderThatIsGone(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		f.isolate(1)
		began := time.Now()
		if _, err := indexOfBackup(f.Host(3).Node); err != nil || time.Since(began) > 4*time.Second {
			t.Errorf("got %v after %v, want a backup soon after the election", err, time.Since(began))
		}
	})
}

// TestScheduledBackupsUnderFaults: a node that is cut off makes none, and says so.
func TestScheduledBackupsUnderFaults(t *testing.T) {
	root := t.TempDir()
	dirOf := func(id core.NodeID) archive.Dir {
		return archive.Dir(filepath.Join(root, fmt.Sprint(id)))
	}
	schedule := func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: dirOf(c.ID), Every: 4 * time.Second, Keep: 2}
	}
	withFleet(t, 3, schedule, func(t *testing.T, f *fleet) {
		f.wantCauses("")
		f.isolate(3)
		f.Pass(time.Second)
		acknowledged := f.do(1, core.RequestProbe, "").Index
		before := f.Host(3).Status().Backup.Name
		f.Pass(15 * time.Second)
		if got := f.Host(3).Status().Backup; got.Name != before || got.Error == "" {
			t.Errorf("cut off: got %+v, want %s and an error", got, before)
		}
		f.wantCauses("partition[1 3] partition[2 3] backup_fails[3]")
		f.Heal()
		f.Pass(5 * time.Second)
		f.wantCauses("")
		newest, _, err := archive.Newest(t.Context(), dirOf(3))
		if err != nil || len(newest) != 1 || newest[0].Index < acknowledged {
			t.Errorf("got %+v, %v, want entry %d", newest, err, acknowledged)
		}
	})
}
