package guard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// recordTime bounds the wait for the entry that records an operation.
const recordTime = 2 * time.Second

// noteOf describes an operation on the cluster. It returns an empty string for one that is not
// recorded: it changes nothing and begins no backup or export, or it is malformed.
func noteOf(r *core.Request) string {
	switch r.Kind {
	case core.RequestChange:
		if c, err := core.DecodeChange(r.Data); err == nil && !c.Plan {
			return "cluster change " + string(access.Encode(c))
		}
	case core.RequestTransfer:
		if t, err := core.DecodeTransfer(r.Data); err == nil {
			return "cluster transfer " + string(access.Encode(t))
		}
	case core.RequestAdmit:
		if a, err := core.DecodeAdmission(r.Data); err == nil {
			return "cluster admit " + string(access.Encode(a))
		}
	case core.RequestBackup:
		switch b, err := core.DecodeBackupRequest(r.Data); {
		case err != nil || b.Piece > 0:
		case b.Passes > 0:
			return fmt.Sprintf("export %.255s", b.Collection)
		default:
			return "backup"
		}
	case core.RequestResync:
		return "cluster resync"
	case core.RequestLog:
		if through := purgedBy(r); through != 0 {
			return fmt.Sprint("log purge through ", through)
		}
	}
	return ""
}

// purgedBy returns core.LogRequest.Purge of a request, or zero.
func purgedBy(r *core.Request) core.Index {
	if r.Kind != core.RequestLog {
		return 0
	}
	asked, _ := core.DecodeLogRequest(r.Data) // the replica refuses one that is malformed
	return asked.Purge
}

// operate submits an operation on the cluster.
func (g *Guard) operate(c *call, r core.Request) {
	r.Data = withUser(r.Kind, r.Data, c.user)
	if c.note == "" || c.user == access.NodeUser && r.Kind == core.RequestTransfer { // at shutdown
		g.config.Service.Submit([]core.Request{r})
		return
	}
	g.submitRecorded(c, r)
}

// submitRecorded records a call in the default group, and then submits its request. Only changes of
// members and of the directory need the record: the others must work while that group can commit
// nothing.
func (g *Guard) submitRecorded(c *call, r core.Request) {
	if c.isRecorded { // it is repeated for the floor of its group
		g.config.Service.Submit([]core.Request{r})
		return
	}
	g.spawn(func() {
		switch reply := g.record(c); {
		case reply.Result.Failure != nil:
			c.Replied(0, reply)
		case reply.Err == nil || r.Kind != core.RequestChange && r.Kind != core.RequestDirectory:
			c.isRecorded, c.isInTrail = isOther(r.Group), reply.Err == nil
			g.config.Service.Submit([]core.Request{r})
		case errors.Is(reply.Err, core.ErrNotLeader):
			c.finish(reply)
		default:
			c.fail(fmt.Errorf("%w: the audit record was not committed", core.ErrBusy))
		}
	})
}

// record appends the note of a call to the audit trail.
func (g *Guard) record(c *call) core.Reply {
	ctx, cancel := context.WithTimeout(g.ctx, recordTime)
	defer cancel()
	var r core.Request
	c.stamp(&r, access.OfNothing, nil)
	return ask(ctx, g.config.Service, r)
}

// Audit logs an operation of the node itself and, if access control is on, adds it to the audit
// trail.
func (g *Guard) Audit(note string) error {
	g.config.Log.Info("audit", "user", access.NodeUser, "action", note)
	if !g.policy().Enabled {
		return nil
	}
	reply := g.record(&call{policy: g.policy(), user: access.NodeUser, note: note})
	if f := reply.Result.Failure; f != nil {
		reply.Err = f
	}
	if reply.Err != nil {
		return fmt.Errorf("the audit record was not committed: %w", reply.Err)
	}
	return nil
}

// recordRefusal adds a second record for a command that another group has refused, and answers it.
// The first was committed before the outcome was known.
func (g *Guard) recordRefusal(c *call, r core.Reply) {
	note := fmt.Sprintf("%s (refused: %s)", c.note, r.Result.Failure.Code)
	g.record(&call{policy: c.policy, user: c.user, note: note}) // logAudit has the outcome anyway
	c.finish(r)
}

// logAudit logs the outcome of a call that has a note.
func (c *call) logAudit(r *core.Reply) {
	outcome := "ok"
	if r.Err != nil {
		outcome = r.Err.Error()
	} else if f := r.Result.Failure; f != nil {
		outcome = f.Code
	}
	c.guard.config.Log.Info("audit", "user", c.user, "from", c.address(), "action", c.note,
		"outcome", outcome, "index", uint64(r.Index))
}

// recordRecovery adds the last recovery without a quorum to the audit trail, unless it is there.
// The recovery was made while the node was stopped.
func (g *Guard) recordRecovery() {
	data, _ := nodedir.ReadAudit(vfs.OS(), g.config.Dir) // the start has reported an error
	a, ok := nodedir.DecodeAudit(data)
	if !ok || !g.policy().Enabled {
		return
	}
	c := call{policy: g.policy(), user: access.RecoveryUser,
		note: fmt.Sprintf("cluster recover at %s: survivors %v, lost %v", a.Time, a.Survivors, a.Lost)}
	for sleep.For(g.ctx, pollTime) == nil {
		s, trail := g.group(), g.config.State().Trail
		if len(trail) > 0 && trail[0].Index > a.Last.Index || // the trail begins later
			slices.ContainsFunc(trail, func(r access.Record) bool { return r.Action == c.note }) {
			return
		}
		if s.Role == "leader" && s.AppliedIndex == s.LastIndex {
			g.record(&c)
		}
	}
}
