package takeover

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Plan is Run, which it rolls back, and answers deploy.Report. check may refuse the changed state.
func (c *Change) Plan(
	e *core.Entry, space *state.Space, fx *effects.Store, check func() *core.Failure,
) core.Result {
	defer fx.Rollback(0)
	defer space.Rollback(0)
	r := deploy.Report{
		From: c.Running.Version, Replaces: hex.EncodeToString(c.Running.Hash[:]),
		Before: sizesOf(space.Live()), Hidden: deploy.Counts{},
	}
	c.CountWrites(&r.Writes)
	// Any seed gives migrate a key, and one that is not the key of the running script.
	undo, f := c.Run(e, space, fx, ZeroSeed())
	if f != nil {
		return core.Result{Failure: f}
	}
	defer undo()
	if f := check(); f != nil {
		return core.Result{Failure: f}
	}
	r.Installed, r.After = c.Answer(e.Index), sizesOf(space.Live())
	for name, n := range r.After {
		if !slices.Contains(c.Next.Names(), name) {
			r.Hidden[name] = n
			delete(r.After, name)
		}
	}
	r.Steps, r.Memory, r.Background, r.Final = c.used.Steps, c.used.Bytes, c.background, c.final()
	r.RoutesAdded = routesOnlyIn(c.Next.Routes, c.Old.Routes)
	r.RoutesRemoved = routesOnlyIn(c.Old.Routes, c.Next.Routes)
	r.Checked = strings.Join(c.Next.Fitting, " ")
	if c.Next.Rules.ChecksInvariant && c.Next.Has(script.Invariant) {
		r.Invariant = OutcomeOf(InvariantOf(c.Next, space.Live()))
	}
	return requests.ReplyWith(r)
}

// CountWrites makes Run add what its functions write to w.
func (c *Change) CountWrites(w *names.Writes) { c.writes = w }

// Answer returns the answer to the change in the entry with an index.
func (c *Change) Answer(index core.Index) deploy.Installed {
	return deploy.Installed{
		Name: c.Target.Name, Version: c.Target.Version, Hash: hex.EncodeToString(c.Target.Hash[:]),
		Index: uint64(index), Migrations: c.Migrations(), Invariant: c.Next.Doubt,
	}
}

// final returns deploy.Report.Final, after Run.
func (c *Change) final() string {
	at := slices.IndexFunc(c.applied(), func(m script.Migration) bool { return m.IsOneWay })
	switch {
	case c.Assume != "":
		return "--assume empties the history"
	case at >= 0:
		return fmt.Sprintf("migration '%s' is one-way", c.applied()[at].Name)
	case c.background != nil:
		return fmt.Sprintf("it converts more than %s rows of '%s'", humanize.Comma(deploy.MaxInEntry),
			c.background[0])
	}
	return ""
}

func sizesOf(v *state.View) deploy.Counts {
	counts := deploy.Counts{}
	for name, n := range v.Sizes() {
		if isReported(name) {
			counts[name] = int64(n)
		}
	}
	return counts
}

// isReported reports whether a plan lists a collection. Rows of the others are no items.
func isReported(name string) bool {
	return name[0] != calls.Mark && !strings.HasSuffix(name, script.Converting) &&
		!strings.HasSuffix(name, script.Written) && !strings.HasSuffix(name, script.LeaseTerms)
}

// routesOnlyIn describes the routes of a that b lacks, or has with another webhook.
func routesOnlyIn(a, b script.Routes) (list []string) {
	for _, pattern := range slices.Sorted(maps.Keys(a.ByPattern)) {
		webhook := a.ByPattern[pattern].Webhook
		if other := b.ByPattern[pattern]; other != nil && other.Webhook == webhook {
			continue
		}
		if webhook != "" {
			pattern += " (webhook " + webhook + ")"
		}
		list = append(list, pattern)
	}
	return list
}
