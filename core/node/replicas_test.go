package node

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

// gates stops the machines and snapshot files of a group at chosen points.
type gates struct {
	mu      sync.Mutex
	shut    map[string]chan struct{} // by point and group
	waiting atomic.Int64
	open    atomic.Int64 // machines that are not closed, and views and states that are not released
}

// stop makes a group wait at a point until the result is called.
func (g *gates) stop(point string, id core.GroupID) (resume func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	gate := make(chan struct{})
	g.shut[fmt.Sprint(point, id)] = gate
	return sync.OnceFunc(func() { close(gate) })
}

func (g *gates) pass(point string, id core.GroupID) {
	g.mu.Lock()
	gate := g.shut[fmt.Sprint(point, id)]
	g.mu.Unlock()
	if gate != nil {
		g.waiting.Add(1)
		<-gate
		g.waiting.Add(-1)
	}
}

// gatedMachine is a journal with the points "apply", "query", "freeze" and "save". It panics if it
// is used after Close.
type gatedMachine struct {
	*journal
	gates  *gates
	group  core.GroupID
	closed atomic.Bool
}

func (m *gatedMachine) pass(point string) {
	m.gates.pass(point, m.group)
	if m.closed.Load() {
		panic("the machine is closed at " + point)
	}
}

func (m *gatedMachine) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	m.pass("apply")
	return m.journal.Apply(dst, entries)
}

func (m *gatedMachine) View() (core.View, error) {
	m.gates.open.Add(1)
	return gatedState{m: m, count: frozenCount(len(m.commands))}, nil
}

func (m *gatedMachine) Snapshot() (core.Snapshot, error) {
	m.pass("freeze")
	m.gates.open.Add(1)
	frozen, err := m.journal.Snapshot()
	return gatedState{m: m, frozen: frozen}, err
}

func (m *gatedMachine) Close() error {
	m.closed.Store(true)
	m.gates.open.Add(-1)
	return nil
}

// gatedState is a view or a snapshot of a gatedMachine.
type gatedState struct {
	m      *gatedMachine
	count  frozenCount
	frozen core.Snapshot
}

func (s gatedState) Query(q []byte) core.Result {
	s.m.pass("query")
	return s.count.Query(q)
}

func (s gatedState) WriteTo(w io.Writer) (int64, error) {
	s.m.pass("save")
	return s.frozen.WriteTo(w)
}

func (s gatedState) Release() { s.m.gates.open.Add(-1) }

// gatedFiles has the point "create".
type gatedFiles struct {
	core.Snapshots
	gates *gates
}

func (f gatedFiles) Create(g core.GroupID, at core.Position) (core.SnapshotWriter, error) {
	f.gates.pass("create", g)
	return f.Snapshots.Create(g, at)
}

// fleet is three nodes in virtual time that open groups of the directory.
type fleet struct {
	*gates
	t     *testing.T
	nodes []*Node
	disks core.DiskID
}

func newFleet(t *testing.T, change func(*Config)) *fleet {
	// With several processors, many timers can crash the race detector: https://go.dev/issue/78156.
	processors := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(processors) })
	f := &fleet{gates: &gates{shut: map[string]chan struct{}{}}, t: t}
	f.nodes = startNodes(t, 3, func(c *Config) {
		disk := vfs.NewMemory(1)
		store, err := wal.Open(disk, "wal", wal.Config{SegmentBytes: 64 << 10, Inline: true})
		files, filesErr := snapfile.Open(disk, "snapshots")
		if err = errors.Join(err, filesErr); err != nil {
			t.Fatal(err)
		}
		c.Store, c.Snapshots, c.ChunkBytes = store, gatedFiles{files, f.gates}, 64
		c.Engine.Raft.FeatureLevel = core.FeatureLevel3
		c.Engine.SnapshotEntries, c.Engine.DigestEvery, c.Engine.TailEntries = 60, 8, -1
		c.Machine = func(g core.GroupID) (core.StateMachine, error) {
			f.open.Add(1)
			return &gatedMachine{journal: newJournal(), gates: f.gates, group: g}, nil
		}
		if change != nil {
			change(c)
		}
	})
	return f
}

// create opens a replica of a group of all three nodes on some of them.
func (f *fleet) create(g core.GroupID, nodes ...*Node) {
	f.t.Helper()
	for _, n := range nodes {
		f.disks++
		err := n.Open(g, engine.Replica{Disk: f.disks}, &core.SnapshotMeta{Membership: threeVoters()})
		if err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *fleet) until(what string, ok func() bool) {
	f.t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatalf("no %s", what)
		}
	}
}

