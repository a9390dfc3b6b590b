package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The codes of an undo that a later write has stopped, and of one that cannot be made.
const (
	codeChanged = "changed"
	codeRefused = "refused"
)

// logPause is the pause before the log is asked for again, while no node has the entries.
const logPause = 50 * time.Millisecond

// carryOut restores the rows of a plan, and prints how far it has come.
func (u *undoing) carryOut(ctx context.Context, plan rerun.Plan) error {
	if plan.Changed > 0 && !u.skips { // Progress goes by the time of the log, and may have no conflict
		return u.stopped(plan, rerun.ErrChanged)
	}
	if plan.Breaks && !u.selection.Force {
		return u.stopped(plan, rerun.ErrInvariant)
	}
	if plan.Stranded > 0 && !u.selection.Force {
		return &core.Failure{Code: codeRefused, Message: fmt.Sprintf("the undo would delete %s, but not "+
			"all that the same calls have deleted comes back, so data that they have moved would be in "+
			"neither place. Undo the later calls first, or add --force", counted(plan.Stranded, "new row"))}
	}
	var err error
	u.meter.Step("restoring", int64(plan.Left()), progress.Rows)
	for isDone := false; err == nil && !isDone; {
		isDone, err = u.step(ctx)
	}
	u.meter.Clear()
	if err == nil && !u.skips && u.undo.HasChanged() {
		err = rerun.ErrChanged
	}
	now := u.undo.Progress()
	now.Steps, now.Breaks = max(plan.Steps, u.steps), plan.Breaks
	now.Values = slices.DeleteFunc(plan.Values, func(v rerun.Value) bool {
		return !u.undo.HasRestored(v)
	})
	if err != nil {
		return u.stopped(now, cmp.Or(ctx.Err(), u.withRemedy(err)))
	}
	return u.Print(&undone{now, plan.Restored, u}, nil)
}

// step guards the next rows and restores them.
func (u *undoing) step(ctx context.Context) (isDone bool, _ error) {
	guard, err := u.undo.Guard()
	if guard == nil {
		return true, err
	}
	index, _, err := u.send(ctx, guard)
	if err == nil {
		err = u.catchUp(ctx, core.Index(index))
	}
	if err != nil {
		return false, err
	}
	restore, err := u.undo.Restore(core.Index(index), u.skips)
	if err != nil {
		_, _, _ = u.send(ctx, rerun.EndGuard()) // it would also end by itself
		return false, err
	}
	rows, reply, err := u.send(ctx, restore)
	if rerun.IsRepeatable(err) {
		return false, nil
	}
	if err != nil {
		_, isRefused := errors.AsType[*core.Failure](err)
		u.isUnsure = !isRefused
		return false, err
	}
	u.steps++
	u.meter.Add(rows)
	err = u.catchUp(ctx, reply.Index)
	u.isUnsure = err != nil
	return false, err
}

// send sends a command whose result is a number.
func (u *undoing) send(ctx context.Context, command []byte) (int64, client.Reply, error) {
	_, reply, err := u.session.Ask(ctx, core.RequestCommand, command)
	if err != nil {
		return 0, reply, err
	}
	n, err := govalue.Decode[int64](reply.Value)
	return n, reply, err
}

// catchUp plays the log up to an entry that is committed or, for zero, up to the newest one. While
// it makes no progress, it tries the node that leads now, for as long as --timeout.
func (u *undoing) catchUp(ctx context.Context, index core.Index) error {
	for deadline := time.Now().Add(u.Timeout); ; {
		before := u.replay.At.Index
		isFinal, err := u.readLog(ctx, index)
		if err == nil || isFinal || ctx.Err() != nil || core.IsDenied(err) {
			return err
		}
		u.log = nil
		if u.replay.At.Index > before {
			deadline = time.Now().Add(u.Timeout)
		} else if time.Now().After(deadline) {
			return fmt.Errorf("read the log after entry %d: %w", before, err)
		}
		_ = sleep.For(ctx, logPause) // the next attempt reports the end of ctx
	}
}

// readLog is one attempt of catchUp. isFinal is true for an error that another
// attempt would have too.
func (u *undoing) readLog(ctx context.Context, index core.Index) (isFinal bool, err error) {
	if u.log == nil {
		if u.log, err = u.session.Log(ctx); err != nil {
			return false, err
		}
	}
	state, _, err := u.log.State()
	if err != nil {
		return false, err
	}
	committed := min(max(state.Hard.Commit, state.Snapshot.Index), state.Last.Index)
	if committed < index {
		return false, fmt.Errorf("%w: the node has committed only entry %d", client.ErrUnavailable,
			committed)
	}
	if index == 0 {
		index = committed
	}
	entries := core.EachEntry(u.replay.At.Index+1, index+1, u.opened.Follow(u.log))
	err = each(entries, func(e *core.Entry) error {
		err := u.play(e)
		isFinal = err != nil
		return err
	})
	return isFinal || errors.Is(err, moment.ErrTrimmed), err
}

// stopped returns the error of an undo that has not ended, with how far it has come.
func (u *undoing) stopped(now rerun.Plan, err error) error {
	state := "Nothing was restored"
	if now.Restored > 0 {
		state = fmt.Sprintf("Restored so far: %d rows, in entries %d to %d; left: %d", now.Restored,
			now.First, now.Last, now.Left())
	}
	if errors.Is(err, rerun.ErrChanged) {
		c, remedy := now.Conflicts[0], "--skip-changed restores the others"
		if now.Left() == 0 {
			isChanged := func(c rerun.Collection) bool { return c.Changed > 0 }
			remedy = u.export(now.Collections[slices.IndexFunc(now.Collections, isChanged)].Name, 0)
		}
		return &core.Failure{Code: codeChanged, Message: fmt.Sprintf("%s changed since; %s: %s. %s. %s",
			counted(now.Changed, "row"), c.Row, c.Reason, state, remedy)}
	}
	if errors.Is(err, rerun.ErrInvariant) {
		return u.refusedForInvariant(now, state)
	}
	if core.IsDenied(err) {
		return connect.Summarize(err, "an undo is for admins. "+state)
	}
	if u.isUnsure {
		state += ", apart from a step whose outcome is unknown"
	}
	body := exit.BodyOf(err)
	message := fmt.Sprintf("%s. %s", cmp.Or(body.Message, err.Error()), state)
	if body.Error != codeRefused {
		message += ". The same command goes on from there"
	}
	return exit.WithCode(&core.Failure{Code: body.Error, Message: message}, exit.Of(err))
}

// refusedForInvariant returns the error of an undo that would leave the invariant broken.
func (u *undoing) refusedForInvariant(now rerun.Plan, state string) error {
	message := "the undo would break the invariant, which afterwards " + now.Invariant
	if now.Partial > 0 {
		message += fmt.Sprintf("; %s would be undone in part", counted(now.Partial, "call"))
	}
	message += fmt.Sprintf(". %s. Undo the later calls first, or add --force", state)
	if now.Restored > 0 {
		message += "; " + u.takeBack(now)
	}
	return &core.Failure{Code: codeRefused, Message: message}
}
