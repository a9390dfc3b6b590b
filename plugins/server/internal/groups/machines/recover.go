package machines

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// reportTime bounds the wait for the report of a node.
const reportTime = 5 * time.Second

// recoverer continues machines that have lost their majority. It refuses to give up a node that
// runs, in a recovery or in a forced removal.
type recoverer struct {
	id       core.NodeID
	log      *slog.Logger
	router   func() core.Service
	statusAt api.StatusFunc

	store     core.Store
	cluster   *cluster.State
	replicas  *replicas.Set
	relay     *relay.Relay
	seeds     *seeds.Keeper
	inventory *inventory
	creator   *creator

	lastInquiry atomic.Pointer[inquiry]
}

func newRecoverer(c Config, in *inventory, cr *creator) *recoverer {
	return &recoverer{
		id: c.Node, log: c.Log, router: c.Router, statusAt: c.StatusAt,
		store: c.Store, cluster: c.Cluster, replicas: c.Replicas, relay: c.Relay, seeds: c.Seeds,
		inventory: in, creator: cr,
	}
}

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
func (rc *recoverer) recoverMachine(ctx context.Context, a *asked) (any, error) {
	plan, err := rc.planRecovery(ctx, a)
	switch {
	case err != nil:
		return nil, err
	case a.Plan:
		return plan.Recovery, nil
	case plan.Source == rc.id:
		return rc.recoverHere(ctx, a, plan)
	}
	data := directory.Encode(handedOver{a.Request, a.user, a.checked})
	done, err := rc.relay.Call(ctx, plan.Source, callRecover, data)
	return json.RawMessage(done), err
}

// planRecovery asks all members for their replicas of a machine. Unless the request is only for the
// plan, it must confirm it. planRecovery sets a.Replicas.
func (rc *recoverer) planRecovery(ctx context.Context, a *asked) (plan recovery, err error) {
	if plan.old = rc.cluster.Directory().Find(a.Name, directory.Ready); plan.old == nil {
		return plan, answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name)
	}
	reports, in := rc.inquire(ctx, plan.old, a.Stale)
	a.facts = in.facts
	if ctx.Err() != nil { // nodes were not waited for
		return plan, answer.Busy("timed out before all nodes were asked")
	}
	if plan.Recovery, plan.last, err = seeds.Plan(plan.old, reports); err != nil {
		return plan, err
	}
	for _, r := range in.silent {
		plan.silent = append(plan.silent, r.Node)
	}
	if err := checkLost(&plan, in.found); err != nil {
		return plan, err
	}
	a.Replicas, a.need.IsRebuilt = cmp.Or(a.Replicas, len(plan.old.Replicas)), true
	if _, err := rc.creator.newGroup(ctx, a, plan.Source, plan.silent...); err != nil {
		return plan, answer.Refusal(directory.CodeInvalid,
			"machine %s cannot be placed (%v): add nodes, or "+
				"ask for fewer with --replicas", a.Name, err)
	}
	if a.Plan {
		return plan, nil
	}
	return plan, seeds.Confirmed(plan.Recovery, a.Request)
}

// gatherReports returns the reports of all members about a group, ascending. It does not ask
// those whose reports are known.
func (rc *recoverer) gatherReports(
	ctx context.Context, g core.GroupID, known []seeds.Report,
) []seeds.Report {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	members := rc.cluster.Group(core.DefaultGroup).Members
	reports := make([]seeds.Report, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		if at := slices.IndexFunc(known, func(r seeds.Report) bool { return r.Node == m.ID }); at >= 0 {
			reports[i] = known[at]
			continue
		}
		asking.Go(func() { // ends with ctx
			data, err := rc.relay.Call(ctx, m.ID, callReport, directory.Encode(g))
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
func (rc *recoverer) report(g core.GroupID) seeds.Report {
	state, err := rc.store.State(g)
	r, status := rc.replicas.Get(g), rc.cluster.Group(g)
	if err != nil || r == nil || status.Group == 0 {
		return seeds.Report{Node: rc.id, Closed: !errors.Is(err, core.ErrNoGroup)}
	}
	return seeds.Report{
		Node: rc.id, Last: state.Last, Commit: status.CommitIndex, Disk: r.Disk(),
		Leader:  status.Leader,
		Members: status.Members,
	}
}

// recoverHere carries out a confirmed plan whose source is this node.
func (rc *recoverer) recoverHere(ctx context.Context, a *asked, plan recovery) (any, error) {
	key := fmt.Sprintf("recover %d at %v", plan.old.ID, plan.last)
	return rc.seeds.Once(ctx, key, func(ctx context.Context) (_ any, err error) {
		prepare := func(g *directory.Group) error {
			rc.log.Warn("recovering a machine that has lost its majority", "machine", a.Name,
				"last", plan.last, "lost", plan.Lost, "user", a.user)
			g.Replaces, g.History.After, g.History.From = plan.old.ID, plan.old.History.ID, plan.Last
			return rc.seeds.FromLog(ctx, seeds.Target{Group: g.ID, Key: key}, plan.old.ID, plan.last)
		}
		plan.Group, err = rc.creator.createSeeded(ctx, a, key, plan.silent, prepare)
		return plan.Recovery, err
	})
}

// takeOver carries out a recovery that another node has handed over, and returns the reply.
func (rc *recoverer) takeOver(ctx context.Context, h handedOver) ([]byte, error) {
	if err := rc.cluster.CatchUp(ctx); err != nil {
		return nil, err
	}
	a := &asked{Request: h.Request, user: h.User, checked: h.Checked}
	plan, err := rc.planRecovery(ctx, a)
	if err != nil {
		return nil, err
	}
	if plan.Source != rc.id {
		return nil, answer.Refusal(directory.CodeOutdated, "the recovery plan is out of date: node %d "+
			"has the newest log now; run the command again", plan.Source)
	}
	done, err := rc.recoverHere(ctx, a, plan)
	if err != nil {
		return nil, err
	}
	return directory.Encode(done), nil
}
