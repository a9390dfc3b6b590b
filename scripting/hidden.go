package scripting

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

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
