package whole

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// hoarder stores what a call brings, or far more.
const hoarder = `local rows = state.map("rows")
	return { name = "hoarder", version = 1, commands = {
	  keep = function(key, value) rows:set(key, value) end,
	  make = function(key, n) rows:set(key, string.rep("x", n)) end,
	  toss = function(key) rows:delete(key) end },
	queries = { has = function(key) return rows:get(key) ~= nil end } }`

const (
	littleRoom = 8 << 20 // of a disk or the memory, in bytes
	hoardBytes = 50_000  // of a row
)

// hoard is a cluster whose machines run hoarder.
type hoard struct {
	hosting
	name string // of the large machine
}

// withHoard runs a test on so many nodes, of which some have little of a resource.
func withHoard(
	t *testing.T, nodes int, lack, name string, small []core.NodeID, test func(*testing.T, hoard),
) {
	o := Options{Nodes: nodes, Script: hoarder, Adjust: func(c *server.Config) { c.DiskReserve = 0 }}
	withHosting(t, o, func(t *testing.T, h hosting) {
		for _, id := range small {
			if host := h.Host(id); lack == core.StalledMemory {
				host.MemoryLimit.Store(littleRoom)
			} else {
				host.Stop()
				host.Disk = &Disk{Size: littleRoom}
				host.Start()
			}
		}
		h.Pass(5 * time.Second)
		if name != core.DefaultMachine {
			h.CreateMachine(name, hoarder, nodes)
		}
		h.Pass(2 * time.Second)
		test(t, hoard{h, name})
	})
}

func (h hoard) call(id core.NodeID, command string, args ...any) error {
	_, err := callOnce(h.limit(), h.machine(id, h.name), command, args...)
	return err
}

func (h hoard) replica(id core.NodeID) core.GroupStatus {
	if h.name == core.DefaultMachine {
		return h.Host(id).Group()
	}
	var own directory.Census
	h.Check(h.Ask(id, directory.Request{Verb: directory.Survey, Stale: true}, &own))
	replicas := own.Nodes[0].Replicas
	return replicas[slices.IndexFunc(replicas, func(r directory.Replica) bool {
		return r.Name == h.name
	})].GroupStatus
}

func (h hoard) report() diagnose.Report { return (&fleet{Cluster: h.Cluster}).report() }

func (h hoard) hasFinding(cause string, id core.NodeID) bool {
	return slices.ContainsFunc(h.report().Findings, func(f diagnose.Finding) bool {
		return f.Cause == cause && slices.Contains(f.Nodes, id)
	})
}

// wantWithinMemory checks that no node uses more than a part of its memory.
func (h hoard) wantWithinMemory(percent int64) {
	h.t.Helper()
	for _, id := range h.Running() {
		m := h.Host(id).Status().Memory
		if m.LimitBytes > 0 && m.UsedBytes > m.LimitBytes*percent/100 {
			h.t.Fatalf("node %d uses %d bytes of %d", id, m.UsedBytes, m.LimitBytes)
		}
	}
}

// wantCaughtUp checks that a replica has all entries after some time, and counts again.
func (h hoard) wantCaughtUp(id core.NodeID) {
	h.t.Helper()
	for range 40 {
		h.Pass(500 * time.Millisecond)
		h.wantWithinMemory(90) // a test may have lowered the limit
	}
	own, other := h.replica(id), h.replica(id%3+1)
	if own.Stalled != "" || own.AppliedIndex != other.AppliedIndex || own.Digest != other.Digest {
		h.t.Fatalf("got %+v, want the state of %+v", own, other)
	}
	h.Host(id%3 + 1).Stop()
	h.Pass(3 * time.Second)
	h.Check(h.call(id, "keep", "last", "v"))
}

// outgrow writes twice of what a small node has room for, and returns the number of rows.
func (h hoard) outgrow(via core.NodeID, isShort bool) (rows int) {
	h.t.Helper()
	for ; rows*hoardBytes < 2*littleRoom; rows++ {
		if isShort {
			h.Check(h.call(via, "make", rows, hoardBytes))
		} else {
			h.Check(h.call(via, "keep", rows, strings.Repeat("x", hoardBytes)))
		}
		h.Pass(10 * time.Millisecond)
		h.wantWithinMemory(85)
	}
	return rows
}

