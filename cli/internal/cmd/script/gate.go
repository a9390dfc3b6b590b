package script

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// gateWait is the time that a person has to interrupt a push with a risk.
const gateWait = 10 * time.Second

// gate is the last step before a push writes. It prints the writes of the plans, whose warnings are
// printed by then. If there is a risk, it refuses with --strict, and otherwise waits on a terminal.
func (p *pushing) gate(ctx context.Context, o connect.Options) error {
	plans, isPlan, isInJSON := &p.rollout.planned, p.rollout.isPlan, o.JSON && o.Pattern == ""
	if changesRows(plans.writes) && !isPlan {
		p.hasWrites = true
		if !isInJSON {
			fmt.Fprintf(o.Err, "the push will write on %s:\n", countOf(plans.machines, "machine"))
			printWrites(o.Err, plans.writes)
		}
	}
	slices.Sort(plans.risks)
	switch risks := append(erasures(plans.writes), slices.Compact(plans.risks)...); {
	case len(risks) == 0:
	case p.isStrict:
		return &refusal{&core.Failure{Code: scripting.Refused, Message: "--strict refuses this push: " +
			fleet.Some(risks) + "; if that is intended, leave out --strict"}}
	case p.pauses && !isPlan && program.IsTerminal(o.Err):
		quote.Fprintf(o.Err, "--strict would refuse this push: %s\n", fleet.Some(risks))
		fmt.Fprintf(o.Err, "it begins in %v; press Ctrl-C to stop, or add --yes not to wait\n", gateWait)
		if err := sleep.For(ctx, gateWait); err != nil {
			return exit.Mark(errors.New("the push was stopped before it began; nothing has changed"), err)
		}
	}
	return nil
}

// erasures describes the writes that lose values.
func erasures(writes reserved.Writes) (all []string) {
	for _, w := range writes {
		for _, f := range append(slices.Clone(w.Fields), w.Others) {
			if f.Removed > 0 {
				all = append(all, fmt.Sprintf("%s removes %s in %s of '%s'", w.By,
					cmp.Or(f.Field, "other fields"), countOf(f.Removed, "row"), w.Collection))
			}
		}
		if w.Deleted > 0 {
			all = append(all, fmt.Sprintf("%s deletes %s of '%s'", w.By, countOf(w.Deleted, "row"),
				w.Collection))
		}
	}
	return all
}

// gateByName is gate, unless the push has made plans. The trial has counted the writes of convert,
// so it makes a plan only for migrate or an invariant.
func (p *pushing) gateByName(ctx context.Context, c *change) error {
	if c.isPlanned {
		return nil
	}
	report := answer{}
	mayMigrate := p.name == "" || slices.Contains(p.functions, "migrate")
	needsPlan := mayMigrate || bytes.Contains(p.src.Text, []byte("invariant"))
	if needsPlan && c.language >= stepsLanguage { // tidelock dev --language may ask for a lower one
		planned, err := c.tryPush(ctx, c.src, c.language)
		switch _, isRefused := errors.AsType[*core.Failure](err); {
		case err == nil:
			report = planned
		case isRefused || ctx.Err() != nil:
			return err
		default:
			c.note(fmt.Sprintf("what the push writes is not known, because its plan has failed: %v", err))
		}
	}
	c.settleInvariant(report, c.mayWrite(report))
	c.noteInvariant(report)
	if err := c.addWrites(report); err != nil {
		return err
	}
	c.writes = report.planned()
	p.rollout.planned.add(c.writes, c.risks...)
	return p.gate(ctx, c.options)
}
