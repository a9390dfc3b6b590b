// Package build has the version of the program.
package build

import (
	"cmp"
	"runtime/debug"
	"strings"
)

// Release is the number of this version. The Makefile reads it from here.
const Release = "0.10.0"

// version and commit are set by the Makefile, with -ldflags -X.
var version, commit string

// Version returns the version from the Makefile, else Release.
func Version() string { return cmp.Or(version, Release) }

// Commit returns the commit from the Makefile, else the one that go build recorded, else the one in
// the version that go install fetched, else unknown.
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
		// The version of a commit without a tag is like v0.0.0-20260102150405-0123456789ab.
		if parts := strings.Split(info.Main.Version, "-"); len(parts) == 3 {
			return parts[2]
		}
	}
	return "unknown"
}
