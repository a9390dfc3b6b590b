package calltext

import (
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// checkDigits refuses an argument that is a number with other digits than its word. The number is
// printed with as many digits as the word has, so 0.10000000000000001 from C's %.17g passes.
func checkDigits(list []string, args []any) error {
	for i, arg := range args {
		switch arg.(type) {
		case float64, int64:
		default:
			continue
		}
		word := strings.TrimSpace(list[i])
		number, _ := strconv.ParseFloat(word, 64) // the argument was parsed from it
		digits := significantDigits(word)
		keeps := func(precision int) bool {
			return digits == significantDigits(strconv.FormatFloat(number, 'e', precision, 64))
		}
		if !keeps(-1) && !keeps(len(digits)-1) {
			return exit.Usagef("argument %d would be rounded to the number %s; to pass all its digits as "+
				"a string, write '\"%s\"'", i+1, connect.JSON(arg), word)
		}
	}
	return nil
}

// significantDigits returns the digits of a decimal number without leading and trailing zeros.
func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}
