package args

import (
	"maps"
	"slices"
	"strings"
)

// Nearest returns the known word that takes the fewest changes to write instead of a wrong one. At
// least one word must be known.
func Nearest(wrong string, known []string) string {
	return slices.MinFunc(known, func(a, b string) int {
		return distance(wrong, a) - distance(wrong, b)
	})
}

const (
	maxSuggestions = 4
	maxTypos       = 2
	lettersPerTypo = 3 // a word of 3 to 5 letters may have one typo, and a longer word two
	minPrefix      = 3 // letters of an abbreviation
)

// similar returns the suggestions for the known words that are most similar to a wrong one, or nil
// if none is similar.
func similar(wrong string, suggestions map[string][]string) (best []string) {
	lowest := 0
	for _, known := range slices.Sorted(maps.Keys(suggestions)) {
		rank, ok := similarity(wrong, known)
		if !ok || best != nil && rank > lowest {
			continue
		}
		if rank < lowest {
			best = nil
		}
		lowest, best = rank, append(best, suggestions[known]...)
	}
	best = slices.Compact(best)
	return best[:min(len(best), maxSuggestions)]
}

// similarity reports whether a wrong word may stand for a known one. A lower rank is more likely.
func similarity(wrong, known string) (rank int, ok bool) {
	// A plugin's option is not a longer name for the plugin's flag: --store.wal.x is not --store.
	mayBeLonger := !strings.Contains(wrong, ".")
	wrong, known = spelling(wrong), spelling(known)
	begins := func(word, prefix string) bool {
		return len(prefix) >= minPrefix && strings.HasPrefix(word, prefix)
	}
	switch typos := distance(wrong, known); {
	case typos <= min(len(wrong)/lettersPerTypo, maxTypos):
		return typos, true
	case strings.HasSuffix(known, "-"+wrong), mayBeLonger && strings.HasPrefix(wrong, known+"-"):
		return maxTypos + 1, true // machine for on-machine, data-dir for data
	case begins(known, wrong):
		return maxTypos + 2, true // endp for endpoints
	case mayBeLonger && (begins(wrong, known) || strings.HasSuffix(wrong, "-"+known)):
		return maxTypos + 3, true // delete for del, node-id for id
	}
	return 0, false
}

// spelling returns a word in lower case, with hyphens between its parts.
func spelling(word string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(word), "_", "-"), ".", "-")
}

// distance is the number of changes that turn a into b. A change inserts, deletes or replaces a
// letter, or swaps two adjacent letters.
func distance(a, b string) int {
	older, old, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, old, row = old, row, older
		row[0] = i + 1
		for j := range len(b) {
			replaced := old[j]
			if a[i] != b[j] {
				replaced++
			}
			row[j+1] = min(replaced, row[j]+1, old[j+1]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