func TestMinorityWithoutRoomStallsAndCatchesUp(t *testing.T) {
	for _, c := range []struct {
		lack, machine               string
		leads, isShort, isRestarted bool
		getsRoom                    bool // instead of deletions
	}{
		{lack: core.StalledMemory, machine: "large", isShort: true},
		{lack: core.StalledMemory, machine: "large", leads: true, getsRoom: true},
		{lack: core.StalledMemory, machine: core.DefaultMachine, isShort: true, isRestarted: true},
		{lack: core.StalledDisk, machine: "large", leads: true},
		{lack: core.StalledDisk, machine: "large", isShort: true, getsRoom: true},
		{lack: core.StalledDisk, machine: core.DefaultMachine, isRestarted: true},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			withHoard(t, 3, c.lack, c.machine, []core.NodeID{3}, func(t *testing.T, h hoard) {
				leader := map[bool]int{false: 1, true: 3}[c.leads]
				operator(h.hosting).run("1", fmt.Sprint("cluster transfer ", leader, " --on-machine ", h.name))
				h.Pass(time.Second)
				rows := h.outgrow(1, c.isShort)
				if c.isRestarted {
					h.Host(3).Stop()
					h.Pass(5 * time.Second)
					h.Host(3).Start()
				}
				h.Pass(5 * time.Second)
				h.wantWithinMemory(85)
				if g := h.replica(3); g.Stalled != c.lack || g.Leader == 0 || g.Leader == 3 {
					t.Fatalf("got %+v, want a follower that has stalled", g)
				}
				h.Check(h.call(3, "keep", "passed on", "v"))
				if got, err := h.QueryOn(3, h.name, "has", "passed on"); got != true {
					t.Errorf("a query at the stalled replica: got %v, %v", got, err)
				}
				operator(h.hosting).says("123", "cluster why", "the "+c.lack+" of node 3 is full, so "+
					"its replica")
				operator(h.hosting).says("123", "cluster why", "tolerates 0 failures")
				switch {
				case !c.getsRoom:
					for row := range rows - 10 {
						h.Check(h.call(1, "toss", row))
					}
				case c.lack == core.StalledMemory:
					h.Host(3).MemoryLimit.Store(8 * littleRoom)
				default:
					h.Host(3).Stop()
					h.Host(3).Disk = &Disk{Size: 16 * littleRoom}
					h.Host(3).Start()
				}
				h.wantCaughtUp(3)
			})
		})
	}
}

// TestStalledReplicaDoesNotWaitForANewDisk loses the disk of one voter while another has stalled.
// The new disk gets no vote before the stalled replica takes entries again.
func TestStalledReplicaDoesNotWaitForANewDisk(t *testing.T) {
	withHoard(t, 3, core.StalledDisk, "large", []core.NodeID{3}, func(t *testing.T, h hoard) {
		operator(h.hosting).run("1", "cluster transfer 1 --on-machine large")
		h.Pass(time.Second)
		h.outgrow(1, true)
		h.Pass(5 * time.Second)
		h.Host(2).Kill()
		h.Host(2).LoseDisk()
		h.Host(2).Start()
		h.Pass(time.Second)
		_ = h.call(1, "toss", 0) // it cannot be committed yet
		for range 4 {
			h.Host(3).Volume.Enlarge()
		}
		h.Pass(Patience)
		h.Check(h.call(1, "keep", "last", "v"))
	})
}

func TestReplicaThatWasCutOffTakesOnlyWhatFits(t *testing.T) {
	withHoard(t, 3, core.StalledMemory, "large", []core.NodeID{3}, func(t *testing.T, h hoard) {
		operator(h.hosting).run("1", "cluster transfer 1 --on-machine large")
		h.Pass(time.Second)
		h.Unplug(h.Host(3).IP)
		h.Pass(3 * time.Second)
		rows := h.outgrow(1, true)
		h.Heal()
		h.wantStall(3)
		for row := range rows {
			h.Check(h.call(1, "toss", row))
		}
		h.wantCaughtUp(3)
	})
}

