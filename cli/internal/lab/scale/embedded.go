package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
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

// embeddedNode is a node in this process.
type embeddedNode struct {
	*node.Node
	transport *tcp.Transport
}

type embeddedNodes []*embeddedNode

// statusPause is the pause between two looks at the nodes, for each group. Without it, looking
// would take the processors from the elections.
const statusPause = 500 * time.Microsecond

// open starts three nodes with the given number of groups, and returns the leader of each group.
func (all *embeddedNodes) open(
	ctx context.Context, o options, groups int,
) ([]*embeddedNode, error) {
	dir, err := os.MkdirTemp(o.dir, "groups")
	if err != nil {
		return nil, err
	}
	places := o.places(dir, 3)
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
			return nil, err
		}
		*all = append(*all, one)
	}
	leaders := make([]*embeddedNode, groups)
	return leaders, testcluster.Await(ctx, "a leader of every group", func() bool {
		testcluster.Sleep(ctx, time.Duration(groups)*statusPause)
		return all.lead(leaders)
	})
}

// nodeConfig configures a node as raft-node does, with the default machine in every group.
func nodeConfig(id core.NodeID, groups []node.Group) node.Config {
	c := node.Config{
		Engine:  engine.Config{Node: id, Disk: core.DiskID(id), Readiness: true},
		Cluster: 1, Groups: groups,
		Replica: func(core.GroupID) (engine.Replica, bool) {
			return engine.Replica{Disk: core.DiskID(id)}, true
		},
		Machine: func(core.GroupID) (core.StateMachine, error) {
			return scripting.New(scripting.Default(), scripting.Config{Language: scripting.NewestLanguage})
		},
	}
	c.Engine.Raft.Seed, c.Engine.Raft.FeatureLevel = uint64(id), core.NewestFeatureLevel()
	return c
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
	config := nodeConfig(m.ID, groups)
	config.Store, config.Snapshots = store, snapshots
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

// putTo returns a request that writes a random key at the leader of its group. It retries refused
// writes.
func (all embeddedNodes) putTo(leaders []*embeddedNode, clients int) request {
	value := strings.Repeat("v", fewBytes)
	callers := make([]answered, clients)
	for i := range callers {
		callers[i] = make(answered, 1)
	}
	return func(i int, random *rand.Rand) error {
		key := random.IntN(fewKeys)
		data, err := scripting.EncodeCall("put", fmt.Sprintf(keyFormat, key), value)
		if err != nil {
			return err
		}
		g := key % len(leaders)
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
