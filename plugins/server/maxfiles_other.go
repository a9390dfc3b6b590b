//go:build !linux

package server

import "math"

// diskSpace returns zeros, because this system is not supported.
func diskSpace(string) (free, size uint64) { return 0, 0 }

// maxFiles returns no limit, because this system is not supported.
func maxFiles() int { return math.MaxInt32 }
