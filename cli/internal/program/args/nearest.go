package args

import (
	"maps"
	"slices"
	"strings"

	"github.com/hbollon/go-edlib"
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
)

// Similar returns the suggestions for the known words that are nearest to a wrong one, or nil if
// none is within a few typos of it.
func Similar(wrong string, suggestions map[string][]string) (best []string) {
	fewest := min(len(wrong)/lettersPerTypo, maxTypos)
	for _, known := range slices.Sorted(maps.Keys(suggestions)) {
		switch typos := distance(wrong, known); {
		case typos < fewest:
			fewest, best = typos, slices.Clone(suggestions[known])
		case typos == fewest:
			best = append(best, suggestions[known]...)
		}
	}
	best = slices.Compact(best)
	return best[:min(len(best), maxSuggestions)]
}

// spelling returns a word in lower case, with hyphens between its parts.
func spelling(word string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(word), "_", "-"), ".", "-")
}

// distance is the number of changes that turn the spelling of a into that of b. A change inserts,
// deletes or replaces a letter, or swaps two adjacent letters.
func distance(a, b string) int {
	return edlib.OSADamerauLevenshteinDistance(spelling(a), spelling(b))
}
