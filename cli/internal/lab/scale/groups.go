package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

const groupClients = 256

// groupFigures are the idle cost of groups for each node, and the figures under load.
type groupFigures struct {
	figures
	idle     float64 // ms of processor time per second
	messages float64 // sent per second, idle
	memory   float64 // bytes, of a group
	routines float64 // goroutines
	batch    float64 // entries that share a sync
}

// measureGroups measures three nodes in this process with different numbers of groups, in turn.
func measureGroups(ctx context.Context, o options) (string, error) {
	t := newTable("groups", "idle: CPU ms a second, each node", "messages a second, each node",
		"KiB of memory a group, each node", "goroutines, each node", "busy: writes/s", "p50 ms",
		"p99 ms",
		"CPU µs a write, everything", "processors busy (ours)", "logs busy", "entries a sync", "limit")
	laps := make([][]groupFigures, len(o.groups))
	for range o.laps {
		for i, n := range o.groups {
			lap, err := groupsLap(ctx, o, n)
			if err != nil {
				return "", fmt.Errorf("%d groups: %w", n, err)
			}
			laps[i] = append(laps[i], lap)
		}
	}
	for i, n := range o.groups {
		l, f := laps[i], make([]figures, o.laps)
		for lap := range f {
			f[lap] = l[lap].figures
		}
		t.row(n, medianAndRange("%.1f", l, func(c groupFigures) float64 { return c.idle }),
			medianAndRange("%.0f", l, func(c groupFigures) float64 { return c.messages }),
			number("%.0f", median(l, func(c groupFigures) float64 { return c.memory / 1024 })),
			number("%.0f", median(l, func(c groupFigures) float64 { return c.routines })),
			medianAndRange("%.0f", f, rate), medianAndRange("%.2f", f, p50), medianAndRange("%.2f", f, p99),
			medianAndRange("%.0f", f, cpu),
			used(f), share(median(f, disk)),
			number("%.0f", median(l, func(c groupFigures) float64 { return c.batch })), limit(f))
	}
	return fmt.Sprintf("Three nodes and %d clients in one process, groups that each run the default "+
		"machine, one log and one connection between two nodes for all groups. Memory is the heap and "+
		"the stacks after a collection.\n\n%s", groupClients, t), nil
}

func groupsLap(ctx context.Context, o options, n int) (c groupFigures, err error) {
	held := memory()
	var members embeddedNodes
	defer func() { err = errors.Join(err, members.close()) }()
	dir, err := os.MkdirTemp(o.dir, "groups")
	if err != nil {
		return c, err
	}
	if err := members.open(dir, n); err != nil {
		return c, err
	}
	leaders := make([]*embeddedNode, n)
	if err := testcluster.Await(ctx, "a leader of every group", func() bool {
		return members.lead(leaders)
	}); err != nil {
		return c, err
	}
	testcluster.Sleep(ctx, warmUp)
	nodes := float64(len(members))
	sent, w := members.sent(), startMeter()
	testcluster.Sleep(ctx, o.hold)
	s := w.read()
	c.idle = ms(s.all) / s.wall.Seconds() / nodes
	c.messages = float64(members.sent()-sent) / s.wall.Seconds() / nodes
	c.memory = (memory() - held) / nodes / float64(n)
	c.routines = float64(runtime.NumGoroutine()) / nodes
	ask := members.putTo(leaders)
	if _, err := closedLoop(ctx, groupClients, warmUp, ask); err != nil {
		return c, err
	}
	before := members.work()
	w = startMeter()
	if c.figures, err = closedLoop(ctx, groupClients, o.hold, ask); err != nil {
		return c, err
	}
	s = w.read()
	after := members.work()
	c.busy, c.own, c.cpu = s.busy, s.own, s.all.Seconds()*1e6/(c.rate*s.wall.Seconds())
	c.disk = float64(after.WriteNS-before.WriteNS) / float64(s.wall) / nodes
	c.batch = float64(after.WrittenEntries - before.WrittenEntries)
	c.batch /= float64(after.Writes - before.Writes)
	return c, nil
}

// memory returns the bytes of the heap and the stacks of this process.
func memory() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// embeddedNode is a node in this process.
type embeddedNode struct {
	*node.Node
	transport *tcp.Transport
}

