package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// maxUnfolded is the number of findings about machines, of one cause and severity, that Fold keeps.
const maxUnfolded = 3

// Fold returns findings for a reader. If many machines have findings of one cause and severity, one
// finding stands for all but the first few, and for what follows from them.
func Fold(findings []Finding) (list []Finding) {
	type kind struct {
		cause, severity string
		root            int // one more than the index of the finding that they follow from
	}
	kinds, byKind, root := make([]kind, len(findings)), map[kind][]int{}, 0
	for i, f := range findings {
		kinds[i] = kind{f.Cause, f.Severity, root}
		if f.Follows == "" {
			kinds[i].root, root = 0, i+1
		}
		if len(f.Machines) > 0 {
			byKind[kinds[i]] = append(byKind[kinds[i]], i)
		}
	}
	isRootShown := true
	for i, f := range findings {
		all := byKind[kinds[i]]
		isShown := len(f.Machines) == 0 || len(all) <= maxUnfolded+1 || i < all[maxUnfolded]
		if f.Follows == "" {
			isRootShown = isShown
		} else if !isRootShown {
			continue
		}
		if isShown {
			list = append(list, f)
		} else if i == all[maxUnfolded] {
			list = append(list, folded(findings, all[maxUnfolded:]))
		}
	}
	return list
}

// folded returns the finding that stands for those at some indexes.
func folded(findings []Finding, indexes []int) Finding {
	first := &findings[indexes[0]]
	f := Finding{Cause: first.Cause, Severity: first.Severity, Follows: first.Follows}
	for _, i := range indexes {
		f.Machines = append(f.Machines, findings[i].Machines...)
	}
	slices.SortFunc(f.Machines, CompareNames)
	f.Machines = slices.Compact(f.Machines)
	f.Text = quote.Sprintf("%d more findings of this cause, about %s; --all prints each",
		len(indexes), machineNames(f.Machines))
	return f
}
