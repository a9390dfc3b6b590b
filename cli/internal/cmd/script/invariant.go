package script

import (
	"context"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// An entry runs the invariant with the limits of a call, which a large state exceeds. So one node
// also runs it on a copy of the state, with larger limits; see reserved.Invariant.

// notChecked begins the outcome of an invariant that has exceeded its limits.
const notChecked = "is not checked: "

// isUnchecked reports whether the invariant of a plan or a push has exceeded its limits.
func (a answer) isUnchecked() bool {
	outcome, _ := a["invariant"].(string)
	return strings.HasPrefix(outcome, notChecked)
}

// queryPatiently is query for one that may work on a copy of the state.
func (c *change) queryPatiently(ctx context.Context, data []byte, err error) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, max(eval.Patience, c.options.Timeout))
	defer cancel()
	return c.query(ctx, data, err)
}

// checkOnCopy asks reserved.Invariant, and sets c.onCopy.
func (c *change) checkOnCopy(ctx context.Context, arguments ...any) (answer, error) {
	data, err := scripting.EncodeCall(reserved.Invariant, arguments...)
	checked, err := c.queryPatiently(ctx, data, err)
	c.onCopy, _ = checked["outcome"].(string)
	if checked["verdict"] == reserved.InvariantUnchecked {
		c.onCopy = fmt.Sprint(notChecked, checked["why"])
	}
	return checked, err
}

// guardInvariant refuses a push whose convert or migrate breaks the invariant. tried is the last
// page of the trial.
func (c *change) guardInvariant(ctx context.Context, tried answer) error {
	converts := tried["invariant"] == true && changesRows(c.conversion)
	mayBreak := converts || tried["guards_migrate"] == true
	if !mayBreak || c.skipsChecks || c.isPlanned {
		return nil
	}
	checked, err := c.checkOnCopy(ctx, c.src.Name, string(c.src.Text), c.language)
	switch why := fmt.Sprint(checked["why"]); {
	case checked["verdict"] == reserved.InvariantBreaks:
		advice := "correct convert, or add --skip-checks"
		// After migrate, the entry refuses whatever the flags are, if it can finish the invariant.
		// The machine's answer has no field for that, and its texts never change.
		if strings.HasPrefix(why, "the invariant fails after migrate") {
			advice = "correct migrate, or the rows if they were wrong before; --skip-checks pushes " +
				"anyway only if the invariant exceeds the limits of a call, as on a large machine"
		}
		return &core.Failure{Code: scripting.Refused, Message: why + "; nothing has changed; " + advice}
	case checked["verdict"] == reserved.InvariantUnchecked && converts: // the entry refuses no convert
		c.warn("convert may break the invariant unnoticed, as the invariant cannot be checked " +
			"first: " + why)
	}
	return err
}

// settleInvariant replaces the outcome "is not checked" of a plan or a push by that on the copy.
// A doubt that the copy has not settled is removed, unless keepsDoubt.
func (c *change) settleInvariant(a answer, keepsDoubt bool) {
	if !a.isUnchecked() {
		return
	}
	if c.onCopy != "" {
		a["invariant"] = c.onCopy
	}
	if a.isUnchecked() && !keepsDoubt {
		delete(a, "invariant")
	}
}

// noteInvariant warns unless the invariant of a plan or a push holds.
func (c *change) noteInvariant(a answer) {
	if outcome, ok := a["invariant"]; ok && outcome != "holds" {
		c.note(fmt.Sprint("the invariant ", outcome))
	}
}

// mayWrite reports whether the change that a plan reports on may write a row.
func (c *change) mayWrite(report answer) bool {
	writes, err := report.writes()
	isUnreported := c.language < writesLanguage && report.number("steps") > 0
	return err != nil || isUnreported || changesRows(c.conversion) || changesRows(writes)
}

// settleRollback completes the plan of a rollback whose invariant has exceeded its limits, as if it
// had not. It warns if it cannot.
func (c *change) settleRollback(
	ctx context.Context, report answer, way []scripting.Earlier, skips bool,
) error {
	if !report.isUnchecked() {
		return nil
	}
	if !c.skipsChecks && report["broken"] != true {
		between, target := []any{}, way[len(way)-1]
		for _, e := range way[:len(way)-1] {
			between = append(between, e.Text, e.Language)
		}
		checked, err := c.checkOnCopy(ctx, target.Name, target.Text, target.Mark(), skips, between)
		if err != nil {
			return err
		}
		c.settleInvariant(report, true)
		report["broken"] = checked["verdict"] != reserved.InvariantBreaks
	}
	if report.isUnchecked() {
		c.noteInvariant(report)
		delete(report, "invariant")
	}
	return nil
}
