package jsonvalue

// IsPlain reports whether Append copies a string without validating or escaping it.
func IsPlain(s []byte) bool { return isPlain(s) }
