package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/replicas"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// statusTime bounds the wait for the status of a replica on another node.
const statusTime = time.Second

// host is the top layer of a node: the service of core.DefaultMachine, and the views of the others.
// It implements core.Host and core.Describer.
type host struct {
	core.Service
	parts   *parts
	batches replicas.Batches

	mu    sync.RWMutex
	views map[string]*view // by name
}

func (p *parts) newHost(s core.Service) *host {
	return &host{Service: s, parts: p, views: map[string]*view{}}
}

// Describe implements core.Describer.
func (h *host) Describe() core.Description { return h.parts.replicas.Default().Describe() }

// OnMachine implements core.Host.
func (h *host) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	h.mu.RLock()
	v := h.views[name]
	h.mu.RUnlock()
	if v != nil && v.isReadyIn(h.parts.cluster.Directory()) {
		return v, nil
	}
	if err := directory.CheckName(name); err != nil {
		return nil, fmt.Errorf("%w: %w", core.ErrNoMachine, err)
	}
	for isCurrent := false; ; isCurrent = true {
		if v := h.viewOf(name); v != nil {
			return v, nil
		}
		if isCurrent {
			break
		}
		if err := h.parts.cluster.CatchUp(ctx); err != nil {
			return nil, fmt.Errorf("find machine %s: %w", name, err)
		}
	}
	if h.parts.cluster.Directory().Find(name, directory.Creating) != nil {
		return nil, answer.Busy("machine " + name + " is being created")
	}
	return nil, fmt.Errorf("%w: %s", core.ErrNoMachine, name)
}

// viewOf returns the view of a machine that is ready by the node's copy of the directory, or nil.
func (h *host) viewOf(name string) *view {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := h.parts.cluster.Directory()
	if v := h.views[name]; v != nil && !h.endIfDropped(v, d) {
		return v
	}
	g := d.Find(name, directory.Ready)
	if g == nil {
		return nil
	}
	v := &view{host: h, group: g.ID, name: name, history: g.History, dropped: make(chan struct{})}
	h.views[name] = v
	return v
}

// endDropped ends the views of the machines that were dropped.
func (h *host) endDropped() {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := h.parts.cluster.Directory()
	for _, v := range h.views {
		h.endIfDropped(v, d)
	}
}

// endIfDropped reports whether it has ended a view. The caller holds mu.
func (h *host) endIfDropped(v *view, d *directory.Directory) bool {
	if v.isReadyIn(d) {
		return false
	}
	close(v.dropped)
	delete(h.views, v.name)
	return true
}

// view implements core.MachineService and api.RemoteDescriber for one group of the directory.
type view struct {
	host    *host
	group   core.GroupID
	name    string
	history core.History
	dropped chan struct{}

	described atomic.Pointer[description] // by a replica on another node; nil: none was needed yet
}

// description describes the script with a label.
type description struct {
	label string
	core.Description
}

func (v *view) isReadyIn(d *directory.Directory) bool {
	g := d.Group(v.group)
	return g != nil && g.State == directory.Ready
}

// History implements core.MachineService.
func (v *view) History() core.History { return v.history }

// Dropped implements core.MachineService.
func (v *view) Dropped() <-chan struct{} { return v.dropped }

// Submit implements core.Service.
func (v *view) Submit(requests []core.Request) {
	batches := &v.host.batches
	copied := batches.Copy(requests)
	kept := (*copied)[:0]
	for _, r := range *copied {
		if r.Group > core.DefaultGroup {
			answer.With(&r, nil, core.ErrNoGroup)
			continue
		}
		r.Group = v.group // the guard passes those about the cluster to core.DefaultGroup
		kept = append(kept, r)
	}
	clear((*copied)[len(kept):])
	*copied = kept
	batches.Submit(v.host.Service, copied)
}

// Status implements core.Service.
func (v *view) Status() core.NodeStatus {
	s, of := v.host.Status(), v.replicaStatus(context.Background())
	if len(s.Groups) == 0 {
		return s // the node has stopped
	}
	g := of.Groups[0]
	g.Group, g.Name, g.Members = core.DefaultGroup, v.name, slices.Clone(g.Members)
	for i := range g.Members {
		m := &g.Members[i]
		m.API = cmp.Or(m.API, v.host.parts.cluster.APIAddr(m.ID))
	}
	s.Groups, s.History = []core.GroupStatus{g}, new(v.history)
	s.Script, s.LongCommands, s.LostKeys = of.Script, of.LongCommands, of.LostKeys
	s.Services, s.StoppedConversions, s.Backup = of.Services, of.StoppedConversions, of.Backup
	return s
}

// replicaStatus returns the status of a replica, with one group. If no replica answers, that group
// has no leader, and says why.
func (v *view) replicaStatus(ctx context.Context) core.NodeStatus {
	p := v.host.parts
	if r := p.servingReplica(v.group); r != nil {
		if s := p.status(r); len(s.Groups) == 1 {
			return s
		}
	}
	why := "the machine was dropped"
	if v.isReadyIn(p.cluster.Directory()) {
		ctx, cancel := context.WithTimeout(ctx, statusTime)
		defer cancel()
		s, err := p.relay.Status(ctx, v.group)
		if err == nil && len(s.Groups) == 1 {
			return s
		}
		why = fmt.Sprintf("no replica of the machine answers node %d", p.ID)
	}
	return core.NodeStatus{Groups: []core.GroupStatus{{Role: "relay", Unready: why}}}
}

// Authorize implements core.Guard.
func (v *view) Authorize(ctx context.Context, a core.Action) error {
	a.Machine = v.name
	return v.host.parts.guard.Authorize(ctx, a)
}

// StatusFor implements core.Guard.
func (v *view) StatusFor(ctx context.Context) (core.NodeStatus, error) {
	if err := v.Authorize(ctx, access.Operation("status")); err != nil {
		return core.NodeStatus{}, err
	}
	return v.Status(), nil
}

// DescribeFor implements api.RemoteDescriber. As with the core.Describer of a node, the caller
// checks who may see the description. Another node is only asked again after a change of script.
func (v *view) DescribeFor(ctx context.Context) (core.Description, error) {
	p := v.host.parts
	if r := p.servingReplica(v.group); r != nil && r.IsReady() {
		return r.Describe(), nil
	}
	g := v.replicaStatus(ctx).Groups[0]
	if last := v.described.Load(); last != nil && last.label == g.Machine {
		return last.Description, nil
	}
	query, err := scripting.EncodeCall(reserved.Describe)
	if err != nil {
		return core.Description{}, err
	}
	reply, err := new(api.Sender).Do(ctx, p.guard.Trusted(), core.Request{
		Group: v.group, Kind: core.RequestQuery, Level: core.Stale, AtLeast: g.AppliedIndex, Data: query,
	}, api.Retry{NoLeader: true, Busy: true, Timeout: cluster.CatchUpLimit})
	if errors.Is(err, core.ErrNotLeader) { // the client has not insisted on this node
		err = api.ErrNoLeader
	}
	if err != nil {
		return core.Description{}, fmt.Errorf("describe machine %s: %w", v.name, err)
	}
	d, err := api.DecodeDescription(reply.Result.Value)
	if err == nil && g.Machine != "" {
		v.described.Store(&description{g.Machine, d})
	}
	return d, err
}
