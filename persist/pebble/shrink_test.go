package pebble

import (
	"math/rand/v2"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// largeDisk is a file system whose free space is known, and plenty.
type largeDisk struct{ vfs.FS }

func (largeDisk) Space(string) (free, size uint64) { return 1 << 40, 1 << 41 }

func TestTablesOfAnEmptiedLogAreRemoved(t *testing.T) {
	const last = 40
	opened, err := Open(largeDisk{vfs.NewMemory(1)}, "d", Config{MemtableBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	write := func(u core.Update) {
		if err := opened.Write([]core.Update{u}); err != nil {
			t.Fatal(err)
		}
	}
	meta := core.SnapshotMeta{Membership: core.Membership{
		Members: []core.Member{{ID: 1, Role: core.Voter}}}}
	write(core.Update{Group: 1, Install: &meta})
	random := rand.NewChaCha8([32]byte{})
	for i := range core.Index(last) {
		meta.Position = core.Position{Term: 1, Index: i + 1}
		e := core.Entry{Position: meta.Position, Kind: core.EntryCommand, Data: make([]byte, 200<<10)}
		_, _ = random.Read(e.Data)
		write(core.Update{Group: 1, Entries: []core.Entry{e}})
	}
	write(core.Update{Group: 1, Snapshot: &meta, Compact: last})
	tree := opened.(store).tree
	tree.shrinker.running.Wait()
	if got := tree.db.Metrics().Total().Size; got > 1<<20 {
		t.Errorf("got %d bytes of tables", got)
	}
}
