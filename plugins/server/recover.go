package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/seeds"
)

// The kinds of relay.Relay.Call. Requests and replies are in JSON.
const (
	callReport  = 1 // core.GroupID → seeds.Report
	callRecover = 2 // handedOver → directory.Recovery
)

// reportTime bounds the wait for the report of a node.
const reportTime = 5 * time.Second

// handedOver is a recovery that another node has allowed, for the node with the newest log.
type handedOver struct {
	Request directory.Request `json:"request"`
	User    string            `json:"user,omitempty"`
	Checked core.Index        `json:"checked,omitempty"`
}

// recovery is the plan for a group.
type recovery struct {
	directory.Recovery
	old    *directory.Group
	last   core.Position // of the log of Source
	silent []core.NodeID // the members that have not answered
}

// recoverMachine implements directory.Recover.
func (p *parts) recoverMachine(ctx context.Context, a *asked) (any, error) {
	plan, err := p.planRecovery(ctx, a)
	switch {
	case err != nil:
		return nil, err
	case a.Plan:
		return plan.Recovery, nil
	case plan.Source == p.ID:
		return p.recoverHere(ctx, a, plan)
	}
	data := directory.Encode(handedOver{a.Request, a.user, a.checked})
	done, err := p.relay.Call(ctx, plan.Source, callRecover, data)
	return json.RawMessage(done), err
}

// planRecovery asks all members for their replicas of a machine. Unless the request is only for the
// plan, it must confirm it. planRecovery sets a.Replicas.
func (p *parts) planRecovery(ctx context.Context, a *asked) (plan recovery, err error) {
	if plan.old = p.cluster.Directory().Find(a.Name, directory.Ready); plan.old == nil {
		return plan, answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name)
	}
	reports := p.gatherReports(ctx, plan.old.ID)
	if ctx.Err() != nil { // nodes were not waited for
		return plan, answer.Busy("timed out before all nodes were asked")
	}
	if plan.Recovery, plan.last, err = seeds.Plan(plan.old, reports); err != nil {
		return plan, err
	}
	for _, r := range reports {
		if r.Silent != "" {
			plan.silent = append(plan.silent, r.Node)
		}
	}
	a.Replicas = cmp.Or(a.Replicas, len(plan.old.Replicas))
	if _, err := p.newGroup(a, plan.Source, plan.silent...); err != nil {
		return plan, answer.Refusal(directory.CodeInvalid,
			"machine %s cannot be placed (%v): add nodes, or "+
				"ask for fewer with --replicas", a.Name, err)
	}
	if a.Plan {
		return plan, nil
	}
	return plan, seeds.Confirmed(plan.Recovery, a.Request)
}

// gatherReports returns the reports of all members about a group, ascending.
func (p *parts) gatherReports(ctx context.Context, g core.GroupID) []seeds.Report {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	members := p.cluster.Group(core.DefaultGroup).Members
	reports := make([]seeds.Report, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { // ends with ctx
			data, err := p.relay.Call(ctx, m.ID, callReport, directory.Encode(g))
			if err == nil {
				err = json.Unmarshal(data, &reports[i])
			}
			if reports[i].Node = m.ID; err != nil {
				reports[i] = seeds.Report{Node: m.ID, Silent: fmt.Sprintf("%.256s", err)}
			}
		})
	}
	asking.Wait()
	slices.SortFunc(reports, func(a, b seeds.Report) int { return cmp.Compare(a.Node, b.Node) })
	return reports
}

// report describes the replica of a group on this node.
func (p *parts) report(g core.GroupID) seeds.Report {
	state, err := p.store.State(g)
	r, status := p.replicas.Get(g), p.cluster.Group(g)
	if err != nil || r == nil || status.Group == 0 {
		return seeds.Report{Node: p.ID, Closed: err == nil}
	}
	return seeds.Report{
		Node: p.ID, Last: state.Last, Commit: status.CommitIndex, Disk: r.Disk(), Leader: status.Leader,
		Members: status.Members,
	}
}

// recoverHere carries out a confirmed plan whose source is this node.
func (p *parts) recoverHere(ctx context.Context, a *asked, plan recovery) (any, error) {
	key := fmt.Sprintf("recover %d at %v", plan.old.ID, plan.last)
	return p.seeds.Once(ctx, key, func(ctx context.Context) (_ any, err error) {
		plan.Group, err = p.createSeeded(ctx, a, key, plan.silent, func(g *directory.Group) error {
			p.Log.Warn("recovering a machine that has lost its majority", "machine", a.Name,
				"last", plan.last, "lost", plan.Lost, "user", a.user)
			g.Replaces, g.History.After, g.History.From = plan.old.ID, plan.old.History.ID, plan.Last
			return p.seeds.FromLog(ctx, seeds.Target{Group: g.ID, Key: key}, plan.old.ID, plan.last)
		})
		return plan.Recovery, err
	})
}

// answerCall implements relay.Config.Answer.
func (p *parts) answerCall(
	ctx context.Context, _ core.NodeID, kind uint8, data []byte,
) ([]byte, error) {
	var g core.GroupID
	var h handedOver
	switch {
	case kind == callReport && json.Unmarshal(data, &g) == nil:
		return directory.Encode(p.report(g)), nil
	case kind != callRecover || json.Unmarshal(data, &h) != nil || h.Request.Plan ||
		h.Request.Verb != directory.Recover:
		return nil, answer.Refusal(directory.CodeInvalid, "node %d does not support calls of kind %d",
			p.ID, kind)
	}
	if err := p.cluster.CatchUp(ctx); err != nil {
		return nil, err
	}
	a := &asked{h.Request, h.User, h.Checked}
	plan, err := p.planRecovery(ctx, a)
	if err != nil {
		return nil, err
	}
	if plan.Source != p.ID {
		return nil, answer.Refusal(directory.CodeOutdated, "node %d has the newest log now", plan.Source)
	}
	done, err := p.recoverHere(ctx, a, plan)
	if err != nil {
		return nil, err
	}
	return directory.Encode(done), nil
}
