//go:build redis

package e2e

import "testing"

// TestGuidesToRedisAreTrue runs the page whose examples need redis-cli.
func TestGuidesToRedisAreTrue(t *testing.T) { followGuide(t, redisGuide) }
