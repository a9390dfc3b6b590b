package takeover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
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
	for _, x := range c.Next.Collections {
		if f := c.checkExpiry(&x, discards); f != nil {
			return f
		}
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
		if isDropped && c.writes != nil && name == of && live.Len(at) > 0 && discards.Has(of) {
			rows := int64(live.Len(at))
			c.writes.Add(names.CollectionWrites{By: "discards", Collection: of, Rows: rows, Deleted: rows})
		}
		endsLeases := isDeclared && name == of+script.LeaseTerms &&
			!c.Next.Collections[c.Next.Number(of)].Leases
		hasOldMarks := isDeclared && !wasDeclared && name == of+script.Written
		if isDropped || isStale || endsLeases || hasOldMarks {
			script.Walk(live, at, func(p state.Pair) { c.space.Set(at, script.Raw(p.Key), nil) })
		}
	}
	return nil
}

// checkDropped refuses a migration that discards data which its functions do not use, and which the
// next script declares. Only a version without the declaration deletes that data, so a machine that
// has skipped that version would keep rows of an earlier form.
func (c *Change) checkDropped(m script.Migration) *core.Failure {
	s := c.Next
	uses := func(number int) bool { return slices.Contains(m.Collections, s.Collections[number].Name) }
	for at, name := range c.space.Names() {
		of, _, _ := strings.Cut(name, script.CompanionMark)
		number := s.Number(of)
		if number < 0 || !slices.Contains(m.Discards, name) || !slices.Contains(s.Names(), name) {
			continue
		}
		owner := s.Collections[number].Of - 1
		isUsed := m.Since != 0 || uses(number) || owner >= 0 && uses(owner)
		if !isUsed && c.space.Live().Len(at) > 0 {
			return refuse(fmt.Sprintf("migration '%s' discards '%s', but version %d declares it", m.Name,
				name, s.Version), "first push a version with that migration, and without the declaration")
		}
	}
	return nil
}

// checkExpiry refuses to forget the times of expiry of a map, also of one that is hidden.
func (c *Change) checkExpiry(x *script.Collection, discards script.Discards) *core.Failure {
	name, live := x.Name+script.ExpiryTimes, c.space.Live()
	at := slices.Index(live.Names(), name)
	if x.Expires || at < 0 || live.Len(at) == 0 || discards.Has(name) {
		return nil
	}
	way := fmt.Sprintf("keep expires, or add a migration with discards = { %q }", name)
	if c.IsRollback {
		way = "push a mended version, or add --discard " + name
	}
	return refuse(fmt.Sprintf("version %d declares '%s' without expires, so %s would never expire",
		c.Next.Version, x.Name, english.Plural(live.Len(at), "row", "")), way)
}

// checkKept refuses to drop a running collection that has data.
func (c *Change) checkKept(number int, discards script.Discards) *core.Failure {
	was, live, version := &c.Old.Collections[number], c.space.Live(), c.Next.Version
	if c.Next.Number(was.Name) >= 0 {
		return nil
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
		has), fmt.Sprintf("declare it, or add a migration with discards = { %q }, which deletes it",
		was.Name))
}
