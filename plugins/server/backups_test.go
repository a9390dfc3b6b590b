package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// indexOfBackup makes a backup of a node, and returns the index of its state.
func indexOfBackup(n *Node) (core.Index, error) {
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
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		for _, c := range []struct {
			what     string
			fault    func()
			succeeds bool
		}{
			{"slow", func() { b.hosts[3].delay.Store(int64(30 * time.Millisecond)) }, true},
			{"cut off", func() { b.network.Isolate(addrIn(3)) }, false},
			{"back", b.network.Heal, true},
			{"removed", func() { b.do(1, core.RequestChange, removeThird) }, false},
		} {
			c.fault()
			acknowledged := b.do(1, core.RequestProbe, "").Index
			got, err := indexOfBackup(b.hosts[3].Node)
			if (err == nil) != c.succeeds || err == nil && got < acknowledged {
				t.Errorf("%s: got entry %d of %d, %v", c.what, got, acknowledged, err)
			}
		}
	})
}

func TestBackupOfAStateThatWentBackFails(t *testing.T) {
	meta := backup.Meta{Snapshot: core.SnapshotMeta{
		Position:   core.Position{Term: 1, Index: 8},
		Membership: core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}},
	}}
	_, err := backup.NewWriter(&recentBackup{io.Discard, 9}, meta)
	if err == nil || !strings.Contains(err.Error(), "went back to entry 8") {
		t.Errorf("got %v", err)
	}
}

// TestScheduledBackupsUnderFaults: a node that is cut off makes none, and says so.
func TestScheduledBackupsUnderFaults(t *testing.T) {
	root := t.TempDir()
	dirOf := func(id core.NodeID) archive.Dir {
		return archive.Dir(filepath.Join(root, fmt.Sprint(id)))
	}
	schedule := func(c *Config) {
		c.Backup = &archive.Schedule{Bucket: dirOf(c.ID), Every: 4 * time.Second, Keep: 2}
	}
	inBubble(t, 3, schedule, func(t *testing.T, b *bubble) {
		b.wantCauses("")
		b.network.Isolate(addrIn(3))
		b.pass(time.Second)
		acknowledged := b.do(1, core.RequestProbe, "").Index
		before := b.hosts[3].Status().Backup.Name
		b.pass(15 * time.Second)
		if got := b.hosts[3].Status().Backup; got.Name != before || got.Error == "" {
			t.Errorf("cut off: got %+v, want %s and an error", got, before)
		}
		b.wantCauses("partition[1 3] backup_fails[3]")
		b.network.Heal()
		b.pass(5 * time.Second)
		b.wantCauses("")
		newest, _, err := archive.Newest(t.Context(), dirOf(3))
		if err != nil || len(newest) != 1 || newest[0].Index < acknowledged {
			t.Errorf("got %+v, %v, want entry %d", newest, err, acknowledged)
		}
	})
}