// wantStall checks that a replica stalls before its node has used up its memory.
func (h hoard) wantStall(id core.NodeID) {
	h.t.Helper()
	for range 100 {
		h.Pass(100 * time.Millisecond)
		h.wantWithinMemory(90) // a test may have lowered the limit
	}
	if g := h.replica(id); g.Stalled != core.StalledMemory {
		h.t.Fatalf("got %+v, want a replica that has stalled", g)
	}
}

func TestNewReplicaOfAnEmptiedMachineCatchesUpOnASmallNode(t *testing.T) {
	withHoard(t, 3, core.StalledMemory, core.DefaultMachine, nil, func(t *testing.T, h hoard) {
		h.name = "large"
		g := h.CreateMachine(h.name, hoarder, 1)
		small := g.Replicas[0]%3 + 1
		h.Host(small).MemoryLimit.Store(littleRoom)
		rows := h.outgrow(g.Replicas[0], true)
		for row := range rows - 10 {
			h.Check(h.call(g.Replicas[0], "toss", row))
		}
		h.Pass(2 * time.Second) // for the placement to see that it fits
		operator(h.hosting).says("123", "machine set large --replicas 3", "OK")
		h.Settle()
		h.wantCaughtUp(small)
	})
}

func TestNodeWithManyEmptiedMachinesCatchesUp(t *testing.T) {
	withHoard(t, 3, core.StalledMemory, core.DefaultMachine, nil, func(t *testing.T, h hoard) {
		const rows = 25
		var machines []hoard
		for i := range 6 {
			machines = append(machines, hoard{h.hosting, fmt.Sprint("m", i)})
			h.CreateMachine(machines[i].name, hoarder, 3)
			for row := range rows {
				h.Check(machines[i].call(1, "make", row, hoardBytes))
			}
		}
		h.Pass(2 * time.Second)
		h.Host(3).MemoryLimit.Store(h.Host(3).Status().Memory.UsedBytes * 100 / 88)
		machines[0].wantStall(3)
		for _, m := range machines {
			for row := range rows {
				h.Check(m.call(1, "toss", row))
			}
		}
		machines[5].wantCaughtUp(3)
	})
}

func TestEqualNodesDoNotStallWhenTheyReturn(t *testing.T) {
	all := []core.NodeID{1, 2, 3}
	withHoard(t, 3, core.StalledMemory, "large", all, func(t *testing.T, h hoard) {
		for row := range 80 {
			h.Check(h.call(1, "make", row, hoardBytes))
		}
		for i, id := range slices.Repeat(all, 2) {
			leave, back := h.Host(id).Stop, h.Host(id).Start
			if i >= len(all) {
				leave, back = func() { h.Unplug(h.Host(id).IP) }, h.Heal
			}
			leave()
			h.Pass(5 * time.Second)
			for row := range 100 {
				if row == 10 {
					back()
				}
				h.Check(h.call(id%3+1, "make", row%80, hoardBytes))
				h.Pass(50 * time.Millisecond)
				if row > 30 && h.replica(id).Stalled != "" {
					t.Fatalf("node %d has stalled: %+v", id, h.replica(id))
				}
			}
		}
		h.wantCaughtUp(3)
	})
}

func TestDropFreesANodeThatHasStalled(t *testing.T) {
	withHoard(t, 3, core.StalledMemory, "large", []core.NodeID{3}, func(t *testing.T, h hoard) {
		h.outgrow(1, true)
		operator(h.hosting).says("123", "machine drop large --confirm large", "OK")
		h.name = core.DefaultMachine
		h.wantCaughtUp(3)
		if m := h.Host(3).Status().Memory; m.UsedBytes > littleRoom/8 {
			t.Errorf("got %+v", m)
		}
	})
}

