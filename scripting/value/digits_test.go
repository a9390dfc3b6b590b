package value

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestOnlySignificantDigitsCount(t *testing.T) {
	for number, want := range map[string]bool{
		"1234567890123456.78":           true,
		"-1.00000000000000001":          true,
		"123456789012345678e-3":         true,
		"0.000123456789012345678":       true,
		"0.12345678901234567":           false,
		"-0.00000012345678901234567":    false,
		"1.2345678901234567E+123":       false,
		"19.900000000000000000000000":   false,
		"123456789012345670000000.0000": false,
		"0.0000000000000000000000":      false,
	} {
		if got := HasTooManyDigits(number); got != want {
			t.Errorf("%s: got %t, want %t", number, got, want)
		}
	}
}

func TestNoFloatIsPrintedWithTooManyDigits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		x := math.Float64frombits(r.Uint64())
		for _, number := range []string{
			strconv.FormatFloat(x, 'f', -1, 64), strconv.FormatFloat(x, 'e', -1, 64),
			strconv.FormatFloat(x, 'g', MaxDigits, 64),
		} {
			if HasTooManyDigits(number) {
				t.Fatalf("%s has too many digits", number)
			}
		}
	}
}
