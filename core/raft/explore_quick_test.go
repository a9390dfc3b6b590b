//go:build !race

package raft_test

import "testing"

// TestNearStatesKeepTheRules runs each search in its quick size. The race detector would only slow
// it down, as the explorer starts no goroutine.
func TestNearStatesKeepTheRules(t *testing.T) {
	for _, s := range searches {
		t.Run(s.name, func(t *testing.T) { s.run(t, s.quick) })
	}
}
