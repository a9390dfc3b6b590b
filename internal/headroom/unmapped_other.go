//go:build !linux

package headroom

func unmapped() int64 { return unlimited }
