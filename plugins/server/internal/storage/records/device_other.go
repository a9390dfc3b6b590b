//go:build !linux

package records

import "io/fs"

func isSameDevice(_, _ fs.FileInfo) bool { return true }
