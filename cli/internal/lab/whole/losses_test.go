package whole

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// withOnlyReplica runs three nodes on disks with a size. One has the only replica of the machine a,
// whose sum is 1.
func withOnlyReplica(t *testing.T, test func(h hosting, holder *Host, others []core.NodeID)) {
	withHosting(t, Options{Nodes: 3}, func(_ *testing.T, h hosting) {
		for _, id := range h.Running() {
			h.Host(id).Stop()
			h.Host(id).Disk = &Disk{Size: 8 << 20}
			h.Host(id).Start()
		}
		h.Pass(5 * time.Second)
		id := h.CreateMachine("a", adder, 1).Replicas[0]
		h.add(id, "a", 1)
		h.Pass(4 * time.Second)
		test(h, h.Host(id), []core.NodeID{id%3 + 1, (id+1)%3 + 1})
	})
}

func TestPeersWithFullDisksRememberWhatAnOlderCopyLacks(t *testing.T) {
	withOnlyReplica(t, func(h hosting, holder *Host, others []core.NodeID) {
		o, copied := operator(h), filepath.Join(h.Dir, "copy")
		for _, id := range others {
			h.Host(id).Disk.Seize()
		}
		h.Check(os.CopyFS(copied, os.DirFS(holder.Dir())))
		h.add(holder.ID, "a", 2)
		h.Pass(4 * time.Second)
		o.each((*Host).Kill, 1, 2, 3)
		holder.LoseDisk()
		h.Check(os.Rename(copied, holder.Dir()))
		for _, id := range others {
			h.Host(id).Disk.Release()
		}
		o.each((*Host).Start, append(others, holder.ID)...)
		h.Pass(4 * time.Second)
		if err := holder.Reap(); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("got %v, want the older copy to exit", err)
		}
		o.says("123", "cluster why", "error set_back")
	})
}

func TestWhySaysThatAFullDiskCanHideAnOlderCopy(t *testing.T) {
	withOnlyReplica(t, func(h hosting, holder *Host, _ []core.NodeID) {
		o := operator(h)
		holder.Disk.Seize()
		h.add(holder.ID, "a", 2)
		h.Pass(2 * time.Second)
		o.says("123", "cluster why", "older copy")
		holder.Disk.Release()
		h.Pass(2 * time.Second)
		if got := o.run("123", "cluster why"); strings.Contains(got, "older copy") {
			t.Errorf("with room: got %s", got)
		}
	})
}

func TestWhyNamesADamagedLastWriteUntilAnOrderlyStop(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(_ *testing.T, h hosting) {
		o, holder := operator(h), h.Host(h.CreateMachine("a", adder, 1).Replicas[0])
		h.Pass(4 * time.Second)
		h.mark(holder.ID, "a", "marker")
		holder.Kill()
		h.flipText(holder.ID, "wal/*", "marker")
		for _, end := range []func(){holder.Kill, holder.Stop} {
			holder.Start()
			h.Pass(5 * time.Second)
			o.says("123", "cluster why", "warning write_dropped")
			o.says("123", "cluster why", "last writes to machine a")
			end()
		}
		holder.Start()
		h.Pass(5 * time.Second)
		o.says("123", "cluster why", "nothing is wrong")
	})
}

func TestNodeWaitsForRoomToReplaceARemovedLog(t *testing.T) {
	withOnlyReplica(t, func(h hosting, holder *Host, _ []core.NodeID) {
		holder.Disk.Seize()
		for _, path := range must(filepath.Glob(filepath.Join(holder.Dir(), "wal", "*.wal"))) {
			h.Check(os.Remove(path))
		}
		h.add(holder.ID, "a", 2)
		h.Pass(5 * time.Second)
		h.Check(holder.Reap())
		operator(h).says("123", "cluster why", "error files_damaged")
		if _, err := h.CallOn(holder.ID, "a", "add", 0); err == nil {
			t.Error("a write to a removed file is acknowledged")
		}
		holder.Disk.Release()
		h.Pass(10 * time.Second)
		h.wantRepairs(holder.ID, 1)
		h.add(holder.ID, "a", 3)
		holder.Kill()
		holder.Start()
		h.Pass(5 * time.Second)
		h.wantSum("a", 3)
	})
}
