//go:build !linux

package server

import "math"

// maxFiles returns no limit, because this system is not supported.
func maxFiles() int { return math.MaxInt32 }
