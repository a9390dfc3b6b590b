package value

// MaxDigits is the number of significant digits that identify any number. A decimal number with
// more was not printed from a float64, and would be rounded.
const MaxDigits = 17

// HasTooManyDigits reports whether a decimal number has more than MaxDigits significant digits.
// Leading and trailing zeros do not count.
func HasTooManyDigits[T string | []byte](number T) bool {
	if len(number) <= MaxDigits {
		return false
	}
	n := 0 // digits from the first that is not zero
	for i := 0; i < len(number) && number[i]|' ' != 'e'; i++ {
		switch c := number[i]; {
		case c == '0' && n > 0:
			n++
		case c >= '1' && c <= '9':
			if n++; n > MaxDigits {
				return true
			}
		}
	}
	return false
}
