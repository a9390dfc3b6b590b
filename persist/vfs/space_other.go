//go:build !linux

package vfs

func space(string) (free, size uint64) { return 0, 0 }
