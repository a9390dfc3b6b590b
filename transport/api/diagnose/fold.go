package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// maxUnfolded is the number of findings about machines, of one cause and severity, that Fold keeps.
const maxUnfolded = 3

// Fold returns findings for a reader. If many machines have findings of one cause and severity, one
// finding stands for all but the first few, and follows those.
func Fold(findings []Finding) (list []Finding) {
	type kind struct{ cause, severity string }
	byKind := map[kind][]int{}
	for i, f := range findings {
		if k := (kind{f.Cause, f.Severity}); len(f.Machines) > 0 {
			byKind[k] = append(byKind[k], i)
		}
	}
	for i, f := range findings {
		all := byKind[kind{f.Cause, f.Severity}]
		if len(f.Machines) == 0 || len(all) <= maxUnfolded+1 || i < all[maxUnfolded-1] {
			list = append(list, f)
		} else if i == all[maxUnfolded-1] {
			list = append(list, f, folded(findings, all[maxUnfolded:]))
		}
	}
	return list
}

// folded returns the finding that stands for those at some indexes.
func folded(findings []Finding, indexes []int) Finding {
	first := &findings[indexes[0]]
	f := Finding{Cause: first.Cause, Severity: first.Severity}
	for _, i := range indexes {
		f.Machines = append(f.Machines, findings[i].Machines...)
	}
	slices.SortFunc(f.Machines, CompareNames)
	f.Machines = slices.Compact(f.Machines)
	f.Text = quote.Sprintf("%d more findings of this cause, about %s", len(indexes),
		machineNames(f.Machines))
	f.Next = []string{"add --output json to see each of them"}
	return f
}
