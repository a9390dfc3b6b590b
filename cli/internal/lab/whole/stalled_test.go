package whole

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// withSmallThird runs a test on three nodes with the machine shop. The disk of node 3 has a size.
func withSmallThird(t *testing.T, test func(*testing.T, *fleet, *Disk)) {
	withFleet(t, 3, func(c *server.Config) { c.DiskReserve = 0 }, func(t *testing.T, f *fleet) {
		h := f.Host(3)
		h.Stop()
		h.Disk = &Disk{Size: 8 << 20}
		h.Start()
		f.Pass(3 * time.Second)
		f.CreateMachine("shop", teller, 3)
		f.Settle()
		test(t, f, h.Disk)
	})
}

// overfill writes more to a machine than the open segment of a log holds.
func (f *fleet) overfill(machine string) {
	for range 8 {
		must(f.CallOn(1, machine, "keep", "big", strings.Repeat("x", 20<<10)))
	}
}

// wantServed checks that a node answers a read with the newest write, and takes a write, at once.
func (f *fleet) wantServed(id core.NodeID, machine string) {
	f.t.Helper()
	value, path := fmt.Sprint(time.Now().UnixNano()), "/v1/machines/"+machine
	must(f.CallOn(1, machine, "keep", "k", value))
	if status, text := f.http(id, "GET", path+"/queries/get?k=k&@timeout=1s", ""); status !=
		http.StatusOK || !strings.Contains(text, value) {
		f.t.Errorf("a read of %s at node %d: got %d %s, want %s", machine, id, status, text, value)
	}
	if status, text := f.http(id, "POST", path+"/commands/keep?@timeout=1s", `["j",1]`); status !=
		http.StatusOK {
		f.t.Errorf("a write to %s at node %d: got %d %s", machine, id, status, text)
	}
}

// replicaAt returns the status of a node's only replica of a named machine.
func (f *fleet) replicaAt(id core.NodeID) core.GroupStatus {
	var own directory.Census
	f.Check(f.Ask(id, directory.Request{Verb: directory.Survey, Stale: true}, &own))
	return own.Nodes[0].Replicas[0].GroupStatus
}

func TestNodeThatCannotStorePassesRequestsOn(t *testing.T) {
	for lack, fill := range map[string]func(*Disk){
		"space is taken by other programs": (*Disk).Seize, "is out of inodes": (*Disk).TakeInodes,
	} {
		withSmallThird(t, func(t *testing.T, f *fleet, disk *Disk) {
			fill(disk)
			f.Pass(2 * time.Second)
			f.overfill("shop")
			f.wantServed(3, "shop")
			f.overfill(core.DefaultMachine)
			for range 2 {
				f.wantServed(3, core.DefaultMachine)
				f.wantServed(3, "shop")
				f.Pass(5 * time.Second)
			}
			if own, ahead := f.replicaAt(3), f.replicaAt(1); own.Leader == 0 ||
				own.AppliedIndex >= ahead.AppliedIndex {
				t.Errorf("got %+v, want a replica that is behind and knows its leader", own)
			}
			if status, _ := f.http(3, "GET", "/readyz", ""); status == http.StatusOK {
				t.Error("a node that cannot store the users and the directory says that it is ready")
			}
			if said := fmt.Sprint(f.report().Findings); !strings.Contains(said, lack) {
				t.Errorf("got %s, want %q", said, lack)
			}
			f.Host(3).Stop() // fails the test after an error
			disk.Release()
			f.Host(3).Start()
			f.Pass(5 * time.Second)
			f.wantReady(3, "")
			if own, ahead := f.replicaAt(3), f.replicaAt(1); own.AppliedIndex != ahead.AppliedIndex {
				t.Errorf("got entry %d, want %d", own.AppliedIndex, ahead.AppliedIndex)
			}
		})
	}
}
