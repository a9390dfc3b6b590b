//go:build !linux

package state

func populate([]byte) {}
