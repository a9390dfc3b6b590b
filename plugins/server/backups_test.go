package server

import (
	"io"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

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
