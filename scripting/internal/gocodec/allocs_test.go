//go:build !race

package gocodec

import "testing"

func TestRowsOfAPageShareTheirStrings(t *testing.T) {
	// A row needs two allocations each for its list, its map and its large numbers. The rest is for
	// the page and for the first use of each string.
	const want = 20*6 + 20
	src := page(t)
	if got := testing.AllocsPerRun(10, func() { decodeDirect(src, anyType) }); got > want {
		t.Errorf("got %v allocations, want at most %d", got, want)
	}
}
