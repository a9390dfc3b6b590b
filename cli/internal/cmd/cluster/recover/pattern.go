package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// parallelRecoveries is low, because a node builds only two states at a time.
	parallelRecoveries = 8
	// planAttempts bounds the requests for a plan. One that times out would change the code of all.
	planAttempts = 3
)

// batch recovers the machines of a pattern that have lost their majority. A node plans and recovers
// each as it would for --on-machine NAME.
type batch struct {
	*fleet.Fleet
	cluster *client.Client
	asked   directory.Request // from the flags, without a Name

	seen  sight
	plans map[*fleet.Machine]*machinePlan // of all Machines; the work for one writes only its own
}

// machinePlan is the plan for a machine of a batch. Its JSON form is stable.
type machinePlan struct {
	machineOutcome
	Replicas int `json:"replicas"`
}

// recoverPattern prints a line for each machine that needs a recovery, and then the summary.
func recoverPattern(ctx context.Context, o connect.Options, asked directory.Request) error {
	var summary *batchOutcome
	err := fleet.With(ctx, o, true, func(f *fleet.Fleet) error {
		return o.WithDirectory(func(cluster *client.Client) (err error) {
			b := batch{Fleet: f, cluster: cluster, asked: asked}
			summary, err = b.run(ctx)
			return err
		})
	})
	if summary == nil || ctx.Err() != nil {
		return err
	}
	return cmp.Or(err, o.Print(summary, nil))
}

// run plans for all machines. Only if the request confirms all plans, it carries them out.
func (b *batch) run(ctx context.Context) (*batchOutcome, error) {
	planned, err := b.plan(ctx)
	if ctx.Err() != nil {
		return nil, nil // the Fleet reports the interrupt
	} else if err != nil {
		return nil, err
	}
	summary := b.summarize(planned)
	if b.asked.Plan && len(planned) > 0 {
		plans := map[string]directory.Recovery{}
		for _, m := range planned {
			plans[m.Name] = b.plans[m].Recovery
		}
		summary.archived = b.seen.compareOnline(ctx, plans)
	}
	if !b.asked.Plan {
		for _, m := range planned {
			m.State = fleet.Pending
		}
		if err := b.checkConfirmation(summary, planned); err != nil {
			return nil, err
		}
		step := fleet.Step{What: "recovering", Parallel: parallelRecoveries}
		b.Run(ctx, step, planned, b.recoverOne)
		summary.Confirm, summary.isConfirmed = b.asked.Confirm, true
	}
	for _, m := range b.Machines {
		if m.Err != nil {
			summary.Left = append(summary.Left, m.Name)
		}
	}
	summary.Done = summary.isConfirmed && len(summary.Left) == 0
	return summary, nil
}

// plan returns the machines that need a recovery, and can have one. It begins again if a node
// contradicts the survey: the recoveries that an interrupted run has begun may end meanwhile.
func (b *batch) plan(ctx context.Context) (planned []*fleet.Machine, err error) {
	isContradicted := func(m *fleet.Machine) bool { return isRefused(m.Err) }
	for attempt := 1; ; attempt++ {
		if b.seen, err = look(ctx, b.cluster); err != nil {
			return nil, err
		}
		planned = b.planAll(ctx)
		if attempt == planAttempts || !slices.ContainsFunc(b.Machines, isContradicted) {
			return b.withoutNotLost(ctx, planned)
		}
		for _, m := range b.Machines {
			if m.Group.State == directory.Ready {
				*m = fleet.Machine{Name: m.Name, Group: m.Group, State: fleet.Pending}
			}
		}
		if _, err = b.Refresh(ctx, true); err != nil {
			return nil, err
		}
	}
}

// planAll is one attempt of plan. For the first machine, the node waits for all members. The other
// plans rely on what it has found.
func (b *batch) planAll(ctx context.Context) []*fleet.Machine {
	var suspects []*fleet.Machine
	b.plans, b.asked.Stale = map[*fleet.Machine]*machinePlan{}, false
	for _, m := range b.Machines {
		b.plans[m] = new(machinePlan)
		switch {
		case m.Err != nil: // its creation has not ended
		case b.seen.hasLeader(m.Group) && b.seen.hasMajority(m.Group):
			leaveAlone(m)
		default:
			suspects = append(suspects, m)
		}
	}
	step := fleet.Step{What: "planning", Parallel: fleet.DefaultParallel}
	first := min(1, len(suspects))
	b.Run(ctx, step, suspects[:first], b.planOne)
	b.asked.Stale = true
	b.Run(ctx, step, suspects[first:], b.planOne)
	return slices.DeleteFunc(suspects, hasNoPlan)
}

