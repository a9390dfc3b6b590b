package machines

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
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
	callFacts   = 3 // nothing → nodeFacts
	callStats   = 4 // see replicas.Set.AnswerReport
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
func (o *Operations) recoverMachine(ctx context.Context, a *asked) (any, error) {
	plan, err := o.planRecovery(ctx, a)
	switch {
	case err != nil:
		return nil, err
	case a.Plan:
		return plan.Recovery, nil
	case plan.Source == o.config.Node:
		return o.recoverHere(ctx, a, plan)
	}
	data := directory.Encode(handedOver{a.Request, a.user, a.checked})
	done, err := o.config.Relay.Call(ctx, plan.Source, callRecover, data)
	return json.RawMessage(done), err
}

// planRecovery asks all members for their replicas of a machine. Unless the request is only for the
// plan, it must confirm it. planRecovery sets a.Replicas.
func (o *Operations) planRecovery(ctx context.Context, a *asked) (plan recovery, err error) {
	if plan.old = o.config.Cluster.Directory().Find(a.Name, directory.Ready); plan.old == nil {
		return plan, answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name)
	}
	var found map[core.NodeID]reached
	var asking sync.WaitGroup
	asking.Go(func() { found = o.search(ctx, plan.old.Holders) }) // ends with searchTime
	asking.Go(func() { a.facts = o.Facts(ctx) })                  // ends with factsTime
	reports := o.gatherReports(ctx, plan.old.ID)
	asking.Wait()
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
	if err := checkLost(&plan, found); err != nil {
		return plan, err
	}
	a.Replicas = cmp.Or(a.Replicas, len(plan.old.Replicas))
	if _, err := o.newGroup(ctx, a, plan.Source, plan.silent...); err != nil {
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
func (o *Operations) gatherReports(ctx context.Context, g core.GroupID) []seeds.Report {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	members := o.config.Cluster.Group(core.DefaultGroup).Members
	reports := make([]seeds.Report, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { // ends with ctx
			data, err := o.config.Relay.Call(ctx, m.ID, callReport, directory.Encode(g))
			if err == nil {
				err = json.Unmarshal(data, &reports[i])
			}
			reports[i].Node = m.ID
			if err != nil {
				reports[i] = seeds.Report{Node: m.ID, Silent: fmt.Sprintf("%.256s", err)}
			}
		})
	}
	asking.Wait()
	slices.SortFunc(reports, func(a, b seeds.Report) int { return cmp.Compare(a.Node, b.Node) })
	return reports
}

// report describes the replica of a group on this node.
func (o *Operations) report(g core.GroupID) seeds.Report {
	state, err := o.config.Store.State(g)
	r, status := o.config.Replicas.Get(g), o.config.Cluster.Group(g)
	if err != nil || r == nil || status.Group == 0 {
		return seeds.Report{Node: o.config.Node, Closed: !errors.Is(err, core.ErrNoGroup)}
	}
	return seeds.Report{
		Node: o.config.Node, Last: state.Last, Commit: status.CommitIndex, Disk: r.Disk(),
		Leader:  status.Leader,
		Members: status.Members,
	}
}

// recoverHere carries out a confirmed plan whose source is this node.
func (o *Operations) recoverHere(ctx context.Context, a *asked, plan recovery) (any, error) {
	key := fmt.Sprintf("recover %d at %v", plan.old.ID, plan.last)
	return o.config.Seeds.Once(ctx, key, func(ctx context.Context) (_ any, err error) {
		plan.Group, err = o.createSeeded(ctx, a, key, plan.silent, func(g *directory.Group) error {
			o.config.Log.Warn("recovering a machine that has lost its majority", "machine", a.Name,
				"last", plan.last, "lost", plan.Lost, "user", a.user)
			g.Replaces, g.History.After, g.History.From = plan.old.ID, plan.old.History.ID, plan.Last
			return o.config.Seeds.FromLog(ctx, seeds.Target{Group: g.ID, Key: key}, plan.old.ID, plan.last)
		})
		return plan.Recovery, err
	})
}

// AskReport implements replicas.Config.AskReport.
func (o *Operations) AskReport(ctx context.Context, to core.NodeID, data []byte) ([]byte, error) {
	return o.config.Relay.Call(ctx, to, callStats, data)
}

// AnswerCall implements relay.Config.Answer.
func (o *Operations) AnswerCall(
	ctx context.Context, _ core.NodeID, kind uint8, data []byte,
) ([]byte, error) {
	var g core.GroupID
	var h handedOver
	switch {
	case kind == callStats:
		return o.config.Replicas.AnswerReport(ctx, data)
	case kind == callReport && json.Unmarshal(data, &g) == nil:
		return directory.Encode(o.report(g)), nil
	case kind == callFacts:
		return directory.Encode(o.ownFacts()), nil
	case kind != callRecover || json.Unmarshal(data, &h) != nil || h.Request.Plan ||
		h.Request.Verb != directory.Recover:
		return nil, answer.Refusal(directory.CodeInvalid, "node %d does not support calls of kind %d",
			o.config.Node, kind)
	}
	if err := o.config.Cluster.CatchUp(ctx); err != nil {
		return nil, err
	}
	a := &asked{Request: h.Request, user: h.User, checked: h.Checked}
	plan, err := o.planRecovery(ctx, a)
	if err != nil {
		return nil, err
	}
	if plan.Source != o.config.Node {
		return nil, answer.Refusal(directory.CodeOutdated, "node %d has the newest log now", plan.Source)
	}
	done, err := o.recoverHere(ctx, a, plan)
	if err != nil {
		return nil, err
	}
	return directory.Encode(done), nil
}
