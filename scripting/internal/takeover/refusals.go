package takeover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// indexFault returns a failure if rows break the rules of an index of s.
func indexFault(s *script.Script, space *state.Space) *core.Failure {
	for i := range s.Collections {
		c := &s.Collections[i]
		shown := func(key string) string { return shownRow(s, space.Live(), i, key) }
		for _, x := range c.Indexes {
			switch keys := space.Fault(state.Order{Number: i, By: x.By}); len(keys) {
			case 1:
				return script.Failed(installed.Refused, fmt.Sprintf("in the row %s, %s", shown(keys[0]),
					script.UnfitMessage(c, &x))).Failure
			case 2:
				return script.Failed(script.Duplicate, fmt.Sprintf(
					"the rows %s and %s of '%s' have the same fields in the unique index '%s'",
					shown(keys[0]), shown(keys[1]), c.Name, x.Name)).Failure
			}
		}
	}
	return nil
}

// orphans returns why s cannot replace another script: owned rows would lose their owner or get
// another one. It returns an empty string if it can.
func orphans(s, other *script.Script, space *state.Space) string {
	live, declared := space.Live(), map[string]*script.Collection{}
	for i := range s.Collections {
		declared[s.Collections[i].Name] = &s.Collections[i]
	}
	for i, name := range space.Names() {
		c, first := declared[name], live.Page(nil, i, "", "", 1)
		if c != nil && len(first) > 0 && state.IsWithin(first[0].Key) != (c.Of > 0) {
			return "'" + name + "' has rows already, of its own or within others, and cannot change " +
				"that; give it another name"
		}
	}
	for number, c := range other.Collections {
		if c.Of == 0 {
			continue
		}
		owner := other.Collections[c.Of-1].Name
		now := declared[c.Name]
		kept := now != nil && now.Of > 0 && s.Collections[now.Of-1].Name == owner
		ids, _ := other.Companion(c.Of-1, script.RowIDs)
		switch {
		case kept || declared[owner] == nil || live.Len(ids) == 0:
		case !s.Rules.EmptyInnerMaps && !other.Rules.EmptyInnerMaps:
			return "rows of '" + owner + "' may have rows in '" + c.Name + "'; declare that as before, " +
				"or empty '" + owner + "' first"
		case hasOwnedRows(other, live, number):
			return stillOwned(owner, c.Name)
		}
	}
	return ""
}

func otherKind(name string) string {
	return "'" + name + "' is a map in one version and a value in the other; give it another name"
}

func stillOwned(owner, inner string) string {
	return "rows of '" + owner + "' have rows in '" + inner + "'; declare that as before, " +
		"or delete those rows first"
}

// hasOwnedRows reports whether a map within rows has a row whose owner is not deleted.
func hasOwnedRows(s *script.Script, v *state.View, number int) bool {
	gone, _ := s.Companion(s.Collections[number].Of-1, script.DeletedRows)
	for from := ""; ; {
		first := v.Page(nil, number, from, "", 1)
		if len(first) == 0 {
			return false
		}
		row := script.RowPrefix(first[0].Key)
		if _, isDeleted := v.Get(gone, state.StringKey(nil, row)); !isDeleted {
			return true
		}
		from = row + state.BehindRank
	}
}

// shownRow formats the key of a row for a message, with its owner. It may read all owners.
func shownRow(s *script.Script, v *state.View, number int, key string) string {
	shown, of := script.ShownKey(key), s.Collections[number].Of
	if of == 0 {
		return shown
	}
	ids, _ := s.Companion(of-1, script.RowIDs)
	owner := "a deleted row whose memory is not freed yet"
	script.Walk(v, ids, func(p state.Pair) {
		if script.RowOf(p.Val) == script.RowPrefix(key) {
			owner = script.ShownKey(p.Key)
		}
	})
	return shown + " within " + owner
}

// A collection that the running script does not declare is hidden: the space keeps its rows, but
// not its declaration. So the checks here infer from the rows what it was.

// misreadsHidden returns why s cannot declare the collections that are hidden from the script
// other, or an empty string. A map whose only key is the empty string counts as a value.
func misreadsHidden(s, other *script.Script, space *state.Space) string {
	if !s.Rules.ChecksHidden && !other.Rules.ChecksHidden {
		return ""
	}
	for number, c := range s.Collections {
		at := slices.Index(space.Names(), c.Name)
		if at < 0 || other.Number(c.Name) >= 0 || space.Live().Len(at) == 0 {
			continue
		}
		first := space.Live().Page(nil, at, "", "", 2)
		if isValue := len(first) == 1 && first[0].Key == string(s.Single); isValue != c.Single {
			return otherKind(c.Name)
		}
		if inner := droppedInnerMap(s, number, space); inner != "" {
			return stillOwned(c.Name, inner)
		}
	}
	return ""
}

// droppedInnerMap returns a map that has rows of a hidden owner, and that s does not declare as a
// map of that owner. It may read all rows of the owner.
func droppedInnerMap(s *script.Script, owner int, space *state.Space) (inner string) {
	live, ids := space.Live(), slices.Index(space.Names(), s.Collections[owner].Name+script.RowIDs)
	if ids < 0 {
		return ""
	}
	for at, name := range space.Names() {
		page, number := live.Page(nil, at, "", "", 1), s.Number(name)
		hasInnerRows := len(page) > 0 && state.IsWithin(page[0].Key)
		isCompanion := strings.Contains(name, script.CompanionMark)
		keepsOwner := number >= 0 && s.Collections[number].Of == owner+1
		if !hasInnerRows || isCompanion || keepsOwner {
			continue
		}
		script.Walk(live, ids, func(p state.Pair) {
			if row := script.RowOf(p.Val); inner == "" &&
				len(live.Page(page[:0], at, row, row+state.BehindRank, 1)) > 0 {
				inner = name
			}
		})
	}
	return inner
}
