package main

import "testing"

func TestRowHasMediansAndTheirRatio(t *testing.T) {
	got := row("read", "Node", []float64{3300, 2700, 3000}, []float64{1000, 1400})
	if want := "| read | Node | 3,000 ±10% | 1,200 ±17% | 2.50 |\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFlatness(t *testing.T) {
	steady := func(int) int64 { return 100 }
	filling := func(i int) int64 { return 10 * min(int64(i), 12) }
	leak := func(i int) int64 { return 100 + 3*int64(i) }
	for name, c := range map[string]struct {
		first, used, third func(round int) int64 // MiB
		isFlat             bool
	}{
		"steady":               {steady, steady, steady, true},
		"caches fill":          {filling, steady, steady, true},
		"one peak":             {func(i int) int64 { return 100 + 99*int64(i/29) }, steady, steady, true},
		"node 1 leaks":         {leak, steady, func(int) int64 { return 400 }, false},
		"garbage hides a leak": {steady, leak, steady, false},
		"another node leaks":   {steady, steady, leak, false},
		"no status":            {steady, func(int) int64 { return 0 }, steady, false},
	} {
		rounds := make([]round, maxRounds)
		for i := range rounds {
			rounds[i].memory = memory{sizes{c.first(i) << 20, 0, c.third(i) << 20}, sizes{c.used(i) << 20}}
		}
		if text, err := flatness(rounds); (err == nil) != c.isFlat {
			t.Errorf("%s: got %q and %v, want flat: %v", name, text, err, c.isFlat)
		}
	}
}
