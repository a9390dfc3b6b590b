package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/discovery"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// roomPeriod is the time between two attempts to start on a full disk.
const roomPeriod = time.Second

// waiting stands in for a node that waits for an id, takes long to load its data, or cannot start
// because its disk is full. Not every service manager restarts a node that exits, and an open port
// can say what is wrong. It is a core.Host and a core.Guard that refuses everything but a status
// without data: the users are not known yet.
type waiting struct {
	config atomic.Pointer[Config] // never nil; replaced when discovery has found the id
	server *clients.Server        // nil: the node does not wait
	isOver bool                   // the node has opened its groups

	disk    atomic.Pointer[core.DiskStatus] // after the last attempt; nil: it is not known to be full
	loading *loading                        // of the present attempt
	phase   atomic.Pointer[string]          // the last progress of a long attempt

	agent atomic.Pointer[discovery.Agent] // set while the node waits for an id
}

func newWaiting(c *Config) *waiting {
	w := &waiting{loading: &loading{stop: func() {}}}
	w.config.Store(c)
	return w
}

func isFull(err error) bool { return vfs.IsFull(err) || errors.Is(err, core.ErrFull) }

// await reports whether to try again after a start has ended with err. It first waits for a while.
func (w *waiting) await(ctx context.Context, err error) (bool, error) {
	if w.isOver || !isFull(err) {
		return false, err
	}
	if w.disk.Swap(w.config.Load().fullDisk()) == nil {
		log := w.config.Load().Log
		log.Error("the disk is full: the node starts as soon as there is free space", "err", err)
	}
	w.phase.Store(nil)
	if failed := w.serve(); failed != nil {
		return false, errors.Join(err, failed)
	}
	if sleep.For(ctx, roomPeriod) != nil {
		return false, err
	}
	return true, nil
}

// serve opens the ports, unless they are open.
func (w *waiting) serve() (err error) {
	if w.server != nil {
		return nil
	}
	c := w.config.Load()
	apis := c.apis(&plugins.Clients{
		MaxConns: c.APIConnections, APIAddr: func(id core.NodeID) string {
			if leader := w.leader(); leader.Node == id {
				return leader.API
			}
			return ""
		},
	})
	if apis.TLS, err = c.APITLS.Load(c.Log); err == nil {
		w.server, err = clients.Serve(apis, waitingPort{w, time.Now()})
	}
	return err
}

// waitingPort is a waiting node as its clients see it. Like a node that runs, it is cut off once it
// has had no quorum for Config.cutOffAfter.
type waitingPort struct {
	*waiting
	opened time.Time
}

// Submit implements core.Service.
func (p waitingPort) Submit(requests []core.Request) {
	isCutOff := time.Since(p.opened) >= p.config.Load().cutOffAfter()
	for i := range requests {
		err := p.refusal()
		if isCutOff && !requests[i].Local {
			err = fmt.Errorf("%w: %w", err, api.CutOff("use another node"))
		}
		answer.With(&requests[i], nil, err)
	}
}

// Close closes the ports, for the node or because it ends.
func (w *waiting) Close() error {
	w.loading.stop()
	server := w.server
	w.server, w.isOver = nil, true
	if server == nil {
		return nil
	}
	return server.Close()
}

// leader returns the leader that the node is asking for an id, or the zero value. A client that has
// come here by the name of all nodes is sent there.
func (w *waiting) leader() core.DiscoveredNode {
	if agent := w.agent.Load(); agent != nil {
		s := agent.Status()
		for _, n := range s.Seen {
			if s.Cause == core.WaitsForID && n.Leads && n.Cluster == s.Cluster && !n.Stranger {
				return n
			}
		}
	}
	return core.DiscoveredNode{}
}

func (w *waiting) refusal() error {
	id, noLeader := w.config.Load().ID, &core.NotLeaderError{Leader: w.leader().Node}
	switch agent, phase := w.agent.Load(), w.phase.Load(); {
	case agent != nil:
		return fmt.Errorf("the node is waiting for its cluster: %s: %w", agent.Status().Reason, noLeader)
	case phase != nil:
		return fmt.Errorf("node %d is starting: %s: %w", id, *phase, noLeader)
	case w.disk.Load() == nil:
		return fmt.Errorf("node %d is starting: %w", id, noLeader)
	}
	return fmt.Errorf("the disk of node %d is %s, and it starts as soon as there is free space: "+
		"%w", id,
		w.lack(), noLeader)
}

func (w *waiting) lack() string {
	if w.disk.Load().OutOfInodes {
		return "out of inodes"
	}
	return "full"
}

// Submit implements core.Service.
func (w *waiting) Submit(requests []core.Request) { answer.All(requests, w.refusal()) }

// Status implements core.Service.
func (w *waiting) Status() core.NodeStatus {
	c := w.config.Load()
	s := core.NodeStatus{
		Node: c.ID, Cluster: core.ClusterIDOf(c.Cluster), Version: c.Version, Time: time.Now().UnixNano(),
		Groups: []core.GroupStatus{},
	}
	if c.agent != nil { // a member does not show the other nodes to clients without credentials
		own := c.agent.Status()
		s.Discovery = &core.DiscoveryStatus{Names: own.Names, DiscoveredNode: own.DiscoveredNode}
	}
	switch agent, phase := w.agent.Load(), w.phase.Load(); {
	case agent != nil:
		s.Discovery, s.ClusterName, s.API = agent.Status(), c.Cluster, c.clientsAt()
		s.Node, s.Unreached = s.Discovery.Node, "it is waiting for its cluster: "+s.Discovery.Reason
	case phase != nil:
		s.Unreached = "it is starting: " + *phase
	case w.disk.Load() == nil:
		s.Unreached = "it is starting: it has found its cluster"
	default:
		s.Disk = new(*w.disk.Load())
		s.Unreached = "its disk is " + w.lack() + ", and it starts as soon as there is free space"
	}
	return s
}

// OnMachine implements core.Host.
func (w *waiting) OnMachine(context.Context, string) (core.MachineService, error) {
	return nil, w.refusal()
}

// Authorize implements core.Guard.
func (w *waiting) Authorize(context.Context, core.Action) error { return w.refusal() }

// StatusFor implements core.Guard.
func (w *waiting) StatusFor(context.Context) (core.NodeStatus, error) { return w.Status(), nil }
