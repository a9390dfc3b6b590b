package quote

import (
	"regexp"
	"sync"
)

// Pattern returns a function that compiles a regular expression at its first call, and panics if
// the expression is invalid. It replaces regexp.MustCompile for the variables of a package, which
// every process would compile before main.
func Pattern(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