type embeddedNodes []*embeddedNode

// open starts three nodes with the given number of groups.
func (all *embeddedNodes) open(dir string, groups int) error {
	places := testcluster.Hosts(dir, 3)
	var members core.Membership
	for _, p := range places {
		members.Members = append(members.Members, core.Member{
			ID: p.ID, Role: core.Voter, Addr: core.Addr(p.Addr),
		})
	}
	var configured []node.Group
	for g := range groups {
		configured = append(configured, node.Group{ID: core.GroupID(g + 1), Members: members})
	}
	for i, m := range members.Members {
		one, err := openEmbedded(places[i].Dir, m, configured)
		if err != nil {
			return err
		}
		*all = append(*all, one)
	}
	return nil
}

func openEmbedded(dir string, m core.Member, groups []node.Group) (*embeddedNode, error) {
	store, err := wal.Open(vfs.OS(), filepath.Join(dir, "wal"), wal.Config{
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	snapshots, err := snapfile.Open(vfs.OS(), filepath.Join(dir, "snapshots"))
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	config := node.Config{
		Engine: engine.Config{Node: m.ID}, Cluster: 1, Groups: groups, Store: store,
		Snapshots: snapshots, Machine: func(core.GroupID) (core.StateMachine, error) {
			return scripting.New(scripting.Default(), scripting.Config{Language: scripting.NewestLanguage})
		},
	}
	config.Engine.Raft.Seed = uint64(m.ID)
	n, err := node.New(config)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	transport, err := tcp.Open(tcp.Config{Node: m.ID, Cluster: 1, Listen: string(m.Addr)}, n)
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	n.Start(transport)
	return &embeddedNode{n, transport}, nil
}

func (all embeddedNodes) close() (err error) {
	for _, one := range all {
		err = errors.Join(err, one.Close())
	}
	return err
}

// lead stores the leader of each group in leaders. It reports whether all nodes know the leader of
// every group and have applied its first entry.
func (all embeddedNodes) lead(leaders []*embeddedNode) bool {
	clear(leaders)
	ready := 0
	for _, one := range all {
		for i, g := range one.Status().Groups {
			if g.Role == "leader" {
				leaders[i] = one
			}
			if g.AppliedIndex > 0 && g.Leader != 0 {
				ready++
			}
		}
	}
	return ready == len(leaders)*len(all)
}

// sent returns the number of messages that the nodes have sent.
func (all embeddedNodes) sent() (n uint64) {
	for _, one := range all {
		n += one.transport.Stats().Sent
	}
	return n
}

// work returns the sum of the work of all nodes.
func (all embeddedNodes) work() (sum core.WorkStatus) {
	for _, one := range all {
		w := one.Status().Work
		sum.Writes, sum.WrittenEntries = sum.Writes+w.Writes, sum.WrittenEntries+w.WrittenEntries
		sum.WriteNS += w.WriteNS
	}
	return sum
}

// answered is the core.Caller of one client.
type answered chan core.Reply

// Replied implements core.Caller.
func (a answered) Replied(_ uint64, r core.Reply) { a <- r }

// putTo returns a request that writes to the group of the client, at its leader. It retries refused
// writes.
func (all embeddedNodes) putTo(leaders []*embeddedNode) request {
	value := strings.Repeat("v", fewBytes)
	callers := make([]answered, groupClients)
	for i := range callers {
		callers[i] = make(answered, 1)
	}
	return func(i int, random *rand.Rand) error {
		data, err := scripting.EncodeCall("put", fmt.Sprintf(keyFormat, random.IntN(fewKeys)), value)
		if err != nil {
			return err
		}
		g := i % len(leaders)
		leader := leaders[g]
		for began := time.Now(); ; {
			leader.Submit([]core.Request{{
				Group: core.GroupID(g + 1), Kind: core.RequestCommand, Data: data, Caller: callers[i],
			}})
			r := <-callers[i]
			switch {
			case r.Result.Failure != nil:
				return r.Result.Failure
			case r.Err == nil || time.Since(began) > patience:
				return r.Err
			case r.Leader != 0:
				leader = all[r.Leader-1]
			}
			testcluster.Sleep(context.Background(), time.Millisecond)
		}
	}
}
