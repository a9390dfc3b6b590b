package nodedir

import (
	"slices"
	"testing"
)

func TestDirectoryKnowsTheNumbersOfItsIncarnations(t *testing.T) {
	r := Runs{Last: 3} // as an earlier version leaves it
	r.Begin(10)
	r.Last += 2 * NumberStep
	r.Begin(15)
	r.Begin(20)
	r.Last += NumberStep
	var got []uint32
	for number := range uint32(30) {
		if r.HasHad(number) {
			got = append(got, number)
		}
	}
	if want := []uint32{0, 1, 2, 3, 10, 12, 14, 15, 20, 22}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for range maxSpans {
		r.Begin(r.Last + 10)
	}
	if len(r.Spans) != maxSpans || !r.HasHad(12) || r.HasHad(r.Last-1) {
		t.Errorf("after more starts: got %v", r.Spans)
	}
}