// fill writes until the machine is refused, and returns the number of rows.
func (h hoard) fill(each func()) (rows int) {
	h.t.Helper()
	for ; rows*hoardBytes < littleRoom; rows++ {
		if err := h.call(1, "make", rows, hoardBytes); err != nil {
			if f, ok := errors.AsType[*core.Failure](err); !ok || !strings.HasSuffix(f.Code, "-full") {
				h.t.Fatal(err)
			}
			return rows
		}
		h.Pass(100 * time.Millisecond)
		each()
	}
	h.t.Fatal("the machine is never refused")
	return rows
}

func TestEqualNodesWarnAndThenRefuseTogether(t *testing.T) {
	for lack, warning := range map[string]string{"memory": "memory_low", "disk": "disk_low"} {
		withHoard(t, 3, lack, "large", []core.NodeID{1, 2, 3}, func(t *testing.T, h hoard) {
			wasWarned := false
			wantNoStall := func() { // the manual: "the replica on the fullest [disk] may stall"
				for _, id := range h.Running() {
					if g := h.replica(id); g.Stalled == core.StalledMemory {
						t.Fatalf("node %d has stalled: %+v", id, g)
					}
				}
			}
			rows := h.fill(func() {
				wantNoStall()
				wasWarned = wasWarned || h.hasFinding(warning, 1)
			})
			for row := range rows {
				h.Check(h.call(1, "toss", row))
				h.Pass(20 * time.Millisecond)
				wantNoStall()
			}
			if !wasWarned {
				t.Errorf("%s: no warning came before the refusal", lack)
			}
			h.wantCaughtUp(3)
		})
	}
}

func TestMachinesThatGrowAtOnceStayWithinTheDisk(t *testing.T) {
	withHoard(t, 1, core.StalledDisk, core.DefaultMachine, []core.NodeID{1},
		func(t *testing.T, h hoard) {
			var machines []hoard
			for i := range 6 {
				machines = append(machines, hoard{h.hosting, fmt.Sprint("m", i)})
				h.CreateMachine(machines[i].name, hoarder, 1)
			}
			h.Pass(3 * time.Second)
			var writers sync.WaitGroup
			keys := make([][]string, 4*len(machines))
			for w := range keys {
				writers.Go(func() { // ends after 10 s
					for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
						key := fmt.Sprint(w, "-", len(keys[w]))
						if machines[w%6].call(1, "make", key, 2*hoardBytes) == nil {
							keys[w] = append(keys[w], key)
						} else {
							<-time.After(100 * time.Millisecond)
						}
					}
				})
			}
			writers.Wait()
			h.Pass(10 * time.Second)
			const reserve = littleRoom / 8
			n := len(slices.Concat(keys...)) * 2 * hoardBytes
			if n < littleRoom/4 || n > littleRoom-reserve {
				t.Errorf("the machines have stored %d bytes on a disk of %d", n, littleRoom)
			}
			h.Check(h.call(1, "keep", "small", "v"))
			for w, m := range slices.Repeat(machines, 4) {
				for _, key := range keys[w] {
					h.Check(m.call(1, "toss", key))
				}
			}
			h.Pass(10 * time.Second)
			h.Check(machines[0].call(1, "make", "new", 2*hoardBytes))
		})
}

func TestFullMachineOnACrowdedDiskIsEmptiedDuringAFlood(t *testing.T) {
	withHoard(t, 1, core.StalledDisk, "large", []core.NodeID{1}, func(t *testing.T, h hoard) {
		rows := h.fill(func() {})
		h.Pass(3 * time.Second)
		h.Host(1).Volume.Fill(0)
		var flood sync.WaitGroup
		for w := range 8 {
			flood.Go(func() { // ends after 14 s
				for i, end := 0, time.Now().Add(14*time.Second); time.Now().Before(end); i++ {
					_ = h.call(1, "keep", fmt.Sprint(w, "-", i), strings.Repeat("x", 200)) // most are refused
					<-time.After(20 * time.Millisecond)
				}
			})
		}
		h.Pass(11 * time.Second)
		for row := range rows {
			h.Check(h.call(1, "toss", row))
		}
		flood.Wait()
		h.Pass(10 * time.Second)
		h.Check(h.call(1, "keep", "new", strings.Repeat("x", hoardBytes)))
	})
}
