package script

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// An entry runs the invariant with the limits of a call, which a large state exceeds. So one node
// also runs it on a copy of the state, with larger limits; see reserved.Invariant.

// The beginnings of deploy.Installed.Invariant.
const (
	fails      = "fails"
	notChecked = "is not checked: "
)

// queryPatiently is query for one that may work on a copy of the state.
func queryPatiently[T any](ctx context.Context, c *change, e encoder) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, max(eval.Patience, c.options.Timeout))
	defer cancel()
	return query[T](ctx, c.session, e)
}

// guardInvariant refuses a change that breaks the invariant.
func (c *change) guardInvariant(ctx context.Context) error {
	if !c.trial.NeedsInvariant || c.rollout.skipsChecks || c.isExamined {
		return nil
	}
	checked, err := queryPatiently[deploy.Verdict](ctx, c, c.next.Invariant)
	c.onCopy = checked.Outcome
	switch {
	case checked.Verdict == reserved.InvariantUnchecked:
		c.onCopy = notChecked + checked.Why
		if c.trial.Rows > 0 { // the entry sees none of these rows
			c.warn("convert may break the invariant unnoticed, as the invariant cannot be checked " +
				"first: " + checked.Why)
		}
	case checked.Verdict != reserved.InvariantBreaks:
	case c.next.IsRollback:
		return refuse("the earlier version cannot run on this data: %s; correct the rows, or add "+
			"--skip-checks to go back anyway", checked.Why)
	default:
		return refuse("%s; nothing has changed; correct the migration, or the rows if they were wrong "+
			"before", checked.Why)
	}
	return err
}

// settled replaces an outcome that has exceeded the limits of a call by that on the copy.
func (c *change) settled(outcome string) string {
	if strings.HasPrefix(outcome, notChecked) {
		return cmp.Or(c.onCopy, outcome)
	}
	return outcome
}

// isDoubt reports whether an outcome is worth a warning. An invariant that is too costly to check
// is not, if the change cannot break it.
func (c *change) isDoubt(outcome string) bool {
	mayBreak := c.next.IsRollback || changesRows(c.report.Writes)
	return strings.HasPrefix(outcome, fails) || strings.HasPrefix(outcome, notChecked) && mayBreak
}

// judgeInvariant returns an error if an outcome stops the rollout, and otherwise warns of a doubt.
func (c *change) judgeInvariant(outcome string) error {
	if r := c.rollout; strings.HasPrefix(outcome, fails) && r.fleet != nil && !r.onlyWarns() {
		return errors.New("the invariant " + outcome)
	} else if c.isDoubt(outcome) {
		c.note("the invariant " + outcome)
	}
	return nil
}
