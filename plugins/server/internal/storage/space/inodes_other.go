//go:build !linux

package space

func hostInodes(string) (free, all uint64) { return 0, 0 }
