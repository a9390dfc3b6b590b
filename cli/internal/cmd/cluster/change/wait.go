package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// pollEvery is the time between two questions about a node that catches up.
const pollEvery = 200 * time.Millisecond

// awaitMember waits until a node that was added by the entry at index has caught up: until it
// votes or, as a learner, has that entry. It fails when ctx ends, or if no node has answered for
// Options.Timeout.
func awaitMember(ctx context.Context, o connect.Options, id core.NodeID, index core.Index) error {
	w := waiter{options: o, id: id, index: index, meter: progress.New(o.Err)}
	w.options.Target, w.options.Timeout = "", lookTime(o.Timeout)
	defer w.meter.Clear()
	for answered := time.Now(); ; {
		switch isDone, err := w.look(ctx); {
		case isDone:
			return nil
		case err == nil:
			answered = time.Now()
		case ctx.Err() != nil:
		case !errors.Is(err, client.ErrUnavailable) || time.Since(answered) > o.Timeout:
			return fmt.Errorf("wait for node %d: %w", id, err)
		default: // the nodes may be slow, so the next look gets the time of any request
			w.options.Timeout = max(w.options.Timeout, o.Timeout)
		}
		if sleep.For(ctx, pollEvery) != nil {
			return exit.Mark(fmt.Errorf("node %d was added, but has not caught up yet; start it if it "+
				"does not run, and see tidelock cluster why", id), ctx.Err())
		}
	}
}

// contactTime is the time in which a leader hears from an added node that runs.
const contactTime = 3 * pollEvery

// isRunning reports whether the leader hears from a node that was just added.
func isRunning(ctx context.Context, s *connect.Session, id core.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, contactTime)
	defer cancel()
	for {
		g, _, _ := s.Group(ctx) // without it, the node is not known to run
		if m := among(g.Members, []core.NodeID{id}); len(m) == 0 || m[0].Match > 0 {
			return len(m) > 0
		}
		if sleep.For(ctx, pollEvery/4) != nil {
			return false
		}
	}
}

// waiter follows a node that was added by the entry at index.
type waiter struct {
	options connect.Options
	id      core.NodeID
	index   core.Index
	meter   *progress.Meter
}

// look reports whether the node has caught up. Any member knows whether it votes, but only the
// leader how far it has come.
func (w waiter) look(ctx context.Context) (isDone bool, _ error) {
	nodes, err := w.options.AskAll(ctx)
	if err = cmp.Or(err, diagnose.Reachable(nodes)); err != nil {
		return false, err
	}
	var best *core.GroupStatus
	for _, n := range nodes {
		if g := n.Group(); g != nil && g.CommitIndex >= w.index && (best == nil || g.Term > best.Term ||
			g.Term == best.Term && g.Role == "leader") {
			best = g
		}
	}
	if best == nil {
		return false, nil
	}
	switch m := among(best.Members, []core.NodeID{w.id}); {
	case len(m) == 0:
		return false, fmt.Errorf("node %d was removed in the meantime", w.id)
	case m[0].Role == "voter":
		return true, nil
	case best.Role == "leader":
		if isDone = m[0].Role == "learner" && m[0].Match >= w.index; !isDone {
			show(w.meter, m[0], best.CommitIndex)
		}
		return isDone, nil
	default:
		w.meter.Step(fmt.Sprintf("node %d has not caught up yet", w.id), 0, progress.Entries)
		w.meter.Set(0)
		return m[0].Role == "learner" && w.couldVote(ctx), nil
	}
}

// couldVote asks the leader, through any node, for the plan of an immediate promotion. It has one
// only for a learner that has caught up.
func (w waiter) couldVote(ctx context.Context) bool {
	s, err := w.options.Open()
	if err != nil {
		return false
	}
	defer s.Close()
	_, _, err = s.Change(ctx, core.Change{Plan: true, Force: true, Steps: []core.ChangeStep{
		{Op: core.ChangePromote, Node: w.id, Now: true},
	}})
	return err == nil
}

// show shows a member as its leader sees it.
func show(meter *progress.Meter, m core.MemberStatus, commit core.Index) {
	what, done, total := "is catching up", m.Match, commit
	if !m.Alive {
		what, done, total = "does not answer yet", 0, 0
	} else if m.State == "snapshotting" {
		what, done, total = "is receiving a snapshot", 0, 0
	}
	meter.Step(fmt.Sprintf("node %d %s", m.ID, what), int64(total), progress.Entries)
	meter.Set(int64(done))
}
