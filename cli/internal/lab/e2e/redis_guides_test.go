//go:build redis

package e2e

import "testing"

// TestGuidesToRedisAreTrue runs the pages whose examples need redis-cli.
func TestGuidesToRedisAreTrue(t *testing.T) {
	for _, page := range redisGuides {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			followGuide(t, page)
		})
	}
}
