package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/cluster"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// setMachine implements directory.Set. It places the replicas before it changes anything, so that a
// request for an impossible number leaves the size limit as it is.
func (mv *mover) setMachine(ctx context.Context, a *asked) (any, error) {
	if a.Name == core.DefaultMachine {
		if mv.replicas.Default().Contract().Sized == nil {
			return nil, session.NotSized()
		}
		return nil, mv.setMaxSize(ctx, a, core.DefaultGroup)
	}
	g := mv.cluster.Directory().Find(a.Name, directory.Ready)
	switch {
	case g != nil:
	case mv.cluster.Directory().Find(a.Name, directory.Creating) != nil:
		return nil, answer.Refusal(directory.CodePending, "machine %s is being created", a.Name)
	default:
		return nil, answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name)
	}
	resize, err := mv.planResize(ctx, g, a.Replicas)
	if err == nil && a.MaxSize != nil {
		err = mv.setMaxSize(ctx, a, g.ID)
	}
	if err == nil && resize != nil {
		err = mv.editor.change(ctx, a, *resize)
		if f, ok := errors.AsType[*core.Failure](err); ok && a.MaxSize != nil {
			err = answer.Refusal(f.Code, "the size limit is set, but not the replicas: %s", f.Message)
		}
	}
	if err != nil {
		return nil, err
	}
	return cmp.Or(mv.cluster.Directory().Group(g.ID), g), nil
}

// planResize returns the change to a number of replicas, or nil if none is needed.
func (mv *mover) planResize(
	ctx context.Context, g *directory.Group, replicas int,
) (*directory.Change, error) {
	switch isReached := replicas == len(g.Replicas) && !g.Cancelled; {
	case isReached && g.Wanted > replicas:
		return &directory.Change{Op: directory.OpAccept, Group: g.ID, Epoch: g.Epoch}, nil
	case isReached || replicas == 0:
		return nil, nil
	}
	if err := mv.editor.needLevel(core.LevelResize, "a change of the number of replicas"); err != nil {
		return nil, err
	}
	facts := mv.inventory.gather(ctx, false)
	d := mv.cluster.Directory()
	if g.IsMoving() || d.HasLost(g.Replicas) {
		return nil, answer.Refusal(directory.CodePending,
			"machine %s is in another move; wait for that, or cancel it", g.Name)
	}
	on, leader, err := placement.Resize(d, facts, g, replicas)
	if err != nil {
		return nil, mv.inventory.unplaceable(ctx, d, fmt.Errorf("machine %s: %w", g.Name, err))
	}
	return &directory.Change{
		Op: directory.OpResize, Group: g.ID, Epoch: g.Epoch, Replicas: on, Leader: leader,
	}, nil
}

// setMaxSize commits the size limit of a request in the log of its machine.
func (mv *mover) setMaxSize(ctx context.Context, a *asked, g core.GroupID) error {
	if err := mv.editor.needLevel(core.LevelMaxSize, "a size limit"); err != nil {
		return err
	}
	stamp := access.Stamp{Content: access.OfSizeLimit, User: a.user, Checked: a.checked}
	limit := directory.Encode(session.SizeLimit{Machine: a.Name, Bytes: *a.MaxSize})
	_, err := new(api.Sender).Do(ctx, mv.router(), core.Request{
		Group: g, Kind: core.RequestStamped, Data: append(stamp.Append(nil), limit...),
	}, api.Retry{NoLeader: true, Busy: true, Reserve: setReserve, Timeout: setTime})
	if errors.Is(err, core.ErrNotLeader) || errors.Is(err, api.ErrNoLeader) {
		return answer.Busy("machine " + a.Name + " has no leader")
	}
	return err
}

// The entry of a size limit may take setTime, of which an attempt needs setReserve.
const setTime, setReserve = 2 * cluster.CatchUpLimit, cluster.CatchUpLimit / 2
