// Package sample lets the tests of this module's stores run a part of the faults of persisttest.
// The race detector needs each path of a store only once, and makes each run much slower.
package sample

import (
	"os"
	"testing"
)

// variable is in the environment while a test samples.
const variable = "TIDELOCK_SAMPLE_FAULTS"

// Stride returns the distance between two operations at which persisttest injects a fault.
func Stride() int {
	if testing.Testing() && os.Getenv(variable) != "" {
		return 5
	}
	return 1
}

// IfShort raises Stride until the end of a test, if it runs with -short.
func IfShort(t *testing.T) {
	if testing.Short() {
		t.Setenv(variable, "1")
	}
}
