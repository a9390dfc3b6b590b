//go:build !linux

package pagecache

const canDrop = false

func dropFrom(uintptr, int64) {}
