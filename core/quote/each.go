package quote

// Each formats each item with %v and applies Terminal, for a list such as english.WordSeries makes.
func Each[T any](items []T) []string {
	words := make([]string, len(items))
	for i, item := range items {
		words[i] = Sprintf("%v", item)
	}
	return words
}
