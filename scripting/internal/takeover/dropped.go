package takeover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// dropCollections deletes the collections that a push drops, and refuses to lose data that no
// migration names. A rollback keeps the collections that its target lacks, hidden.
func (c *Change) dropCollections() *core.Failure {
	if c.Next.IsFirst || c.HasNoLedger {
		return nil
	}
	discards := script.Discards(c.Discard)
	for _, m := range c.applied() {
		if f := c.checkDropped(m); f != nil {
			return f
		}
		discards = append(discards, m.Discards...)
	}
	for number := range c.Old.Collections {
		if f := c.checkKept(number, discards); f != nil {
			return f
		}
	}
	live, all := c.space.Live(), c.space.Names()
	for at, name := range slices.Backward(all) { // companions first
		of, _, _ := strings.Cut(name, script.CompanionMark)
		isDeclared, wasDeclared := c.Next.Number(of) >= 0, c.Old.Number(of) >= 0
		isStale := isDeclared && !wasDeclared && name == of+script.Converting && live.Len(at) > 0
		if isStale && c.Assume == "" {
			return refuse(fmt.Sprintf("the rows of '%s' were not all converted when a version dropped it",
				of), fmt.Sprintf("first push a version without it, with discards = { %q }", of))
		}
		isDropped := of != "" && !isDeclared && !c.IsRollback && (wasDeclared || discards.Has(of))
		if isDropped || isStale || isDeclared && !wasDeclared && name == of+script.Written {
			script.Walk(live, at, func(p state.Pair) { c.space.Set(at, script.Raw(p.Key), nil) })
		}
	}
	return nil
}

// checkDropped refuses a migration without functions if the next script declares data that it
// discards. Only a version without the declaration deletes that data, so a machine that has skipped
// that version would keep rows of an earlier form.
func (c *Change) checkDropped(m script.Migration) *core.Failure {
	if hasFunctions(m) {
		return nil
	}
	declared := c.Next.Names()
	for at, name := range c.space.Names() {
		if slices.Contains(m.Discards, name) && slices.Contains(declared, name) &&
			name != script.OutboxName && c.space.Live().Len(at) > 0 {
			return refuse(fmt.Sprintf("migration '%s' discards '%s', but version %d declares it", m.Name,
				name, c.Next.Version), "first push a version with that migration, and without the declaration")
		}
	}
	return nil
}

// checkKept refuses to drop a running collection that has data, or its times of expiry.
func (c *Change) checkKept(number int, discards script.Discards) *core.Failure {
	was, live, version := &c.Old.Collections[number], c.space.Live(), c.Next.Version
	next := c.Next.Number(was.Name)
	if next >= 0 {
		at, _ := c.Old.Companion(number, script.ExpiryTimes)
		name := was.Name + script.ExpiryTimes
		if !was.Expires || c.Next.Collections[next].Expires || live.Len(at) == 0 || discards.Has(name) {
			return nil
		}
		way := fmt.Sprintf("keep expires, or add a migration with discards = { %q }", name)
		if c.IsRollback {
			way = "push a mended version, or add --discard " + name
		}
		return refuse(fmt.Sprintf("version %d declares '%s' without expires, so %s would never expire",
			version, was.Name, english.Plural(live.Len(at), "row", "")), way)
	}
	val, _ := live.Get(number, c.Old.Single)
	has := "a value"
	switch {
	case c.IsRollback || discards.Has(was.Name) || live.Len(number) == 0:
		return nil
	case was.Single && val == string(was.Initial), was.Of > 0 && !hasOwnedRows(c.Old, live, number):
		return nil
	case !was.Single:
		has = english.Plural(live.Len(number), "row", "")
	}
	return refuse(fmt.Sprintf("version %d does not declare '%s', which has %s", version, was.Name,
		has), fmt.Sprintf("declare it, or add a migration with discards = { %q }", was.Name))
}
