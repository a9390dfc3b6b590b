package script

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// result is the script that a machine runs, and what the change that has installed it has done.
type result struct {
	deploy.Installed
	Language uint32 `json:"language,omitempty"`

	// Of the plan:
	Writes     reserved.Writes `json:"writes,omitempty"`
	Background []string        `json:"background,omitempty"`
	Final      string          `json:"final,omitempty"`

	Warnings []string `json:"warnings,omitempty"`
}

func resultOf(running *deploy.Running) result {
	return result{Language: running.Language, Installed: deploy.Installed{
		Name: running.Name, Version: running.Version, Hash: running.Hash, Index: running.Index,
	}}
}

// withPlan returns r with the findings of the plan.
func (c *change) withPlan(r result) result {
	if changesRows(c.report.Writes) {
		r.Writes = c.report.Writes
	}
	r.Background, r.Final, r.Warnings = c.report.Background, c.report.Final, c.notes
	return r
}

// print prints the result for a machine that is named.
func (r result) print(o connect.Options, withLanguage bool) error {
	line := quote.Sprintf("OK version=%d hash=%s index=%d", r.Version, r.Hash, r.Index)
	if withLanguage {
		line += fmt.Sprint(" language=", r.Language)
	} else {
		r.Language = 0
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, r)
	}
	_, err := fmt.Fprintln(o.Out, line)
	return err
}

// printReport prints the plan for a machine that is named.
func (c *change) printReport() error {
	o, r := c.options, c.report
	if o.JSON {
		return connect.PrintJSON(o.Out, struct {
			deploy.Report
			Warnings []string `json:"warnings,omitempty"`
		}{r, c.notes})
	}
	quote.Fprintf(o.Out, "OK %s from=%d version=%d hash=%s steps=%d memory=%d\n", r.Name, r.From,
		r.Version, r.Hash, r.Steps, r.Memory)
	for _, route := range r.RoutesRemoved {
		quote.Fprintf(o.Out, "route removed: %s\n", route)
	}
	for _, route := range r.RoutesAdded {
		quote.Fprintf(o.Out, "route added: %s\n", route)
	}
	if r.Invariant != "" {
		quote.Fprintf(o.Out, "invariant %s\n", r.Invariant)
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.Before)), maps.Keys(r.After))
	slices.Sort(names)
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "COLLECTION\tBEFORE\tAFTER")
	for _, name := range slices.Compact(names) {
		after := count(r.After, name)
		if n, ok := r.Hidden[name]; ok {
			after = fmt.Sprint(n, ", kept out of reach")
		}
		quote.Fprintf(table, "%s\t%s\t%s\n", name, count(r.Before, name), after)
	}
	err := table.Flush()
	c.rollout.printEffects(o.Out, []*change{c})
	return err
}

func count(counts deploy.Counts, name string) string {
	if n, ok := counts[name]; ok {
		return fmt.Sprint(n)
	}
	return "-"
}

// printEffects prints the sum of what the plans of changes have found: the migrations, their
// writes, the maps that are converted later, and why there is no way back.
func (r *rollout) printEffects(w io.Writer, changes []*change) {
	var sum deploy.Report
	var final []string // the machines
	for _, c := range changes {
		sum.Migrations = union(sum.Migrations, c.report.Migrations)
		sum.Background = union(sum.Background, c.report.Background)
		sum.Writes.Add(c.report.Writes...)
		if c.report.Final != "" {
			sum.Final, final = cmp.Or(sum.Final, c.report.Final), append(final, c.machine.Name)
		}
	}
	noun, verb, machines := "push", "apply", countOf(int64(len(changes)), "machine")
	if r.isRollback {
		noun, verb = "rollback", "reverse"
	}
	if sum.Migrations != nil {
		quote.Fprintf(w, "migrations to %s: %s\n", verb, strings.Join(sum.Migrations, ", "))
	}
	switch {
	case !r.isPlan && changesRows(sum.Writes):
		fmt.Fprintf(w, "the %s will write on %s:\n", noun, machines)
	case !r.isPlan:
		sum.Writes = nil
	case r.fleet != nil && len(sum.Writes) > 0:
		fmt.Fprintf(w, "sum over %s:\n", machines)
	}
	printWrites(w, sum.Writes)
	if sum.Background != nil {
		quote.Fprintf(w, "maps to convert in the background: %s\n", strings.Join(sum.Background, ", "))
	}
	if final != nil && r.fleet != nil {
		quote.Fprintf(w, "the push cannot be rolled back on %s: %s\n", fleet.Some(final), sum.Final)
	} else if final != nil {
		quote.Fprintf(w, "the push cannot be rolled back: %s\n", sum.Final)
	}
}

// union returns the names of both lists, in the order of the longer one.
func union(a, b []string) []string {
	if len(b) > len(a) {
		a, b = slices.Clone(b), a
	}
	for _, name := range b {
		if !slices.Contains(a, name) {
			a = append(a, name)
		}
	}
	return a
}
