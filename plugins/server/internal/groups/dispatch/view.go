package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// statusTime bounds the wait for the status of a replica on another node.
const statusTime = time.Second

// view implements core.MachineService and api.RemoteDescriber for one group of the directory.
type view struct {
	host    *Host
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
	return g != nil && g.State == directory.Ready && g.History == v.history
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
		m.API = cmp.Or(m.API, v.host.router.config.Cluster.APIAddr(m.ID))
	}
	s.Groups, s.History = []core.GroupStatus{g}, new(v.history)
	s.Script, s.LongCommands, s.LostKeys = of.Script, of.LongCommands, of.LostKeys
	s.WaitingConversions = of.WaitingConversions
	s.Services, s.StoppedConversions, s.Backup = of.Services, of.StoppedConversions, of.Backup
	s.Crashing, s.Timers, s.ScriptWebhooks = of.Crashing, of.Timers, of.ScriptWebhooks
	s.HasRoutes, s.HasPublicCommands, s.TimeZones = of.HasRoutes, of.HasPublicCommands, of.TimeZones
	return s
}

// replicaStatus returns the status of a replica, with one group. If no replica answers, that group
// has no leader, and says why.
func (v *view) replicaStatus(ctx context.Context) core.NodeStatus {
	if r := v.host.router.servingReplica(v.group); r != nil {
		if s := r.Service().Status(); len(s.Groups) == 1 {
			return s
		}
	}
	c, why := &v.host.router.config, "the machine was dropped"
	if c.Cluster.IsRemoved() { // no replica would answer
		why = fmt.Sprintf("node %d was removed", c.Node)
	} else if v.isReadyIn(c.Cluster.Directory()) {
		ctx, cancel := context.WithTimeout(ctx, statusTime)
		defer cancel()
		s, err := c.Relay.Status(ctx, v.group)
		if err == nil && len(s.Groups) == 1 {
			return s
		}
		why = fmt.Sprintf("no replica of the machine answers node %d", c.Node)
	}
	return core.NodeStatus{Groups: []core.GroupStatus{
		{Role: "relay", Unready: why, UnreadyCause: core.UnreadyNoReplica},
	}}
}

// Authorize implements core.Guard.
func (v *view) Authorize(ctx context.Context, a core.Action) error {
	a.Machine = v.name
	return v.host.guard.Authorize(ctx, a)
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
	if r := v.host.router.servingReplica(v.group); r != nil && r.IsReady() {
		return r.Describe(), nil
	}
	g := v.replicaStatus(ctx).Groups[0]
	if last := v.described.Load(); last != nil && last.label == g.Machine &&
		last.Installed >= g.Installed {
		return last.Description, nil
	}
	query, err := scripting.EncodeCall(reserved.Describe)
	if err != nil {
		return core.Description{}, err
	}
	trusted := v.host.router.ForClients(v.host.guard.Trusted())
	reply, err := new(api.Sender).Do(ctx, trusted, core.Request{
		Group: v.group, Kind: core.RequestQuery, Level: core.Stale, AtLeast: g.AppliedIndex, Data: query,
	}, api.Retry{NoLeader: true, Busy: true, Timeout: cluster.CatchUpLimit})
	if errors.Is(err, core.ErrNotLeader) && !errors.Is(err, api.ErrCutOff) {
		err = api.ErrNoLeader // the client has not insisted on this node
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
