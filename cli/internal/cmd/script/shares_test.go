package script

import (
	"math/rand/v2"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestUnchangedShareDoesNotRise looks at growing waves of machines whose function crashes as often
// as before, with few or many calls.
func TestUnchangedShareDoesNotRise(t *testing.T) {
	f := function{kind: "command", name: "f"}
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		chance := []float64{0.002, 0.02, 0.1, 0.5, 0.9}[seed%5]
		draw := func(calls int) (c core.CallCount) {
			for c.Calls = uint64(calls); calls > 0; calls-- {
				if random.Float64() < chance {
					c.Crashes++
				}
			}
			return c
		}
		past, rate := 10+random.IntN(100), 1+random.IntN(10)
		all := make([]*health, 144)
		for i := range all {
			all[i] = &health{calls: map[function]core.FunctionCalls{f: {Now: draw(past)}}}
		}
		changed := 0
		for _, next := range []int{3, 3, 3, 9, 9, 36, 144} {
			for ; changed < next; changed++ {
				all[changed].calls[f] = core.FunctionCalls{Earlier: all[changed].calls[f].Now}
			}
			for _, h := range all[:changed] {
				h.calls[f] = core.FunctionCalls{
					Earlier: h.calls[f].Earlier, Now: sum(h.calls[f].Now, draw(rate)),
				}
			}
			s := sharesOf(all[:changed], all[changed:])[f]
			if s.hasRisen(true) {
				t.Fatalf("seed %d: %+v has risen above %v", seed, s, chance)
			}
			for _, o := range s.outages {
				if o.isClear(true) {
					t.Fatalf("seed %d: %+v is an outage at %v", seed, o, chance)
				}
			}
		}
	}
}

// TestChanceIsNoOutage looks at 1,000 machines with few calls each, which crash as often as before.
func TestChanceIsNoOutage(t *testing.T) {
	f, waits := function{kind: "command", name: "f"}, 0
	const seeds = 300
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		chance := []float64{0.002, 0.02, 0.1, 0.5, 0.9}[seed%5]
		draw := func() (c core.CallCount) {
			for range random.IntN(2 + int(seed%7)) {
				c.Calls++
				if random.Float64() < chance {
					c.Crashes++
				}
			}
			return c
		}
		all := make([]*health, 1000)
		for i := range all {
			all[i] = &health{calls: map[function]core.FunctionCalls{f: {Now: draw(), Earlier: draw()}}}
		}
		s := sharesOf(all, nil)[f]
		for _, o := range s.outages {
			if o.isClear(true) {
				t.Fatalf("seed %d: %+v is an outage at %v", seed, o, chance)
			}
		}
		waits += min(len(s.outages), 1)
	}
	if waits > seeds/10 {
		t.Errorf("%d of %d pushes would wait for more calls", waits, seeds)
	}
}

func TestVerdictOnAShare(t *testing.T) {
	f := function{kind: "command", name: "f"}
	for name, c := range map[string]struct {
		earlier, waiting, now [2]uint64 // calls and crashes
		isSuspicious, isRisen bool
	}{
		"one crash":            {[2]uint64{1e6, 0}, [2]uint64{}, [2]uint64{1, 1}, true, false},
		"a short past":         {[2]uint64{9, 0}, [2]uint64{}, [2]uint64{6, 6}, true, true},
		"no past":              {[2]uint64{}, [2]uint64{}, [2]uint64{6, 6}, true, true},
		"the past of another":  {[2]uint64{}, [2]uint64{100, 0}, [2]uint64{6, 6}, true, true},
		"another has crashed":  {[2]uint64{}, [2]uint64{100, 50}, [2]uint64{100, 60}, false, false},
		"a slight rise":        {[2]uint64{1e6, 1e4}, [2]uint64{}, [2]uint64{1e6, 15e3}, false, false},
		"a rare new crash":     {[2]uint64{1e6, 0}, [2]uint64{}, [2]uint64{1e4, 50}, true, true},
		"from often to always": {[2]uint64{1000, 600}, [2]uint64{}, [2]uint64{60, 60}, true, true},
		"always, as before":    {[2]uint64{5, 5}, [2]uint64{1e4, 0}, [2]uint64{1e4, 1e4}, false, false},
	} {
		count := func(n [2]uint64) core.CallCount { return core.CallCount{Calls: n[0], Crashes: n[1]} }
		one := func(calls core.FunctionCalls) []*health {
			return []*health{{calls: map[function]core.FunctionCalls{f: calls}}}
		}
		s := sharesOf(one(core.FunctionCalls{Now: count(c.now), Earlier: count(c.earlier)}),
			one(core.FunctionCalls{Now: count(c.waiting)}))[f]
		if s.isSuspicious() != c.isSuspicious || s.hasRisen(false) != c.isRisen {
			t.Errorf("%s: got %t and %t for %+v, with the evidence %v", name, s.isSuspicious(),
				s.hasRisen(false), s, s.evidence())
		}
	}
}
