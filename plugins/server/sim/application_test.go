package sim

import (
	"slices"
	"testing"
)

// drawApplication returns the first world from a seed on that runs machines/application.lua.
func drawApplication(seed uint64, base Options) Options {
	for ; ; seed++ {
		if o := Draw(seed, base); isApplication(o) {
			return o
		}
	}
}

func isApplication(o Options) bool {
	return o.Script != nil && o.Script.Name == applicationIn(1, o.Language).Name
}

// TestApplicationMeetsEverything checks that calls, builds and conversions meet faults and each
// other in drawn worlds, and that such a world is reproduced.
func TestApplicationMeetsEverything(t *testing.T) {
	var total Coverage
	counts := total.features[featureAnswered:]
	for seed := uint64(1); seed <= 1000 && slices.Contains(counts, 0); seed++ {
		o := drawApplication(seed, Options{Nodes: 3, Clients: 3, Span: 15 * Second})
		runSeed(t, o, seed > 1, &total)
		seed = o.Seed
	}
	for f, n := range counts {
		if n == 0 {
			t.Errorf("not reached: %s", featureNames[int(featureAnswered)+f])
		}
	}
}