func hasNoPlan(m *fleet.Machine) bool { return m.State != fleet.OK }

// withoutNotLost fails the machines for which a lost node answers, and returns the others. It asks
// after all plans are made, because a node may start meanwhile.
func (b *batch) withoutNotLost(
	ctx context.Context, planned []*fleet.Machine,
) ([]*fleet.Machine, error) {
	if err := b.seen.askNodes(ctx, b.Options); err != nil {
		return nil, err
	}
	doubtful := slices.DeleteFunc(slices.Clone(planned), func(m *fleet.Machine) bool {
		return !b.seen.mayHaveData(b.plans[m].Lost, m.Group)
	})
	b.Run(ctx, fleet.Step{What: "checking", Parallel: fleet.DefaultParallel}, doubtful, b.checkOne)
	return slices.DeleteFunc(planned, hasNoPlan), nil
}

// checkOne is the fleet.Work that withdraws the plan of a machine if checkLost refuses it.
func (b *batch) checkOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	err := checkLost(ctx, o, b.plans[m].Lost)
	if err != nil {
		*b.plans[m], m.Result, m.Text = machinePlan{}, nil, ""
	}
	return err
}

// leaveAlone records that a machine needs no recovery. It gets no line of text.
func leaveAlone(m *fleet.Machine) {
	m.SetRows(nil, "")
	m.State = fleet.Unchanged
}

// planOne is the fleet.Work that asks for the plan of a machine.
func (b *batch) planOne(ctx context.Context, m *fleet.Machine, _ connect.Options) error {
	replicas := cmp.Or(b.asked.Replicas, b.seen.replicasFor(m.Group))
	asked := directory.Request{Name: m.Name, Replicas: replicas, Plan: true, Stale: b.asked.Stale}
	r, err := b.cluster.RecoverMachine(ctx, asked)
	for i := 1; i < planAttempts && errors.Is(err, client.ErrUnavailable); i++ {
		r, err = b.cluster.RecoverMachine(ctx, asked)
	}
	if isRefused(err) && b.seen.hasMajority(m.Group) { // it elects a leader
		leaveAlone(m)
		return nil
	}
	if err != nil {
		return err
	}
	p := b.plans[m]
	*p = machinePlan{newMachineOutcome(m.Name, r, false), replicas}
	m.State, m.Result, m.Text = fleet.OK, p, p.line(m.Group)
	return nil
}

// isRefused reports whether a node has found that a machine needs no recovery, or can have none.
func isRefused(err error) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && f.Code == directory.CodeInvalid
}

// recoverOne is the fleet.Work that carries out the plan of a machine.
func (b *batch) recoverOne(ctx context.Context, m *fleet.Machine, _ connect.Options) error {
	p := b.plans[m]
	r, err := b.cluster.RecoverMachine(ctx, directory.Request{
		Name: m.Name, Replicas: p.Replicas, Confirm: p.Confirm, Destroyed: p.Lost, Stale: true,
	})
	if err == nil {
		m.State, p.machineOutcome = fleet.Changed, newMachineOutcome(m.Name, r, true)
	}
	return err
}

// line returns the text for a machine whose group is g before the recovery.
func (p *machinePlan) line(g *directory.Group) string {
	text := fmt.Sprintf("source=%d last=%d", p.Source, p.Last)
	if p.Commit < p.Last {
		text += fmt.Sprintf(" committed=%d", p.Commit)
	}
	if len(p.Lost) > 0 {
		text += " lost=" + list(p.Lost)
	}
	if others := p.replaced(); len(others) > 0 {
		text += " deleted=" + list(others)
	}
	return text + fmt.Sprintf(" replicas=%d/%d", p.Replicas, max(p.Replicas, g.WantedReplicas()))
}
