package language

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxPlaces is the maximum number of digits after the decimal point.
const maxPlaces = 17

var (
	errNoDecimal = errors.New("not a decimal number with at most 17 digits behind the point")
	errOverflow  = errors.New("overflow: the sum is not within 64 bits")
	errInexact   = errors.New("overflow: from 2^53 on a number loses count; keep it as text, \"1\" " +
		"instead of 1")
	errRounded = errors.New("a number cannot hold all digits of the sum; keep it as text, or let " +
		"it be rounded by m:set(key, m:get(key) + n)")
)

// unit is 10^maxPlaces, as which parseDecimal returns 1.
func unit() *big.Int { return big.NewInt(1e17) }

// parseDecimal reads a number like -12.5 or 3e6, and returns it multiplied by 10^maxPlaces.
func parseDecimal(s string) (*big.Int, error) {
	if len(s) > 64 {
		return nil, errNoDecimal
	}
	mantissa, exponent, scientific := strings.Cut(strings.ToLower(s), "e")
	shift := 0
	if scientific {
		var err error
		if shift, err = strconv.Atoi(exponent); err != nil || shift > 1000 || shift < -1000 {
			return nil, errNoDecimal
		}
	}
	unsigned, negative := strings.CutPrefix(mantissa, "-")
	whole, fraction, _ := strings.Cut(unsigned, ".")
	digits := whole + fraction
	if digits == "" || strings.Trim(digits, "0123456789") != "" {
		return nil, errNoDecimal
	}
	significant := strings.TrimRight(digits, "0")
	if significant == "" {
		return new(big.Int), nil
	}
	zeros := maxPlaces + shift - len(fraction) + len(digits) - len(significant)
	switch {
	case zeros < 0:
		return nil, errNoDecimal
	case zeros > 2*maxPlaces+2:
		return nil, errOverflow
	}
	n, _ := new(big.Int).SetString(significant+strings.Repeat("0", zeros), 10)
	if negative {
		n.Neg(n)
	}
	return n, nil
}

// addDecimals returns the sum of two decimal numbers, exactly, in its shortest form.
func addDecimals(a, b string) (string, error) {
	x, err := parseDecimal(a)
	if err != nil {
		return "", err
	}
	y, err := parseDecimal(b)
	if err != nil {
		return "", err
	}
	whole, rest := new(big.Int).QuoRem(x.Add(x, y), unit(), y)
	if !whole.IsInt64() {
		return "", errOverflow
	}
	sum := whole.String()
	if rest.Sign() == 0 {
		return sum, nil
	}
	if rest.Sign() < 0 && whole.Sign() == 0 {
		sum = "-0"
	}
	fraction := new(big.Int).Add(unit(), rest.Abs(rest)).String()[1:]
	return sum + "." + strings.TrimRight(fraction, "0"), nil
}

// addNumbers adds two numbers as decimals: 0.1 and 0.2 make 0.3.
func addNumbers(a, b float64) (float64, error) {
	sum := a + b
	if sum != math.Trunc(sum) {
		if exact, err := addDecimals(lua.FormatNumber(a), lua.FormatNumber(b)); err == nil {
			sum, _ = strconv.ParseFloat(exact, 64)
		}
	}
	if !(math.Abs(sum) < value.MaxInteger) {
		return 0, errInexact
	}
	return sum, nil
}
