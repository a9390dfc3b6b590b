package directory

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// maxAncestors bounds Group.Ancestors.
const maxAncestors = 16

// Lineage returns the history of a group, and then those that it is known to descend from.
func (g *Group) Lineage() []core.HistoryID {
	if len(g.Ancestors) == 0 && g.History.After != 0 {
		return []core.HistoryID{g.History.ID, g.History.After}
	}
	return append([]core.HistoryID{g.History.ID}, g.Ancestors...)
}

// AncestorsAfter returns Group.Ancestors for a group that continues a history. saved is
// Request.Ancestors. It counts unless a group of d knows more of that history's past.
func (d *Directory) AncestorsAfter(h core.HistoryID, saved []core.HistoryID) []core.HistoryID {
	if h == 0 {
		return nil
	}
	past := saved[slices.Index(saved, h)+1:]
	for _, g := range slices.Concat(d.Groups, d.marks) {
		line := g.Lineage()
		if at := slices.Index(line, h); at >= 0 && len(line[at+1:]) > len(past) {
			past = line[at+1:]
		}
	}
	all := append([]core.HistoryID{h}, past...)
	if len(all) > maxAncestors {
		all = slices.Delete(all, maxAncestors-1, len(all)-1)
	}
	return all
}

// hasAncestors reports whether any group records ancestors, which proves feature level 7.
func (d *Directory) hasAncestors() bool {
	return slices.ContainsFunc(d.Groups, func(g *Group) bool { return len(g.Ancestors) > 0 })
}

// checkAncestors checks Ancestors.
func (r *Request) checkAncestors() error {
	switch {
	case len(r.Ancestors) > 0 && r.Verb != Restore:
		return fmt.Errorf("the verb %.64q takes no ancestors", r.Verb)
	case len(r.Ancestors) > maxAncestors:
		return fmt.Errorf("got %d ancestors, at most %d are allowed", len(r.Ancestors), maxAncestors)
	}
	return nil
}
