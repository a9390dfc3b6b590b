package language

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestSumsAreExact compares sums of random decimal numbers with those of fractions.
func TestSumsAreExact(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 1))
	random := func() string {
		s := fmt.Sprint(rng.Int64() >> rng.IntN(63))
		if rng.IntN(2) == 0 {
			s = "-" + s
		}
		if places := rng.IntN(maxPlaces + 1); places > 0 {
			s += fmt.Sprintf(".%0*d", places, rng.Int64N(10))
		}
		return s
	}
	for range 20_000 {
		a, b := random(), random()
		x, _ := new(big.Rat).SetString(a)
		y, _ := new(big.Rat).SetString(b)
		want := x.Add(x, y).FloatString(maxPlaces)
		if want = strings.TrimRight(strings.TrimRight(want, "0"), "."); want == "" || want == "-" {
			want = "0"
		}
		got, err := addDecimals(a, b)
		whole := new(big.Int).Quo(x.Num(), x.Denom())
		if whole.IsInt64() != (err == nil) {
			t.Fatalf("%s + %s: %v, want %s", a, b, err, want)
		}
		if err == nil && got != want {
			t.Fatalf("%s + %s = %s, want %s", a, b, got, want)
		}
	}
}

func FuzzParseDecimal(f *testing.F) {
	for _, s := range []string{"0", "-1.5", "+.5", "1e17", "1e-17", "5.", "e", "-", "1e999"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		n, err := parseDecimal(s)
		if err != nil {
			return
		}
		want, ok := new(big.Rat).SetString(s)
		if !ok || want.Mul(want, new(big.Rat).SetInt(unit())).Cmp(new(big.Rat).SetInt(n)) != 0 {
			t.Errorf("%q: got %s, want %s", s, n, want)
		}
	})
}
