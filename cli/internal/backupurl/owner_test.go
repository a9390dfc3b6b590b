package backupurl

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// History 2 has the name of history 1. Both list the machine of history 10, but only 2 that of 11.
func TestOwnerTellsClustersOfOneNameApart(t *testing.T) {
	dir := t.TempDir()
	kept := &directory.Group{Name: "kept", History: core.History{ID: 10}}
	list := directory.Encode(&directory.Directory{Index: 7, Groups: []*directory.Group{
		kept, {Name: "shop", History: core.History{ID: 11}},
	}})
	const name = "0000000000000002-7-node1.json"
	if err := os.Mkdir(filepath.Join(dir, "directory"), 0o700); err != nil {
		t.Fatal(err)
	}
	for path, data := range map[string][]byte{
		"20300101T000000.000Z-0000000000000002-node1.snap": nil,
		"directory/" + name:             list,
		"directory/" + name + ".sha256": fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(list), name),
	} {
		if err := os.WriteFile(filepath.Join(dir, path), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	of := func(machine string, history core.HistoryID) backup.Meta {
		return backup.Meta{Cluster: 5, Name: machine, History: core.History{ID: history}}
	}
	c := Cluster{Meta: of("", 1), Machines: []*directory.Group{kept}}
	o, err := c.Owner(t.Context(), archive.Dir(dir))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		meta backup.Meta
		want bool
	}{
		{of("", 1), true}, {of("", 2), false},
		{of("kept", 10), true}, {of("shop", 11), false}, {of("dropped", 12), true},
	} {
		if got := o.HasMade(c.meta); got != c.want {
			t.Errorf("history %v: got %v, want %v", c.meta.History.ID, got, c.want)
		}
	}
}
