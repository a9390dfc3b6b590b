//go:build !linux

package clients

import "math"

// MaxFiles returns no limit, because this system is not supported.
func MaxFiles() int { return math.MaxInt32 }
