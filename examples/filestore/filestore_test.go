package filestore

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestConformance(t *testing.T) { persisttest.Run(t, persisttest.Subject{Open: Open}) }

// TestEraseClearsRemovedEntries checks what the conformance suite does not.
func TestEraseClearsRemovedEntries(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(vfs.OS(), dir)
	check(t, err)
	check(t, s.Write([]core.Update{groupWith(1, "public"), groupWith(2, "secret")}))
	check(t, s.Write([]core.Update{{Group: 2, Remove: true}}))
	if !hasText(t, dir, "secret") {
		t.Fatal("there is nothing to erase")
	}
	check(t, s.(core.ErasingStore).Erase(func(int) error { return nil }))
	if hasText(t, dir, "secret") {
		t.Error("a file still has the removed entry")
	}

	check(t, s.Close())
	s, err = Open(vfs.OS(), dir)
	check(t, err)
	entries, err := s.Entries(nil, 1, 1, 2, 1<<20)
	if err != nil || string(entries[0].Data) != "public" {
		t.Errorf("got %v, %v, want the entry that was kept", entries, err)
	}
	check(t, s.Close())
}

// groupWith returns an update that creates a group with one entry.
func groupWith(g core.GroupID, data string) core.Update {
	members := core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}}
	return core.Update{Group: g, Install: &core.SnapshotMeta{Membership: members},
		Entries: []core.Entry{{
			Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryCommand, Data: []byte(data),
		}}}
}

// hasText reports whether any file in a directory contains a text.
func hasText(t *testing.T, dir, text string) bool {
	files, err := os.ReadDir(dir)
	check(t, err)
	for _, file := range files {
		content, err := os.ReadFile(filepath.Join(dir, file.Name()))
		check(t, err)
		if bytes.Contains(content, []byte(text)) {
			return true
		}
	}
	return false
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
