package libraries

import (
	"math"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/apd/v3"
)

var twinModes = map[string]apd.Rounder{
	"half_up": apd.RoundHalfUp, "half_even": apd.RoundHalfEven,
	"down": apd.RoundDown, "up": apd.RoundUp,
}

// twinDecimal returns the outcome of an operation, by cockroachdb/apd.
func twinDecimal(t *testing.T, name string, x, y *apd.Decimal, places int, mode string) string {
	// With this many digits, only a quotient without end is inexact, and it is never near a half.
	c, z := apd.BaseContext.WithPrecision(300), new(apd.Decimal)
	if name == "div" && y.IsZero() {
		return "bad_arguments: division by zero"
	}
	_, err := map[string]func(z, x, y *apd.Decimal) (apd.Condition, error){
		"add": c.Add, "sub": c.Sub, "mul": c.Mul, "div": c.Quo,
	}[name](z, x, y)
	if err != nil {
		t.Fatal(err)
	}
	z.Reduce(z)
	if places != exact {
		// Quantize loses a value far below the last place, even when it rounds up.
		if tiny := apd.New(1, int32(-places-1)); !z.IsZero() && new(apd.Decimal).Abs(z).Cmp(tiny) < 0 {
			z.Coeff, z.Exponent = tiny.Coeff, tiny.Exponent
		}
		c.Rounding = twinModes[mode]
		if _, err := c.Quantize(z, z, int32(-places)); err != nil {
			t.Fatal(err)
		}
	}
	z.Negative = z.Negative && !z.IsZero()
	whole, part, _ := strings.Cut(z.Text('f'), ".")
	if _, err := strconv.ParseInt(whole, 10, 64); err != nil {
		return "bad_arguments: overflow"
	} else if len(part) > maxPlaces {
		return "bad_arguments: the result has more than 17 digits"
	}
	return z.Text('f')
}

// randomDecimal returns a valid operand. Most are short and have digits that carry or tie.
func randomDecimal(r *rand.Rand) string {
	digits := func() (s string) {
		from := pick(r, "0123456789", "05", "09", "9", "125")
		for range r.IntN(pick(r, 3, 3, 3, 10, 20, 29)) {
			s += string(from[r.IntN(len(from))])
		}
		return s
	}
	exponent := pick(r, "", "", "", "e"+strconv.Itoa(r.IntN(23)-11))
	return pick(r, "", "-") + "0" + digits() + "." + digits() + exponent
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func TestDecimalsEqualTheirTwin(t *testing.T) {
	r, succeeded := rand.New(rand.NewPCG(1, 1)), 0
	const calls = 20000
	for range calls {
		a, b := randomDecimal(r), randomDecimal(r)
		x, _, _ := apd.NewFromString(a)
		y, _, _ := apd.NewFromString(b)
		operation, mode := pick(r, "add", "sub", "mul", "div"), pick(r, modeNames...)
		places, args := pick(r, exact, 0, 1, 2, r.IntN(maxPlaces+1)), []any{a, b}
		if places != exact {
			args = append(args, places, mode)
			check(t, want(twinDecimal(t, "mul", x, apd.New(1, 0), places, mode),
				"decimal.round", a, places, mode))
		}
		expected := twinDecimal(t, operation, x, y, places, mode)
		check(t, want(expected, "decimal."+operation, args...),
			want(strconv.Itoa(x.Cmp(y)), "decimal.cmp", a, b))
		if t.Failed() {
			return
		}
		if !strings.HasPrefix(expected, "bad") {
			succeeded++
		}
	}
	if succeeded < calls/2 {
		t.Errorf("only %d of %d operations had a result", succeeded, calls)
	}
}

var numeral = regexp.MustCompile(`^-?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?0*(?:1000|\d{1,3}))?$`)

func FuzzDecimal(f *testing.F) {
	for _, s := range []string{"", ".", "-", "+1", " 1", "1 ", "1e", "1e+", "1.", ".5", "-0", "1E+00",
		"0e1000", "0e1001", "1e39", "1e40", "1e-40", "1e-41", "10e-41", "1e0000005", "0x1", "1_0",
		"inf", "NaN", "1.2.3", "--1", "1e9999999999999999999", strings.Repeat("0", 65)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		d, err := parseDecimal([]byte(s))
		valid, twin := len(s) <= maxNumeral && numeral.MatchString(s), new(apd.Decimal)
		if valid {
			if _, _, err := twin.SetString(s); err != nil {
				t.Fatal(err)
			}
			twin.Reduce(twin)
			valid = twin.Exponent >= -maxDigits && twin.NumDigits()+int64(twin.Exponent) <= maxDigits
		}
		if valid != (err == nil) {
			t.Fatalf("got the error %v, but valid is %t", err, valid)
		}
		if valid {
			got := apd.NewWithBigInt(new(apd.BigInt).SetMathBigInt(d.digits), int32(-d.places))
			if got.Cmp(twin) != 0 {
				t.Errorf("got %v, want %v", got, twin)
			}
		}
	})
}

func TestDecimalEdges(t *testing.T) {
	const most, least = "9223372036854775807", "-9223372036854775808"
	nines := "." + strings.Repeat("9", maxPlaces)
	check(t,
		want(most+nines, "decimal.add", most, nines),
		want(least+nines, "decimal.sub", least, nines),
		want("bad_arguments: overflow", "decimal.sub", least, 1),
		want("bad_arguments: overflow", "decimal.round", most+".5"),
		want("bad_arguments: overflow", "decimal.div", "9e39", "1e-40", 17),
		want("0.00000000000000001", "decimal.mul", "1e-40", "1e-40", 17, "up"),
		want("0.00", "decimal.round", "-0.001", 2),
		want("100", "decimal.mul", "1e2", "1.0"),
		want("0", "decimal.sub", "1.5", 1.5),
		want("1.01", "decimal.round", 1.005, 2),
		want("3", "decimal.round", 2.1, nil, "up"),
		want("9007199254740993", "decimal.add", 1<<53, 1),
		want("bad_arguments: argument 1 is not a number within", "decimal.round", 1e16),
		want("bad_arguments: argument 1 is not a number within", "decimal.round", math.NaN()),
		want(`bad_arguments: "5e-324" has more than 40 digits`, "decimal.round", 5e-324),
		want("bad_arguments: places is 18, want 0 to 17", "decimal.round", 1, 18),
		want("bad_arguments: places is -1, want 0 to 17", "decimal.div", 1, 1, -1),
		want("error: a mode needs places", "decimal.div", 1, 1, nil, "up"),
		want(`error: unknown mode "floor"`, "decimal.round", 1, 0, "floor"),
		want("error: argument 2 is nil, want a string or a number", "decimal.add", 1),
	)
}
