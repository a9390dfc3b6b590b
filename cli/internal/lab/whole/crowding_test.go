package whole

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// heaper stores rows of 100 kB.
const heaper = `local rows = state.map("rows")
	return { name = "heaper", version = 1, commands = {
	  keep = function(key) rows:set(key, string.rep("x", 100000)) return "kept" end } }`

// withLittleMemory runs a test on nodes with 8 MiB of memory. A machine fills them with 49 rows.
func withLittleMemory(t *testing.T, nodes int, test func(*testing.T, operator)) {
	often := func(c *server.Config) { c.SnapshotEntries = 10 }
	withHosting(t, Options{Nodes: nodes, Adjust: often}, func(t *testing.T, h hosting) {
		for _, id := range h.Running() {
			h.Host(id).MemoryLimit.Store(8 << 20)
		}
		h.Pass(5 * time.Second)
		test(t, operator(h))
	})
}

// heap creates a machine with so many rows, or as many as fit, and saves it as DIR/NAME.snap.
func (o operator) heap(name string, replicas, rows int) *directory.Group {
	o.t.Helper()
	g := o.CreateMachine(name, heaper, replicas)
	for i := range rows {
		got := o.run("1", fmt.Sprintf("call keep %d --on-machine %s", i, name))
		o.Pass(50 * time.Millisecond)
		if strings.Contains(got, "cannot grow") {
			break
		}
	}
	o.Pass(2 * time.Second)
	o.says("1", fmt.Sprintf("cluster snapshot save DIR/%s.snap --on-machine %[1]s", name), "OK")
	return g
}

// wantGrowth checks that a machine takes another row.
func (o operator) wantGrowth(name string) {
	o.t.Helper()
	o.Pass(2 * time.Second)
	o.says("1", "call keep more --on-machine "+name, "kept")
}

func TestCopyThatWouldStopItsOriginalIsRefused(t *testing.T) {
	withLittleMemory(t, 3, func(t *testing.T, o operator) {
		o.heap("shop", 3, 28)
		o.says("1", "machine restore copy DIR/shop.snap", "other machines stop growing at 5.00 MiB")
		o.wantGrowth("shop")
		if d := o.Settle(); len(d.Groups) != 1 || len(d.Failures) > 0 {
			t.Errorf("the refusal has changed the directory: %+v", d)
		}
		for _, id := range o.Running() {
			o.Host(id).MemoryLimit.Store(12 << 20)
		}
		o.Pass(2 * time.Second)
		o.says("1", "machine restore copy DIR/shop.snap", "OK")
		o.wantGrowth("shop")
	})
}

func TestCopyThatWouldTakeTheSpaceOfASnapshotIsRefused(t *testing.T) {
	withLittleMemory(t, 3, func(t *testing.T, o operator) {
		o.Host(3).Stop()
		o.Host(3).Disk = &Disk{Size: 16 << 20}
		o.Host(3).Start()
		for _, id := range o.Running() {
			o.Host(id).MemoryLimit.Store(0)
		}
		o.Pass(3 * time.Second)
		o.heap("shop", 3, 20)
		o.Host(3).Disk.outside.Store(int64(o.Host(3).Status().Disk.FreeBytes) - 3<<20)
		o.Pass(3 * time.Second)
		o.says("1", "machine restore copy DIR/shop.snap", "on its disk beyond the reserve, and its other")
		o.wantGrowth("shop")
	})
}

func TestOfTwoCopiesAtOnceOnlyOneIsPlaced(t *testing.T) {
	for _, second := range []core.NodeID{1, 2} {
		withLittleMemory(t, 3, func(t *testing.T, o operator) {
			o.heap("shop", 3, 18)
			h := hosting(o)
			file := h.backupOf(1, "shop")
			var errs [2]error
			var asking sync.WaitGroup
			nodes := []core.NodeID{1, second}
			for i, id := range nodes {
				h.upload(id, uint64(i+1), file)
			}
			for i, id := range nodes {
				r := restoring(fmt.Sprint("copy", i), uint64(i+1))
				asking.Go(func() { errs[i] = h.Ask(id, r, nil) }) // ends with the answer
			}
			asking.Wait()
			if (errs[0] == nil) == (errs[1] == nil) {
				t.Errorf("through nodes %v: got %v, want one refusal", nodes, errs)
			}
			h.upload(3, 3, file)
			h.wantFailure(h.Ask(3, restoring("third", 3), nil), "stop growing")
			o.wantGrowth("shop")
		})
	}
}

