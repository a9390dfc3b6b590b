package calltext

import (
	"io"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// warnOfRounding warns of each argument that is a number with other digits than its word.
func warnOfRounding(w io.Writer, list []string, args []any) {
	for i, arg := range args {
		word := strings.TrimSpace(list[i])
		number, err := strconv.ParseFloat(word, 64)
		if _, isString := arg.(string); isString || err != nil ||
			significantDigits(word) == significantDigits(strconv.FormatFloat(number, 'e', -1, 64)) {
			continue
		}
		quote.Fprintf(w, "warning: argument %d is rounded to the number %s; to pass all its digits as a "+
			"string, write '\"%s\"'\n", i+1, connect.JSON(arg), word)
	}
}

// significantDigits returns the digits of a decimal number without leading and trailing zeros.
func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}
