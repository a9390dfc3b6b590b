package garbage

import (
	"fmt"
	"os"
	"syscall"
)

// unmapped returns the bytes that RLIMIT_DATA and RLIMIT_AS still let the process map.
func unmapped() int64 {
	data, all := limitOf(syscall.RLIMIT_DATA), limitOf(syscall.RLIMIT_AS)
	if min(data, all) == unlimited {
		return unlimited
	}
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil { // FindLimit finds no limit either
		return unlimited
	}
	var size, other, private int64 // pages
	if _, err := fmt.Sscan(string(text), &size, &other, &other, &other, &other, &private); err != nil {
		return unlimited
	}
	page := int64(os.Getpagesize())
	return min(data-private*page, all-size*page)
}

func limitOf(resource int) int64 {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(resource, &l); err != nil {
		return unlimited
	}
	return int64(min(l.Cur, unlimited))
}