func TestMovesLeaveRoomToGrowButARebuildDoesNot(t *testing.T) {
	withLittleMemory(t, 4, func(t *testing.T, o operator) {
		shop := o.heap("shop", 3, 28)
		spare := hosting(o).outside(shop)[0]
		if g := o.heap("bulk", 1, 28); g.Replicas[0] != spare {
			t.Fatalf("bulk is on %v, want node %d", g.Replicas, spare)
		}
		const lost = 3
		refusal := fmt.Sprintf("node %d uses 2.67 MiB of its 8.00 MiB of memory, and its other", spare)
		o.says("1", fmt.Sprint("cluster drain ", lost), refusal)
		o.says("1", "machine set bulk --replicas 3", "stop growing")
		o.wantGrowth("bulk")

		o.Host(lost).Kill()
		o.Pass(30 * time.Second)
		o.says("1", fmt.Sprint("cluster remove --force ", lost), "OK")
		o.Pass(10 * time.Second)
		if g := o.Settle().Group(shop.ID); len(hosting(o).outside(g)) > 0 {
			t.Errorf("shop is on %v, want it rebuilt on node %d", g.Replicas, spare)
		}
	})
}

func TestFullMachineFitsAnEqualNodeAndAdmitsAnEmptyOne(t *testing.T) {
	withLittleMemory(t, 4, func(t *testing.T, o operator) {
		shop := o.heap("shop", 3, 80)
		o.says("1", "call keep more --on-machine shop", "cannot grow")
		o.says("1", "machine create locks --script kv", "OK")
		o.Pass(2 * time.Second)
		o.says("1", fmt.Sprint("cluster drain ", shop.Replicas[2]), "OK")
	})
}

func TestFullClusterIsRestoredIntoAnEqualOne(t *testing.T) {
	withLittleMemory(t, 3, func(t *testing.T, o operator) {
		o.heap("shop", 3, 25)
		o.heap("bulk", 3, 80)
		o.says("1", "cluster snapshot save DIR/all.tar --all", "OK")
		ids := o.Running()
		for _, isListed := range []bool{true, false} { // as unrestored
			for _, id := range ids {
				o.Host(id).Stop()
			}
			o.missesMachines = isListed
			o.Restore(ids, o.Dir+"/all.tar")
			for _, id := range ids {
				o.Host(id).Start()
			}
			o.Pass(5 * time.Second)
			if isListed { // so the cluster is not empty
				o.CreateMachine("locks", adder, 3)
				o.says("1", "machine restore --all DIR/all.tar", "OK restored=2")
				continue
			}
			for _, name := range []string{"bulk", "shop"} {
				o.says("1", "machine restore "+name+" DIR/all.tar", "OK machine="+name)
			}
		}
	})
}

func TestFullNodeIsReplacedByAnEqualOne(t *testing.T) {
	withLittleMemory(t, 4, func(t *testing.T, o operator) {
		o.says("1", "cluster drain 4", "OK")
		o.CreateMachine("locks", adder, 3)
		o.heap("shop", 3, 24)
		o.heap("bulk", 3, 80)
		o.says("1", "cluster drain 4 --cancel", "OK")
		o.Pass(3 * time.Second)
		o.says("1", "cluster drain 3", "OK moves=3")
	})
}