// roles waits until a group has a leader, and returns it and a follower.
func (f *fleet) roles(g core.GroupID) (leader, follower *Node) {
	f.t.Helper()
	f.until("leader", func() bool {
		for i, n := range f.nodes {
			leader, follower = n, f.nodes[(i+1)%3]
			own, _ := leader.GroupStatus(g)
			if s, _ := follower.GroupStatus(g); own.Role == "leader" && s.AppliedIndex > 0 {
				return true
			}
		}
		return false
	})
	return leader, follower
}

// submit sends a request, and returns a caller with room for a second answer, which would be wrong.
func submit(n *Node, g core.GroupID, kind core.RequestKind) caller {
	c := make(caller, 2)
	n.Submit([]core.Request{{Group: g, Kind: kind, Data: []byte("data"), Caller: c}})
	return c
}

func (f *fleet) write(n *Node, g core.GroupID, commands int) {
	f.t.Helper()
	for range commands {
		if r := <-submit(n, g, core.RequestCommand); r.Err != nil {
			f.t.Fatal(r.Err)
		}
	}
}

// remove deletes a replica, and checks that nothing is left.
func (f *fleet) remove(n *Node, g core.GroupID) {
	f.t.Helper()
	if err := n.Delete(g); err != nil {
		f.t.Error(err)
	}
	f.checkGone(n, g)
}

// checkGone fails if a node has anything left of a group.
func (f *fleet) checkGone(n *Node, g core.GroupID) {
	f.t.Helper()
	synctest.Wait()
	_, err := n.config.Store.State(g)
	held, _ := n.config.Snapshots.List(g)
	if !errors.Is(err, core.ErrNoGroup) || len(held) > 0 || n.Access(g) != nil {
		f.t.Errorf("the log gives %v, and there are snapshots %v; want nothing", err, held)
	}
	if r := <-submit(n, g, core.RequestCommand); !errors.Is(r.Err, core.ErrNoGroup) {
		f.t.Errorf("a command gets %v, want no such group", r.Err)
	}
	left, _ := inHandler(n, func() int {
		h := n.handler
		return len(h.machines) - 1 + len(h.draining) + len(h.changing) + len(h.sending) +
			len(h.receiving) + int(h.queries.n.Load())
	})
	synctest.Wait()
	n.workers.mu.Lock()
	defer n.workers.mu.Unlock()
	if left += len(n.workers.queues); left > 0 {
		f.t.Errorf("%d machines, transfers, queries or workers are left", left)
	}
}

// checkClosed closes the nodes, and fails unless every machine, view and state was released.
func (f *fleet) checkClosed() {
	f.t.Helper()
	for _, n := range f.nodes {
		if err := n.Close(); err != nil {
			f.t.Error(err)
		}
	}
	if n := f.open.Load(); n != 0 {
		f.t.Errorf("%d machines, views or states are open", n)
	}
}

// TestDeleteUnderLoad: every caller gets one answer, nothing is left, and the id can be used again.
func TestDeleteUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, nil)
		for round := range 4 {
			f.create(2, f.nodes...)
			leader, _ := f.roles(2)
			if r := <-submit(leader, 2, core.RequestQuery); string(r.Result.Value) != "0" {
				t.Fatalf("round %d begins with %s commands, error %v", round, r.Result.Value, r.Err)
			}
			var callers []caller
			var deleting sync.WaitGroup
			for i := range 600 {
				kind := []core.RequestKind{core.RequestCommand, core.RequestQuery}[i%2]
				callers = append(callers, submit(f.nodes[i%3], 2, kind))
				if i%100 == 0 && i >= 300 {
					deleting.Go(func() {
						if err := f.nodes[(round+i/100)%3].Delete(2); err != nil {
							t.Error(err)
						}
					})
				} else if i%40 == 0 {
					synctest.Wait()
				}
			}
			deleting.Wait()
			for _, n := range f.nodes {
				f.checkGone(n, 2)
			}
			for i, c := range callers {
				if len(c) != 1 {
					t.Fatalf("round %d: caller %d has %d answers", round, i, len(c))
				}
			}
		}
		f.checkClosed()
	})
}

// interruptions start work on the returned node that waits at a point of group 2.
var interruptions = map[string]func(f *fleet, leader, follower *Node) *Node{
	"apply": func(_ *fleet, leader, _ *Node) *Node {
		submit(leader, 2, core.RequestCommand)
		return leader
	},
	"query": func(_ *fleet, _, follower *Node) *Node {
		submit(follower, 2, core.RequestQuery)
		return follower
	},
	"freeze": func(_ *fleet, leader, _ *Node) *Node {
		go func() { // ends with the deletion
			if _, state, err := leader.Freeze(2); err == nil {
				state.Release()
			}
		}()
		return leader
	},
	"save": func(f *fleet, leader, _ *Node) *Node {
		f.write(leader, 2, 80)
		return leader
	},
	"create": func(f *fleet, _, follower *Node) *Node { // of a snapshot that is received
		f.remove(follower, 2)
		f.create(2, follower)
		return follower
	},
}

