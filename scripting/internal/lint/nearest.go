package lint

import (
	"slices"
	"strings"
)

const (
	maxCompared = 64 // bytes of a name that can be near another
	maxListed   = 32 // names in a message
)

// advice returns the end of a message about a wrong name: the nearest right one, or all.
func advice(name string, names []string) string {
	if near := suggestion(name, names); near != "" {
		return didYouMean(near)
	}
	if len(names) == 0 || len(names) > maxListed {
		return ""
	}
	return "; there is " + strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
}

// suggestion returns the one of some names that is near enough to be advised, or an empty string.
func suggestion(name string, names []string) string {
	if near, edits := nearest(name, names); 3*edits <= max(len(name), len(near), 3) {
		return near
	}
	return ""
}

func didYouMean(name string) string { return "; did you mean '" + name + "'?" }

// misspelled returns the one of some names that a name is most likely a slip for, or an empty
// string. It is stricter than advice, because it decides whether there is a warning at all.
func misspelled(name string, names []string) string {
	near, edits := nearest(name, names)
	longest := max(len(name), len(near))
	if near == name || longest < 3 || edits > 2 || edits == 2 && longest < 9 ||
		strings.TrimRight(name, "0123456789") == strings.TrimRight(near, "0123456789") {
		return ""
	}
	return near
}

// nearest returns the first of the names with the least distance from a name, or an empty string.
func nearest(name string, names []string) (near string, edits int) {
	for _, other := range names {
		if len(name) > maxCompared || len(other) > maxCompared {
			continue
		}
		if d := distance(strings.ToLower(name), strings.ToLower(other)); near == "" || d < edits {
			near, edits = other, d
		}
	}
	return near, edits
}

// distance returns how many bytes must be added, removed, replaced or swapped with their neighbour
// to turn a into b.
func distance(a, b string) int {
	older, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, last, row = last, row, older
		row[0] = i + 1
		for j := range len(b) {
			row[j+1] = 1 + min(last[j+1], row[j], last[j])
			if a[i] == b[j] {
				row[j+1] = min(row[j+1], last[j])
			}
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
