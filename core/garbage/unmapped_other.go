//go:build !linux

package garbage

func unmapped() int64 { return unlimited }
