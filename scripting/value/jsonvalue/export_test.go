package jsonvalue

// IsPlainText reports whether Append copies a string without validating or escaping it.
func IsPlainText(s []byte) bool { return isPlain(s) }
