package lint

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hbollon/go-edlib"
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
	if near, edits := nearest(name, names); 3*edits <= max(longerLength(name, near), 3) {
		return near
	}
	return ""
}

func didYouMean(name string) string { return "; did you mean '" + name + "'?" }

// misspelled returns the one of some names that a name is most likely a slip for, or an empty
// string. It is stricter than advice, because it decides whether there is a warning at all.
func misspelled(name string, names []string) string {
	near, edits := nearest(name, names)
	longest := longerLength(name, near)
	if near == name || longest < 3 || edits > 2 || edits == 2 && longest < 9 ||
		strings.TrimRight(name, "0123456789") == strings.TrimRight(near, "0123456789") {
		return ""
	}
	return near
}

// longerLength returns the length of the longer name in characters, the unit of edits.
func longerLength(a, b string) int {
	return max(utf8.RuneCountInString(a), utf8.RuneCountInString(b))
}

// nearest returns the first of the names with the least distance from a name, or an empty string.
func nearest(name string, names []string) (near string, edits int) {
	for _, other := range names {
		if len(name) > maxCompared || len(other) > maxCompared {
			continue
		}
		d := edlib.OSADamerauLevenshteinDistance(strings.ToLower(name), strings.ToLower(other))
		if near == "" || d < edits {
			near, edits = other, d
		}
	}
	return near, edits
}
