package scripting

import "testing"

func TestHistogramIncludesItsBounds(t *testing.T) {
	var h Histogram
	h.add(0)
	for i := range h.Counts {
		h.add(int64(h.Bound(i)))
		h.add(int64(h.Bound(i)) + 1)
	}
	for i, n := range h.Counts {
		if n != 2 {
			t.Errorf("got %d values up to %d, want 2", n, h.Bound(i))
		}
	}
}
