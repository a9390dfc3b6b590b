// Package build has the version of the program.
package build

import (
	"cmp"
	"runtime/debug"
)

// Release is the number of this version. The Makefile reads it from here.
const Release = "0.5.0"

// version and commit are set by the Makefile, with -ldflags -X.
var version, commit string

// Version returns the version from the Makefile, else Release.
func Version() string { return cmp.Or(version, Release) }

// Commit returns the commit from the Makefile, else the one that go build recorded, else unknown.
func Commit() string {
	if commit != "" {
		return commit
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value
			}
		}
	}
	return "unknown"
}
