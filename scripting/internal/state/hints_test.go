package state

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// TestKeysThatHintsCannotTellApart has keys that differ in trailing zeros, or beyond the prefix.
func TestKeysThatHintsCannotTellApart(t *testing.T) {
	random, x := rand.New(rand.NewPCG(1, 2)), newTreed()
	draw := func() string {
		key := "\x02" + strings.Repeat("p", []int{0, 3, maxPrefix - 2, 2 * maxPrefix}[random.IntN(4)])
		for range random.IntN(9) {
			key += []string{"\x00", "p", "\xff"}[random.IntN(3)]
		}
		return key
	}
	for i := range 30_000 {
		x.toggle(draw())
		if i%1000 == 0 {
			x.check(t, draw(), draw())
		}
	}
	for key := range x.twin {
		x.toggle(key)
		if len(x.twin)%200 == 0 {
			x.check(t, key, draw())
		}
	}
}
