package clients

import (
	"math"
	"syscall"
)

// MaxFiles returns the limit of open files of this process.
func MaxFiles() int {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil || r.Cur > math.MaxInt32 {
		return math.MaxInt32
	}
	return int(r.Cur)
}
