package script

import (
	"strconv"
	"strings"
)

// WarningPrefix begins the text of an Output that is a warning about the script.
const WarningPrefix = "warning: "

// IntegerOf returns the integer key whose usual text is text. It does not allocate.
func IntegerOf(text string) (n int64, ok bool) {
	const maxDigits = 15
	digits := strings.TrimPrefix(text, "-")
	if digits == "" || len(digits) > maxDigits || digits[0] == '0' && text != "0" ||
		strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil
}