// TestDeleteWaitsForWork: the machine stays open until its jobs have ended, other groups go on, and
// neither Open nor Delete can overlap with the deletion. A node that stops meanwhile releases all.
func TestDeleteWaitsForWork(t *testing.T) {
	for point, interrupt := range interruptions {
		for _, stops := range []bool{false, true} {
			t.Run(fmt.Sprint(point, "/stops=", stops), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { deleteAt(newFleet(t, nil), point, interrupt, stops) })
			})
		}
	}
}

func deleteAt(f *fleet, point string, interrupt func(*fleet, *Node, *Node) *Node, stops bool) {
	f.create(2, f.nodes...)
	leader, follower := f.roles(2)
	f.write(leader, 2, 80)
	<-time.After(time.Second) // for the snapshots
	resume := f.stop(point, 2)
	defer resume()
	n := interrupt(f, leader, follower)
	f.until("work at the point", func() bool { return f.waiting.Load() > 0 })
	deleted := make(chan error, 1)
	go func() { deleted <- n.Delete(2) }() // ends after resume
	synctest.Wait()
	first, _ := f.roles(core.DefaultGroup)
	f.write(first, core.DefaultGroup, 1)
	if len(deleted) > 0 || n.Delete(2) == nil || n.Open(2, engine.Replica{Disk: 99}, nil) == nil {
		f.t.Fatal("Delete has not waited, or another call has overlapped with it")
	}
	if stops {
		go n.Close() // ends after resume
		synctest.Wait()
	}
	resume()
	if err := <-deleted; errors.Is(err, core.ErrClosed) != stops || err != nil && !stops {
		f.t.Errorf("Delete: got %v", err)
	}
	for _, other := range f.nodes {
		if !stops {
			f.remove(other, 2)
		}
	}
	f.checkClosed()
}

// TestDeleteDuringSending: the leader ends the transfer of its snapshot. Otherwise the receiver,
// a replica that has returned to its node, gets the state.
func TestDeleteDuringSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, nil)
		f.create(2, f.nodes...)
		leader, follower := f.roles(2)
		f.write(leader, 2, 80)
		<-time.After(time.Second)
		for _, deletesLeader := range []bool{false, true} {
			resume := f.stop("create", 2)
			interruptions["create"](f, leader, follower)
			f.until("transfer", func() bool { return f.waiting.Load() > 0 })
			if deletesLeader {
				f.remove(leader, 2)
			}
			resume()
			if !deletesLeader {
				f.until("replica with the state", func() bool {
					return string((<-submit(follower, 2, core.RequestQuery)).Result.Value) == "80"
				})
			}
		}
		f.checkClosed()
	})
}

// TestOpenRefusesWhatItCannotOpen: each error leaves the node running.
func TestOpenRefusesWhatItCannotOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, nil)
		n, r := f.nodes[0], engine.Replica{Disk: 1}
		f.create(2, n)
		empty := &core.SnapshotMeta{Membership: threeVoters()}
		lacking := &core.SnapshotMeta{
			Position: core.Position{Term: 1, Index: 5}, Size: 9, Membership: threeVoters(),
		}
		for what, err := range map[string]error{
			"an open group":         n.Open(2, r, nil),
			"no log":                n.Open(3, r, nil),
			"no members":            n.Open(3, r, &core.SnapshotMeta{}),
			"no body":               n.Open(4, r, lacking),
			"no disk":               n.Open(5, engine.Replica{}, empty),
			"to delete the default": n.Delete(core.DefaultGroup),
		} {
			if err == nil {
				t.Errorf("%s: no error", what)
			}
		}
		if err := errors.Join(n.Delete(2), n.Delete(3), n.Delete(4), n.Delete(5)); err != nil {
			t.Error(err)
		}
		f.checkGone(n, 4)
		f.checkClosed()
	})
}

// TestIdleWorkersHaveNoGoroutines: any number of jobs can wait at the same time, and the goroutines
// end afterwards.
func TestIdleWorkersHaveNoGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var waiting, completed atomic.Int64
		g := newGoroutines(func(func()) { completed.Add(1) }, func() {})
		defer g.close()
		gate := make(chan struct{})
		for id := range core.GroupID(200) {
			g.Go(Worker{Kind: WorkerApply, Group: id}, func() func() {
				waiting.Add(1)
				if id%2 == 1 {
					<-gate
				}
				return func() {}
			})
		}
		synctest.Wait()
		if waiting.Load() != 200 || completed.Load() != 100 || g.unreported {
			t.Errorf("%d jobs have begun and %d ended, want 200 and 100, all reported", waiting.Load(),
				completed.Load())
		}
		close(gate)
		synctest.Wait()
		if len(g.queues) > 0 || len(g.idle) != maxIdle {
			t.Errorf("%d queues and %d goroutines, want none and %d", len(g.queues), len(g.idle), maxIdle)
		}
	})
}
