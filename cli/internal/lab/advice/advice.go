// Package advice has an operator for the seeds of package whole, who undoes the strikes of a round
// by doing exactly what cluster why says. It also has the faults that only this operator cures.
// Findings and remedies that seeds do not reach have cases in directed_test.go.
//
// Read next: cure.go, operator.go, and diagnose.Remedy.
package advice

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// The addresses of this package.
const (
	operatorIP  = "127.0.3.10"
	serviceAddr = "127.0.3.11:80"
	issuerAddr  = "127.0.3.12:80"
)

// curable returns the parts whose strikes the operator knows. A round with any other strike
// is left to whole.World.Heal.
func curable() []string {
	return []string{
		"crashes", "hangs", "cuts", "clocks", "gateway", "broken-backups", "lost-disks", "full-disks",
		"restarts", "mistakes", "outages", "webhook-mistakes", "data-losses", "tls",
	}
}

// companions returns the parts that may be in a seed in which writes are given up, a node has no
// vote, or the nodes have TLS. The checkers of other loads assume that none of this happens.
func companions() []string {
	return []string{
		"advice", "tally", "mistakes", "outages", "webhook-mistakes", "data-losses", "tls", "learner",
		"access", "small-disks", whole.SizeLimit, "crashes", "cuts", "clocks", "full-disks",
		"grpc-peers", "http-peers",
	}
}

// Parts returns a new operator, and the parts that need one.
func Parts() []whole.Part { return newOperator().parts() }

func (o *operator) parts() []whole.Part {
	return []whole.Part{
		o.tlsPart(), o.learnerPart(), o.tallyPart(), o.lossesPart(), o.mistakesPart(), o.outagesPart(),
		o.webhookPart(),
		{
			Name: "advice", Kind: whole.Command, Odds: 10,
			Prepare: o.prepare, Start: o.start, Cure: func(*whole.World) { o.cure() },
		},
	}
}

// fault is a fault that stays until the operator cures it. It reports whether it could strike.
type fault func(o *operator, h *host) bool

// strike returns a strike after which only curable parts strike in the round. Half of the time, it
// aims at the node of the machine with one replica or at the leader.
//
// Heal cannot end such a fault, so it is not for whole.World.Disturb: its part is a Command, or
// meets only companions.
func (o *operator) strike(name string, weight int, f fault) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, Begin: func(w *whole.World) bool {
		if !o.knowsRound() {
			return false
		}
		h, way := whole.Pick(w, o.members()...), w.Rand.IntN(4)
		if way < 2 {
			id := w.LeaderOf([]string{single, core.DefaultMachine}[way])
			if at := slices.Index(idsOf(o.members()), id); at >= 0 {
				h = o.members()[at]
			}
		}
		o.fault = name
		isStruck := f(o, h)
		if isStruck {
			h.isStruck = true
			o.tally.writeSometimes()
		}
		return isStruck
	}}
}

// alone returns a strike that ends the strikes of its round, and must raise a finding.
func (o *operator) alone(name string, weight int, cause string, f fault) whole.Strike {
	s := o.strike(name, weight, func(o *operator, h *host) bool {
		if slices.Contains(o.Truth.Causes, cause) || !o.isIntact() || !f(o, h) {
			return false
		}
		o.due, o.Round.Admitted = cause, []string{}
		return true
	})
	s.AtRest = true
	return s
}

// settleTime is how long the operator waits before asking again. It is longer than the silence that
// makes a link count as broken.
const settleTime = 3 * time.Second
