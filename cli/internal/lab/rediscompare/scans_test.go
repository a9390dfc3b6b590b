//go:build redis

package main

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// testScans compares the scans of collections that Redis keeps in one piece.
func (s *servers) testScans(t *testing.T) {
	ours, theirs := dial(t, s.Members()[0].API, 3), dial(t, s.redisAddress, 3)
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{1, 5, 11, 100, 128, 512} {
		lines := []string{"flushall"}
		for i := range n {
			lines = append(lines, fmt.Sprint("sadd s ", r.Int64()>>r.IntN(64)*int64(1-i%2*2)),
				fmt.Sprintf("hset h f%d %d", r.IntN(9999), i), fmt.Sprintf("hdel h f%d", r.IntN(9999)),
				fmt.Sprintf("zadd z %d m%d", r.IntN(20), r.IntN(128)))
		}
		for _, scan := range []string{"sscan s 0", "hscan h 0", "zscan z 0"} {
			lines = append(lines, scan, scan+" count 1", scan+" match *1*")
		}
		compare(t, ours, theirs, lines)
	}
}