func TestMachinesRegainTheirReplicasInAFullCluster(t *testing.T) {
	withLittleMemory(t, 3, func(t *testing.T, o operator) {
		o.heap("shop", 3, 25)
		o.heap("bulk", 3, 80)
		o.says("1", "cluster snapshot save DIR/all.tar --all", "OK")
		ids := o.Running()
		for _, id := range ids {
			o.Host(id).Stop()
		}
		o.missesMachines = true
		o.Restore(ids, o.Dir+"/all.tar")
		for _, id := range ids {
			o.Host(id).Start()
		}
		o.Pass(5 * time.Second)
		o.says("1", "machine restore --all DIR/all.tar --replicas 1", "OK restored=2")
		for _, name := range []string{"shop", "bulk"} {
			o.awaitReplicas(name, 3)
		}
	})
}

func TestOfTwoCopiesAtOnceOnlyOneFindsTheClusterEmpty(t *testing.T) {
	withLittleMemory(t, 3, func(t *testing.T, o operator) {
		o.heap("shop", 3, 27)
		h := hosting(o)
		file := h.backupOf(1, "shop")
		o.says("1", "machine drop shop --confirm shop", "OK")
		o.Pass(10 * time.Second)
		var errs [2]error
		var asking sync.WaitGroup
		for i := range errs {
			at := int64(0)
			for piece := range slices.Chunk(file, 1<<19) {
				h.Check(h.Ask(core.NodeID(i+1), directory.Request{
					Verb: directory.Upload, Stream: uint64(i + 1), Offset: at, Data: piece,
				}, nil))
				at += int64(len(piece))
			}
		}
		for i := range errs {
			r := restoring(fmt.Sprint("copy", i), uint64(i+1))
			asking.Go(func() { errs[i] = h.Ask(core.NodeID(i+1), r, nil) }) // ends with the answer
		}
		asking.Wait()
		placed := slices.Index(errs[:], nil)
		if placed < 0 {
			t.Fatalf("got %v, want one refusal", errs)
		}
		h.wantFailure(errs[1-placed], "stop growing")
		o.Pass(3 * time.Second)
		o.wantGrowth(fmt.Sprint("copy", placed))
	})
}

func TestBackupIsJudgedByItsMemoryAndNotByItsLength(t *testing.T) {
	const counter = `local rows = state.map("rows")
		return { name = "counter", version = 1, commands = {
		  fill = function(at) for i = 1, 1000 do rows:set(at .. i, i) end return "filled" end } }`
	withLittleMemory(t, 3, func(t *testing.T, o operator) {
		o.CreateMachine("small", counter, 3)
		for i := range 60 {
			o.says("1", fmt.Sprintf("call fill %c%c --on-machine small", 'a'+i/26, 'a'+i%26), "filled")
		}
		o.Pass(2 * time.Second)
		o.says("1", "cluster snapshot save DIR/small.snap --on-machine small", "OK")
		if length := len(hosting(o).backupOf(1, "small")); length > 1<<20 {
			t.Fatalf("the backup has %d bytes, want a length that fits easily", length)
		}
		o.says("1", "machine restore copy DIR/small.snap", "stop growing")
	})
}

func TestPlannedMoveIsDroppedIfItsTargetHasNoRoomByThen(t *testing.T) {
	withLittleMemory(t, 4, func(t *testing.T, o operator) {
		o.says("1", "cluster drain 4", "OK")
		o.heap("shop", 3, 19)
		bulk := o.heap("bulk", 3, 17)
		o.says("1", "cluster drain 4 --cancel", "OK")
		o.Host(4).Stop() // so the second move waits
		o.Check(hosting(o).Ask(1, directory.Request{Verb: directory.Drain, Node: 3}, nil))
		o.Host(4).MemoryLimit.Store(5 << 20)
		o.Host(4).Start()
		o.Pass(30 * time.Second)
		if g := o.Settle().Group(bulk.ID); !slices.Equal(g.Replicas, bulk.Replicas) {
			t.Errorf("bulk is on %v, want %v", g.Replicas, bulk.Replicas)
		}
		o.says("1", "cluster drain 3", "stop growing")
	})
}
