//go:build !linux

package main

import "time"

// threadTime returns the time of day in nanoseconds: these systems have no clock of a thread in the
// standard library.
func threadTime() int64 { return time.Now().UnixNano() }
